package serving

import (
	"fmt"
	"slices"
	"time"

	"rhid/internal/failover/evidence"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file compares the listening sockets of the nodes. The sockets matter only if the service probes have found that one port of a VIP is
// closed while another is open, or cannot test the ports at all, as behind a SYN proxy.
//
// Capability: listeners.

// listeners is what this node knows about its own sockets on the service's ports.
type listeners struct {
	// These are the facts.
	missing    []uint16  // the ports without a listener; they are gossiped as NoListener
	allListen  bool      // every port has a listener; this is gossiped as Listens
	reopenedAt time.Time // when the last missing listener came back

	// This is the conclusion: the ports without a listener at which this node would fail clients.
	needed []uint16
}

// updateListeners decides how long this node reports a port as closed.
//
// The node reports the port while the listener is missing, and for Rejoin (3 s) after the last missing listener is back. A port that was
// closed on every node always opens on one node before the others.
//
// The result is the ports that have no listener at this moment.
//
// Without this rule, the service would move to a standby whose port opens a second before the active node's port.
//
// Script: port-reopens-everywhere.
func (s *Judge) updateListeners(matter bool) (missingNow []uint16) {
	l := &s.listeners
	l.allListen = false
	if matter {
		missingNow, l.allListen = s.clients.watch.Listeners()
	}
	s.view.TrackSince(&l.reopenedAt, len(missingNow) == 0 && len(l.missing) > 0)
	if !s.view.Within(l.reopenedAt, timing.Rejoin) {
		harmless := func(port uint16) bool { return !s.evidence.NeedsListener(port) && !slices.Contains(l.needed, port) }
		l.missing = missingNow
		l.needed = slices.DeleteFunc(slices.Clone(missingNow), harmless)
	}
	return missingNow
}

// MissingListener decides whether a standby is unfit because it lacks a listener.
//
// A standby that lacks a listener which clients need has the fitness Stuck, so the service does not move there. An operator may still move
// the service there if the active node lacks the same listeners. The result is the reason, or the zero value.
//
// Without this rule, if a port is closed on every node, the active node would step down for a standby that lacks the listener too. That
// move would repair nothing, and would reset the clients of the other ports.
//
// Scripts: closed-everywhere, syn-proxy-on-hosts.
func (s *Judge) MissingListener() services.Reason {
	needed := s.listeners.needed
	if s.last.Act.Announcing() || len(needed) == 0 || s.requestedMoveLosesNoPort() {
		return services.Reason{}
	}
	return services.Reason{Code: services.CodeNoListener, Evidence: nothingListens(needed[0])}
}

// requestedMoveLosesNoPort decides whether an operator may move the service to a standby that lacks a listener.
//
// A drain or a switch may move the service to such a standby if the announcer reports that it lacks all of the same listeners.
//
// Without this rule, a port that is closed on every node would block each drain.
//
// Script: drain-with-closed-port.
func (s *Judge) requestedMoveLosesNoPort() bool {
	for _, peer := range s.view.Announcers() {
		openThere := func(port uint16) bool { return !slices.Contains(peer.Service(s.view.Name).NoListener, port) }
		if s.view.AskedToMoveFrom(peer) && !slices.ContainsFunc(s.listeners.needed, openThere) {
			return true
		}
	}
	return false
}

// lacksPredecessorsListener reports whether this node announces without a listener that the previous active node has. Behind a SYN proxy no
// service probe would show that fault.
func (s *Judge) lacksPredecessorsListener(own *evidence.Own, missingNow []uint16) bool {
	return len(missingNow) > 0 && own.Act.Announcing() && s.evidence.PredecessorListens()
}

// listenersAllowBackup decides whether a node that lacks a listener may announce a backup route.
//
// The node may announce a backup route only if its probes of every VIP are lost. The node's other ports are then better than nothing.
//
// Without this rule, the node's backup route would take clients away from the ports that work, and could not repair the closed port.
//
// Script: no-backup-without-listener.
func (s *Judge) listenersAllowBackup() bool {
	return len(s.listeners.needed) == 0 || s.evidence.RouteIsLost()
}

func nothingListens(port uint16) string {
	return fmt.Sprintf("nothing listens on port %d of the VIP", port)
}
