package drill

import (
	"maps"
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/delivery"
	"rhid/internal/failover/view"
)

// This file checks whether the nodes that have taken over in a drill serve the clients. It is not enough that their route arrives: package
// delivery must find that each of the service's ports works at one of those nodes.

// port is a port of a VIP, from the service's `ports` or `udp_ports`.
type port struct {
	vip    netip.Prefix
	number int
	udp    bool
}

func portOf(e *control.Evidence) port { return port{vip: e.VIP, number: e.Port, udp: e.UDP} }

// gatherEvidence returns what the probes and the clients show for each port and site. `rhid status` derives the service's state from the
// same evidence.
func gatherEvidence(s *view.Service) []control.Evidence {
	reports := delivery.OfView(s)
	return reports.Evidence(reports.Paths(), false)
}

// isAtSuccessor reports whether some evidence is about an announcing node that the drill has not failed.
func (m *measurement) isAtSuccessor(s *view.Service, e *control.Evidence) bool {
	return slices.ContainsFunc(e.Nodes, func(node string) bool {
		return s.Reported(node).Announcing && !m.drill.spec.fails(node, s.Name)
	})
}

// observeClients notes the ports at which a successor has served a client, and reports whether clients fail at a successor.
func (m *measurement) observeClients(s *view.Service, evidence []control.Evidence) (failing bool) {
	for i := range evidence {
		e := &evidence[i]
		switch {
		case !m.isAtSuccessor(s, e):
		case e.Basis == control.BasisClientsFail:
			failing = true
		case e.Basis == control.BasisClients, e.Basis == control.BasisDatagrams:
			m.served[portOf(e)] = true
		}
	}
	return failing
}

// isContradicted reports whether clients are served at every port whose service probes are lost.
func (m *measurement) isContradicted(probes *cluster.Path) bool {
	unserved := func(number uint16) bool { return !m.served[port{vip: probes.VIP, number: int(number)}] }
	return len(probes.LostPorts) > 0 && !slices.ContainsFunc(probes.LostPorts, unserved)
}

// firstUnprovenPort names a port of the service at which nothing shows that a successor serves, or returns "".
func (m *measurement) firstUnprovenPort(s *view.Service, evidence []control.Evidence) string {
	proven := maps.Clone(m.served)
	for i := range evidence {
		if e := &evidence[i]; e.State == control.StateUp && m.isAtSuccessor(s, e) {
			proven[portOf(e)] = true
		}
	}
	for i := range evidence {
		if e := &evidence[i]; e.Port != 0 && !proven[portOf(e)] {
			return e.PortName() + " of " + e.VIP.String()
		}
	}
	return ""
}
