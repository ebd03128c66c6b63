package services

import "slices"

// pinToSite favours a candidate that is in the site. Unlike the pin of a node it never overrides a
// drain, because the operator has not named the drained node.
func (c *Candidate) pinToSite(site string, clock uint64) {
	if c.Site == site && c.Fitness >= Trial && clock > c.overrideClock {
		c.overrideClock = clock
		c.Reason = Reason{Code: CodePinned, Evidence: "pinned to site " + site}.and(c.Reason.Evidence)
	}
}

// applySiteSwitches applies the switches of whole sites. A switch pins the service to the target site if the service would
// otherwise be active in the site that is being left. Once the service has arrived it stays pinned, so that shutting the
// old site down does not send it to a third site.
func (o overrides) applySiteSwitches(candidates []Candidate) {
	for _, move := range o.siteSwitches {
		arrived := slices.ContainsFunc(candidates, func(c Candidate) bool { return c.Site == move.Site && c.isActive() })
		if !arrived && slices.MinFunc(candidates, compareCandidates).Site != move.From {
			continue
		}
		for i := range candidates {
			candidates[i].pinToSite(move.Site, move.Clock)
		}
	}
}
