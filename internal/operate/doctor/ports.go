package doctor

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"

	"rhid/announce/forward"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/sys/sockets"
	"rhid/internal/sys/vrf"
)

func (h *Host) checkOtherDaemon(r *report) {
	if err := h.Model.Kernel.Conflict(); err != nil && h.Model.ChangesKernel() {
		r.problem("second-daemon", "pgrep -a rhid # if that is this node's daemon, give doctor its --socket", "%v", err)
	}
}

// port is a port that the daemon binds. The zero address stands for all addresses.
type port struct {
	protocol, key string
	address       netip.Addr
	number        int
}

// clusterPorts are the ports between the nodes, gossip over TCP first.
func (h *Host) clusterPorts() []port {
	conf := &h.Model.Config.Cluster
	self := h.Model.Self.Address
	if len(h.Model.Nodes) < 2 {
		return nil
	}
	ports := []port{{"tcp", "cluster.port", self, conf.Port}, {"udp", "cluster.port", self, conf.Port}}
	if conf.PathProbes && !self.IsLoopback() {
		ports = append(ports, port{"udp", "cluster.probe_port", netip.Addr{}, conf.ProbePort})
	}
	if h.keepsConnections() {
		ports = append(ports, port{"udp", tunnelKey, netip.Addr{}, h.Model.Config.Tunnel().Port})
	}
	return ports
}

const tunnelKey = "forwarding.port"

func (h *Host) ownPorts() []port {
	m := h.Model
	ports := h.clusterPorts()
	listen := func(key, target string) {
		if address, err := netip.ParseAddrPort(m.OwnTarget(target)); err == nil {
			ports = append(ports, port{"tcp", key, address.Addr(), int(address.Port())})
		}
	}
	if m.BGP != nil && m.BGP.Port > 0 {
		for _, address := range m.BGP.ListenAddresses {
			ports = append(ports, port{"tcp", "bgp.port", address, m.BGP.Port})
		}
	}
	if len(m.Peers) > 0 {
		ports = append(ports, port{"udp", "the routers' bfd", netip.Addr{}, bfdPort})
	}
	if m.Config.BMP != nil {
		listen("bmp.listen", m.Config.BMP.Listen.String())
	}
	if m.Config.Web != nil {
		listen("web.listen", m.Config.Web.Listen)
	}
	if m.Config.Control.Report != nil {
		listen("control.report.listen", m.Config.Control.Report.Listen)
	}
	return ports
}

func (h *Host) checkPorts(r *report) {
	listeners := h.listeners()
	if err := errors.Join(listeners.TCP.Err, listeners.UDP.Err); err != nil {
		r.unchecked("the ports", err)
	}
	used := []vrf.Device{{}, h.vrf, h.vrfOfNode()}
	for _, p := range h.ownPorts() {
		conflicts := func(s sockets.Socket) bool {
			if !slices.Contains(used, h.layout.OfLink(s.Interface)) {
				return false
			}
			other := s.Local.Addr()
			anyAddress := other.IsUnspecified() || p.address.IsUnspecified()
			familiesOverlap := other.Is4() == p.address.Is4() || (other.Is6() && !s.IPv6Only)
			return !p.address.IsValid() || other == p.address || (anyAddress && familiesOverlap)
		}
		bound := listeners.Of(p.protocol == "udp").OnPort(uint16(p.number))
		if slices.ContainsFunc(bound, conflicts) && (p.key != tunnelKey || !h.mayShareTunnelPort(p.number)) {
			isRequired := p.key != tunnelKey || h.asksToKeepConnections()
			r.obstacle(isRequired, control.SeverityProblem, causePortInUse,
				fmt.Sprintf("ss -lnp --%s sport = :%d # stop that program, or change %s", p.protocol, p.number, p.key),
				"another program uses %s port %d, which rhid needs for %s", p.protocol, p.number, p.key)
		}
	}
}

// mayShareTunnelPort reports that the port belongs to the tunnel of the last run, or to overlays with other VNIs.
func (h *Host) mayShareTunnelPort(number int) (shared bool) {
	links, _ := netlink.LinkList() //nolint:errcheck // the port then counts as taken
	for _, link := range links {
		if overlay, ok := link.(*netlink.Vxlan); ok && overlay.Port == number {
			if overlay.Name != forward.Device && (overlay.FlowBased || overlay.GBP || overlay.VxlanId == h.Model.Config.Tunnel().VNI) {
				return false
			}
			shared = true
		}
	}
	return shared
}

// peerTimeout allows for one lost SYN.
const peerTimeout = 2 * time.Second

