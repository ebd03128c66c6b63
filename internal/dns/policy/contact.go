package policy

// OnlyGuesses reports whether this server can only guess the answers of a zone: no name has a site that is known
// to serve, and some name is answered with a site that is out of contact. A server that is in contact with that
// site can give a better answer.
func (p *Policy) OnlyGuesses(zone *Zone) (guesses bool) {
	for i := range zone.Names {
		pools := p.names[FQDN(zone.Names[i].Name, zone.Zone)].pools
		for family := range pools {
			pool := &pools[family]
			if pool.healthiest(pool.all, tierDrained) != 0 {
				return false
			}
			guesses = guesses || pool.healthiest(pool.all, tierOutOfContact) != 0
		}
	}
	return guesses
}
