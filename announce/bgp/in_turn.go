package bgp

import (
	"context"
	"net/netip"
	"time"

	"rhid/announce/bgp/internal/adjout"
)

const (
	// turn is how long a router gets to select another route, and to tell its iBGP neighbours. FRR takes about 60 ms.
	turn = 250 * time.Millisecond
	// allTurns bounds the wait of the last router. A route counts as exported for only 1 s after its attributes change.
	allTurns = 3 * turn
)

// RemoveInTurn implements announce.TurnTaker. It does not block.
func (s *Speaker) RemoveInTurn(_ context.Context, p netip.Prefix) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.table, p)
	s.queueInTurn(p)
	return nil
}

// queueInTurn is queueUpdate for one router of each AS after the other. s.mu is held.
//
// Routers with iBGP between them have each other's copy of this host's route. If it got worse at two of them at once,
// each would prefer the other's outdated copy, and packets would loop until both had told the other.
//
// An UPDATE always has the latest state of p, so a later change that cannot wait overtakes this one.
func (s *Speaker) queueInTurn(p netip.Prefix) {
	step := min(turn, allTurns/time.Duration(max(1, len(s.neighbours)-1)))
	waits := map[uint32]time.Duration{} // for the next router of each AS
	for _, n := range s.neighbours {
		x := n.session
		if x == nil {
			continue
		}
		var wait time.Duration
		if n.adjOut.Routes[p].State == adjout.Sent {
			wait = waits[n.conf.ASN]
			waits[n.conf.ASN] += step
		}
		if wait == 0 {
			x.queueUpdate(p, false)
			continue
		}
		time.AfterFunc(wait, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			x.queueUpdate(p, false)
		})
	}
	s.markReread(p)
}
