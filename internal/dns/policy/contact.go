package policy

// OnlyGuesses reports that no name of a zone has a site that is known to serve, and that some are
// answered with a site that is out of contact. A server that is in contact with it knows better.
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
