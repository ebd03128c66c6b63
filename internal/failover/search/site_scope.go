package search

// This file covers `scope: site`, with which each site elects its own active node.
//
// Capability: several announcers.

// mayHideOtherSite decides whether a site's last resort withdraws in favour of the active node of another site.
//
// This applies if every node of this site has stepped down, and the routers have a path to another site's node that has not failed. The
// last resort then withdraws at once. It announces again if the other site's route does not serve this site.
//
// Without this rule, the routers would prefer the dead route of their own site, although another site could serve the clients.
//
// Script: site-without-working-node.
func (t *transition) mayHideOtherSite() bool {
	return t.in.OtherScope
}
