package search

import (
	"rhid/cluster"
	"rhid/internal/failover/view"
	"rhid/services"
)

// This file undoes a planned move whose successor turns out not to serve.
//
// Capability: handover.

// Undo takes a service back from a successor that has stepped down.
type Undo struct {
	// From names the successor that has stepped down. It is empty unless a move is being undone.
	From string
}

// Update decides whether this node takes a service back from its successor.
//
// The rule applies if this node was active, and still keeps its route while it waits for proof of the handover. If a successor steps down
// meanwhile, this node takes the service back, even if it is drained. This node keeps the service until the successor may be tried again,
// or an operator gives another command.
//
// The argument handsOver says that this node waits for that proof, and the argument term is the term in which it was active. The result is
// true only in the call in which the undoing begins.
//
// Without this rule, a drain onto a black hole would leave the clients unserved beside a node that works.
//
// Script: drain-onto-black-hole.
func (u *Undo) Update(v *view.Service, handsOver bool, term uint64, commanded bool) (began bool) {
	if u.From != "" {
		if commanded || !u.successorStillFails(v) {
			u.From = ""
		}
		return false
	}
	if !handsOver {
		return false
	}
	for peer := range v.Node.LivePeers {
		state := peer.Service(v.Name)
		if v.SameScope(peer) && state.FailedAfter(term) {
			u.From = peer.Name
		}
	}
	return u.From != ""
}

// successorStillFails reports whether the failed successor is still in the cluster, and is not known to be fit again.
func (u *Undo) successorStillFails(v *view.Service) bool {
	successor := v.Node.Peer(u.From)
	if successor == nil {
		return false
	}
	return successor.Liveness != cluster.Alive || successor.Service(v.Name).Fitness <= services.Stuck
}

// Cancel ends the attempt to take the service back.
func (u *Undo) Cancel() { u.From = "" }
