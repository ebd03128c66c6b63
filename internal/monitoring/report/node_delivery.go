package report

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
)

// This file judges single nodes from the evidence about a service's clients.

// DeliveryAt returns how a service's clients fare at a node that announces it.
func DeliveryAt(s *control.Service, node string) control.Delivery {
	fails := slices.Contains(failingNodes(s), node)
	switch {
	case fails && slices.Contains(s.ServedAt(), node):
		return control.DeliveryPartial
	case fails:
		return control.DeliveryFailed
	case isShownToServe(s, node):
		return control.DeliveryServed
	default:
		return control.DeliveryUnverified
	}
}

// failingNodes returns the nodes at which a service's clients fail. Lost probes name no node, so they count against the announcing
// nodes that are not seen to serve, or else against all.
func failingNodes(s *control.Service) []string {
	if named := s.FailingAt(); named != nil || !s.Delivered().Fails() {
		return named
	}
	served := s.ServedAt()
	var all, unproven []string
	for _, h := range s.Holders {
		all = append(all, h.Node)
		if !slices.Contains(served, h.Node) {
			unproven = append(unproven, h.Node)
		}
	}
	if unproven != nil {
		return unproven
	}
	return all
}

// isShownToServe reports whether the evidence shows that a node serves its clients, whatever it shows about the other nodes.
func isShownToServe(s *control.Service, node string) bool {
	served := s.ServedAt()
	if s.Delivered() != control.DeliveryUnverified {
		namesNoNode := served == nil && s.Delivered() == control.DeliveryServed
		return namesNoNode || slices.Contains(served, node)
	}
	// The missing evidence may be that of one of this node's ports, so each port must be seen to work here.
	for _, port := range s.Evidence {
		worksHere := func(e control.Evidence) bool {
			isSamePort := e.VIP == port.VIP && e.Port == port.Port && e.UDP == port.UDP
			return isSamePort && e.State == control.StateUp && slices.Contains(e.Nodes, node)
		}
		if !slices.ContainsFunc(s.Evidence, worksHere) {
			return false
		}
	}
	return len(s.Evidence) > 0
}

// DropsFailingPort reports whether a standby drops the standby probe of a port at which the service's clients fail.
// A dropped probe alone proves nothing, because an allow list may drop it and admit every client.
func DropsFailingPort(r *control.Readiness, s *control.Service) bool {
	return slices.ContainsFunc(r.Ports, func(port control.PortReadiness) bool {
		failsThere := func(e control.Evidence) bool {
			return e.Fails() && e.VIP == port.VIP && e.Port == port.Port && e.UDP == port.UDP
		}
		return port.Reason == string(cluster.StandbyDrops) && slices.ContainsFunc(s.Evidence, failsThere)
	})
}
