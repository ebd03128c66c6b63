package takeover

import "rhid/internal/failover/timing"

// This file covers services that several nodes announce at once: at different ranks, or one in each site.
//
// Capability: several announcers.

// isPromoted decides whether a node that already announces must treat a better rank like a new election.
//
// Suppose that a service has `announcers: 2`, with a1 at rank 0 and b1 at rank 1. If b1 stops hearing a1, the election gives b1 rank 0,
// although a1 may still serve. The route of b1 then becomes tentative, like that of a standby that has just been elected. It keeps rank 1
// until the probes show whether a1 still serves.
//
// Without this rule, a mere loss of gossip would make b1 announce at rank 0, and take the clients of site b from a1.
//
// Script: second-announcer-keeps-its-rank.
func (t *transition) isPromoted() bool {
	return t.in.Rank < t.LastRank && t.Mode == Regular
}

// stillAwaitsOtherSites decides when a displacing node starts to use the takeover attributes, with `scope: site` in one AS.
//
// Suppose that b2 must displace the stale route of b1, and a1 is the active node of site a. The routers compare the MEDs of all sites in
// the AS, so the takeover attributes of b2 would beat the route of a1 too. a1 therefore takes the same attributes first, and b2 waits for
// that. The route of a1 then beats the stale route, so the probes of b2 are answered again, which ends the wait. No probe is answered if
// the routers prefer their own site, so b2 waits for at most one Turn (0.5 s).
//
// Without this rule, a takeover in one site would attract the clients of every other site.
//
// Scripts: silent-host-with-site-scope, silent-host-with-preferred-site-scope.
func (t *transition) stillAwaitsOtherSites() bool {
	waiting := t.AwaitsOtherSites && t.Mode == Displacing && t.in.SharesAS
	return waiting && !t.in.Answered && t.clock.Within(t.modeSince, timing.Turn)
}
