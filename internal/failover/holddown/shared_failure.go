package holddown

import "rhid/services"

// This file keeps a failure that the nodes share from damping them.
//
// Capability: rejoining.

// TrackSharedFailure decides whether this node's present failure counts towards its damping.
//
// The failure does not count if the other nodes share it, because it is then not this node's fault. A failed health check is shared if the
// service is down on every live peer. A loss of the routers is shared if some live peer reports that it has lost its routers too, and no
// live peer that can serve still has a router. It is enough that this holds for the peers of this site.
//
// Without this rule, the restart of a router or of the servers would damp the nodes that use them, although none of those nodes has failed.
//
// Scripts: router-restarts, shared-servers-restart.
func (s *Keeper) TrackSharedFailure() bool {
	var inSite, anywhere routerTally
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		anywhere.add(&state.State)
		if !s.view.Node.IsRemote(peer.Name) {
			inSite.add(&state.State)
		}
	}
	// The first node to recover may do so before the last one has counted the failure.
	isDown := s.health.Counted() == services.HealthDown || s.proxy.ServersFail()
	isDownEverywhere := anywhere.down > 0 && anywhere.with == 0
	s.sharedOutage = isDown && (s.sharedOutage || isDownEverywhere || s.proxy.LostServersWithRouters())
	if s.health.Counted() == services.HealthDown {
		return s.sharedOutage
	}
	return s.contact.RouterIsLost() || (s.contact.IsAbsent() && (inSite.allHaveLost() || anywhere.allHaveLost()))
}

// routerTally counts the peers that have lost their routers, those that could serve and have a router, and those whose service is down.
type routerTally struct{ without, with, down int }

func (t *routerTally) add(state *services.State) {
	switch {
	case state.Code == services.CodeNoRouter:
		t.without++
	case state.Fitness > services.Out:
		t.with++
	case state.Fitness == services.Out:
		t.down++
	}
}

func (t *routerTally) allHaveLost() bool { return t.without > 0 && t.with == 0 }
