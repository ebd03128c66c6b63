package drill

import (
	"net/netip"
	"slices"
	"strconv"

	"rhid/cluster"
	"rhid/internal/failover/view"
)

// This file applies the evidence of a service's state to the nodes that have taken over in a drill. A route that
// arrives is not enough: each listed port needs a service probe that connects or a client that is served, and clients
// that fail outweigh every probe.

// port is a listed port of a VIP.
type port struct {
	vip    netip.Prefix
	number uint16
	udp    bool
}

func (p port) String() string {
	name := "port " + strconv.Itoa(int(p.number)) + " of " + p.vip.String()
	if p.udp {
		return "UDP " + name
	}
	return name
}

func listedPorts(s *view.Service) (ports []port) {
	for _, vip := range s.VIPs() {
		for _, number := range s.Model.Ports() {
			ports = append(ports, port{vip: vip, number: number})
		}
		for _, number := range s.Model.Conf.UDPPorts {
			ports = append(ports, port{vip: vip, number: uint16(number), udp: true}) //nolint:gosec // validated
		}
	}
	return ports
}

// observeClients notes the ports at which a successor has served a client, and reports whether clients fail at a successor.
func (m *measurement) observeClients(s *view.Service) (failing bool) {
	note := func(e cluster.ClientEvidence, isRecent bool) {
		failing = failing || e.IsOutage()
		if e.Verdict == cluster.ClientsServed && isRecent {
			m.served[port{vip: e.VIP, number: e.Port, udp: e.UDP}] = true
		}
	}
	for _, node := range m.conf.Order {
		state := s.Reported(node)
		if !state.Announcing || m.drill.spec.fails(node, s.Name) {
			continue
		}
		for _, check := range state.SpotChecks {
			note(check.ClientEvidence, true)
		}
		for _, e := range state.Clients {
			note(e, e.Completed+e.Working > 0) // the watch keeps its verdict after the last client has gone
		}
	}
	return failing
}

// isContradicted reports that clients are served at every port whose service probes are lost.
func (m *measurement) isContradicted(probes *cluster.Path) bool {
	unserved := func(number uint16) bool { return !m.served[port{vip: probes.VIP, number: number}] }
	return len(probes.LostPorts) > 0 && !slices.ContainsFunc(probes.LostPorts, unserved)
}

// firstUnprovenPort names a port at which nothing shows that a successor serves, or returns "".
func (m *measurement) firstUnprovenPort(s *view.Service) string {
	for _, p := range listedPorts(s) {
		proven := m.served[p]
		for _, n := range s.Node.Model.Nodes {
			state := s.Reported(n.Name)
			probes, _ := state.PathTo(p.vip)
			probesItself := state.Announcing && (len(probes.Nodes) == 0 || slices.Equal(probes.Nodes, []string{n.Name}))
			proven = proven || (!p.udp && !probesItself && probes.Accepts(p.number))
		}
		if !proven {
			return p.String()
		}
	}
	return ""
}
