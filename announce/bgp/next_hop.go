package bgp

import (
	"net/netip"
	"slices"
	"time"

	"rhid/announce/bgp/internal/adjout"
)

const (
	nextHopResolution = 1500 * time.Millisecond // time allowed for a router to resolve a new next hop
	resendInterval    = refusalDelay / 2        // short enough for the next BMP report to arrive before a refusal counts
)

// mayBeResolving reports that the router may still be resolving the configured next hop of a route.
func (n *neighbour) mayBeResolving(p netip.Prefix) bool {
	sent := n.adjOut.Routes[p]
	return sent.State == adjout.Sent && n.nextHop(p.Addr().Is4()) != n.local && time.Since(sent.At) < nextHopResolution
}

// resendUnresolved repeats the UPDATEs of routes that BMP reports as withdrawn while their next hop
// may be unresolved. FRR 8 reports a path only when an UPDATE arrives, not when it becomes valid.
// s.mu is held.
func (s *Speaker) resendUnresolved(n *neighbour, withdrawn []netip.Prefix) {
	if !slices.ContainsFunc(withdrawn, n.mayBeResolving) {
		return
	}
	time.AfterFunc(resendInterval, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, p := range withdrawn {
			if n.session != nil && n.mayBeResolving(p) && !n.bmpView.Evidence(p, time.Now()).Accepted {
				n.session.queueUpdate(p, true)
			}
		}
	})
}