// checkPeers tries the ports of the other nodes, which need not run yet. A running daemon has alarms for them.
func (h *Host) checkPeers(r *report) {
	self := &h.Model.Self
	ports := h.clusterPorts()
	in := h.vrfOfNode()
	if ports == nil {
		return
	}
	if route := routeTo(self.Address, netip.Addr{}, in); route == nil || route.Type != syscall.RTN_LOCAL {
		r.problem("node-address", "ip -brief address # correct the node's address, or give --node",
			"this host does not have %s, the address of node %s", self.Address, self.Name)
		return
	}
	nodes := h.Model.Config.Nodes
	reports := make([]report, len(nodes))
	var peers sync.WaitGroup
	for i := range nodes {
		reports[i].node = r.node
		if nodes[i].Name != self.Name {
			peers.Go(func() { h.checkPeer(&reports[i], in.Name, &nodes[i], ports) })
		}
	}
	peers.Wait()
	for i := range reports { // The tunnel's port says nothing about who is to blame for the ports that rhid cannot do without.
		if last := len(reports[i].findings) - 1; last >= 0 && reports[i].findings[last].Code == codeNotKept {
			r.findings = append(r.findings, reports[i].findings[last])
			reports[i].findings = reports[i].findings[:last]
		}
	}
	blamePeers(r, nodes, reports)
}

// blamePeers adds the findings about each node's ports. They name that node, unless every peer has some.
// This host is then the likely cause, so the findings stay with it.
func blamePeers(r *report, nodes []config.Node, reports []report) {
	failed := 0
	for i := range reports {
		failed += min(1, len(reports[i].findings))
	}
	for i := range reports {
		for _, finding := range reports[i].findings {
			finding.Advice = "That node's host may be down, or a firewall on it or on the way to it may drop the port."
			if failed < len(nodes)-1 {
				finding.Node = nodes[i].Name
			} else if failed > 1 {
				finding.Cause = causeEveryPeer
				finding.Advice = "That is so for every other node. The likely cause is this host's network, or a firewall rule that all hosts share."
			}
			r.findings = append(r.findings, finding)
		}
	}
}

const causeEveryPeer = "every-peer"

// checkPeer tries the ports of one peer. A refusal proves that packets get through. If the peer accepts the TCP
// connection, its daemon runs, and the UDP ports are not tried, because a datagram would raise an alarm there.
func (h *Host) checkPeer(r *report, in vrf.Name, peer *config.Node, ports []port) {
	for _, p := range ports {
		isOptional := p.key == tunnelKey && !h.asksToKeepConnections()
		if isOptional && !h.hasTunnelTo(peer.Name) {
			continue
		}
		switch err := tryPort(p.protocol, in, h.Model.Self.Address, netip.AddrPortFrom(peer.Address, uint16(p.number))); {
		case errors.Is(err, syscall.ECONNREFUSED): // the port is reachable
		case err == nil:
			return
		case p.protocol == "tcp":
			r.problem("peer-port", acceptFromNodes(p.protocol, p.number), "node %s does not answer on tcp port %d (%s): %v",
				peer.Name, p.number, p.key, err)
			return
		case isOptional:
			r.notKept(string(alarm.CauseTunnelSilent), acceptFromNodes(p.protocol, p.number),
				"node %s neither refuses nor answers udp port %d (%s), so a move probably resets connections", peer.Name, p.number, p.key).
				Node = peer.Name
		default:
			r.warn("peer-port", acceptFromNodes(p.protocol, p.number),
				"node %s neither refuses nor answers udp port %d (%s), so the datagram or the ICMP reply is lost", peer.Name, p.number, p.key)
		}
	}
}

func tryPort(protocol string, in vrf.Name, from netip.Addr, to netip.AddrPort) error {
	dialer := net.Dialer{Timeout: peerTimeout, LocalAddr: &net.TCPAddr{IP: from.AsSlice()}, Control: in.Control}
	if protocol == "udp" {
		dialer.LocalAddr = &net.UDPAddr{IP: from.AsSlice()}
	}
	conn, err := dialer.Dial(protocol, to.String())
	if err != nil {
		return err
	}
	defer conn.Close()
	// Linux sends one ICMP error a second once its burst is used up.
	for try := 0; protocol == "udp" && try < 2; try++ {
		_, _ = conn.Write(nil) // an error shows in the read
		_ = conn.SetReadDeadline(time.Now().Add(peerTimeout/2 + time.Second/10))
		if _, err = conn.Read(make([]byte, 1)); errors.Is(err, syscall.ECONNREFUSED) {
			break
		}
	}
	return err
}
