package recovery

import (
	"rhid/cluster"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Undo takes a service back from a successor that has stepped down. Script: drain-onto-black-hole.
type Undo struct {
	From string // that successor; empty unless the move is undone
}

// Update reports that the move has just been undone. That lasts until the successor may be tried again,
// or an operator gives another command. handsOver says that this node was active in a term, and waits for proof.
func (u *Undo) Update(v *view.Service, handsOver bool, term uint64, commanded bool) (began bool) {
	if u.From != "" {
		failed := v.Node.Peer(u.From)
		repaired := failed == nil || (failed.Liveness == cluster.Alive && failed.Service(v.Name).Fitness > services.Stuck)
		if commanded || repaired {
			u.From = ""
		}
		return false
	}
	for peer := range v.Node.LivePeers {
		if !handsOver {
			break
		}
		if state := peer.Service(v.Name); v.SameScope(peer) && state.FailedAfter(term) {
			u.From = peer.Name
		}
	}
	return u.From != ""
}
