package doctor

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/xt"

	"rhid/announce/forward"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/sys/hostnet"
)

// firewall is the rules of other programs, in nftables and in iptables. Reading them
// gives hints only: what they do to a packet is tested by the daemon.
type firewall struct {
	translations   []*nftables.Rule
	strictIPv6     string // a table with a strict reverse-path filter
	closedOutput   string // a table whose output chain drops by default
	closedInput    string // a table whose input chain drops by default
	mentionsOSPF   bool   // a rule compares with the protocol number of OSPF
	mentionsBFD    bool   // a rule compares with the port of BFD
	mentionsTunnel bool
	firewalld      bool   // firewalld has loaded its table
	synProxy       string // a table with a SYN proxy
	proxyExempts   bool   // a SYN proxy rule, or a rule that turns tracking off, tests the source address
}

func (h *Host) readFirewall(r *report) (f firewall) {
	if !h.keepsConnections() && !h.hasPorts() && !h.Model.ViaKernel() {
		return f
	}
	chains, err := hostnet.ReadChains()
	if err != nil {
		r.unchecked("the firewall", err)
	}
	for _, chain := range chains {
		f.firewalld = f.firewalld || chain.Table.Name == "firewalld"
		drops := chain.Policy != nil && *chain.Policy == nftables.ChainPolicyDrop
		if drops && chain.Hooknum != nil && *chain.Hooknum == *nftables.ChainHookOutput {
			f.closedOutput = chain.Table.Name
		}
		if drops && chain.Hooknum != nil && *chain.Hooknum == *nftables.ChainHookInput {
			f.closedInput = chain.Table.Name
		}
		for _, rule := range chain.Rules {
			f.note(chain.Table, rule)
		}
	}
	return f
}

func (f *firewall) note(table *nftables.Table, rule *nftables.Rule) {
	hasTarget := func(names ...string) bool {
		return slices.ContainsFunc(rule.Exprs, func(e expr.Any) bool { return slices.Contains(names, targetOf(e)) })
	}
	if hasTarget("DNAT", "REDIRECT") {
		f.translations = append(f.translations, rule)
	}
	if hasTarget("SYNPROXY") {
		f.synProxy = table.Name
	}
	if hasTarget("SYNPROXY", "CT", "NOTRACK") && slices.ContainsFunc(rule.Exprs, loadsSource) {
		f.proxyExempts = true
	}
	for _, e := range rule.Exprs {
		switch e := e.(type) {
		case *expr.Cmp:
			f.mentionsTunnel = f.mentionsTunnel || bytes.HasPrefix(e.Data, []byte(forward.Device))
			f.mentionsOSPF = f.mentionsOSPF || bytes.Equal(e.Data, []byte{ospfProtocol})
			f.mentionsBFD = f.mentionsBFD || bytes.Equal(e.Data, binary.BigEndian.AppendUint16(nil, bfdPort))
		case *expr.Fib:
			if e.FlagSADDR && e.FlagIIF && table.Family != nftables.TableFamilyIPv4 {
				f.strictIPv6 = table.Name
			}
		}
	}
}

// targetOf returns the iptables name of what an expression does, so that both kinds of rules read alike.
func targetOf(e expr.Any) string {
	switch e := e.(type) {
	case *expr.Target:
		return e.Name
	case *expr.NAT:
		if e.Type == expr.NATTypeDestNAT {
			return "DNAT"
		}
	case *expr.Redir:
		return "REDIRECT"
	case *expr.SynProxy:
		return "SYNPROXY"
	case *expr.Objref:
		if e.Type == int(nftables.ObjTypeSynProxy) {
			return "SYNPROXY"
		}
	case *expr.Notrack:
		return "NOTRACK"
	}
	return ""
}

// loadsSource reports whether an expression loads the IPv4 or IPv6 source address.
func loadsSource(e expr.Any) bool {
	payload, ok := e.(*expr.Payload)
	if !ok || payload.Base != expr.PayloadBaseNetworkHeader {
		return false
	}
	ipv4Source := payload.Offset == 12
	ipv6Source := payload.Offset == 8 && payload.Len > 1 // a single byte there is the IPv4 TTL
	return ipv4Source || ipv6Source
}

// checkSYNProxy finds a proxy that answers service probes in place of the service.
func (h *Host) checkSYNProxy(r *report, f firewall) {
	if f.synProxy != "" && !f.proxyExempts && h.hasPorts() && h.Model.Config.Cluster.PathProbes {
		r.warn("synproxy", "nft -a list ruleset | grep -iE 'synproxy|notrack' # add to these rules: ip saddr != { the nodes' uplink addresses }",
			"table %s has a SYN proxy that exempts no source; at the ports that it covers, service probes would pass even if nothing listened",
			f.synProxy)
	}
}

func (h *Host) hasPorts() bool {
	return slices.ContainsFunc(h.Model.Services, func(s *model.Service) bool { return len(s.Conf.Ports) > 0 })
}

// translates reports whether a DNAT rule applies to the VIP and port. Such a rule names the VIP, or names the port
// and no address. Port 0 stands for any port of a rule that names the VIP.
func (f *firewall) translates(vip netip.Prefix, port uint16) bool {
	return slices.ContainsFunc(f.translations, func(rule *nftables.Rule) bool {
		address, ports := matchedDestination(rule)
		if address.IsValid() {
			return vip.Contains(address) && (port == 0 || ports == nil || slices.Contains(ports, port))
		}
		return slices.Contains(ports, port)
	})
}

// matchedDestination returns the single destination address and ports that a rule compares with.
func matchedDestination(rule *nftables.Rule) (address netip.Addr, ports []uint16) {
	var loaded expr.Payload
	for _, e := range rule.Exprs {
		switch e := e.(type) {
		case *expr.Payload:
			loaded = *e
		case *expr.Match:
			if tcp, ok := e.Info.(*xt.Tcp); ok {
				ports = append(ports, tcp.DstPorts[0])
			}
		case *expr.Cmp:
			field := [2]uint32{loaded.Offset, loaded.Len}
			isEquality := e.Op == expr.CmpOpEq && len(e.Data) == int(loaded.Len)
			isPort := loaded.Base == expr.PayloadBaseTransportHeader && field == [2]uint32{2, 2}
			isAddress := loaded.Base == expr.PayloadBaseNetworkHeader && (field == [2]uint32{16, 4} || field == [2]uint32{24, 16})
			switch {
			case isEquality && isPort:
				ports = append(ports, binary.BigEndian.Uint16(e.Data))
			case isEquality && isAddress:
				address, _ = netip.AddrFromSlice(e.Data)
			}
			loaded = expr.Payload{}
		}
	}
	return address, ports
}

const acceptForwarded = `nft 'insert rule inet filter output oifname { "` + forward.Device + `", "lo" } accept' # in your own output chain`

const relaxReversePath = "sed -i 's/^IPv6_rpfilter=.*/IPv6_rpfilter=no/' /etc/firewalld/firewalld.conf && firewall-cmd --reload"

func (h *Host) checkFirewall(r *report, f firewall) {
	if !h.keepsConnections() {
		return
	}
	ipv6 := false
	for s, vip := range h.eachVIP {
		if !s.KeepsConnections() {
			continue
		}
		ipv6 = ipv6 || vip.Addr().Is6()
		if f.translates(vip, 0) || slices.ContainsFunc(s.Ports(), func(port uint16) bool { return f.translates(vip, port) }) {
			r.obstacle(s.Conf.AsksToKeepConnections(), control.SeverityProblem, causeTranslatedVIP,
				"docker run --network host IMAGE # the load balancer must listen in the host's network",
				"a DNAT rule names %s or its port; if it translates the VIP, a move resets the connections of service %s", vip.Addr(), s.Name)
		}
	}
	if ipv6 && f.strictIPv6 != "" && !f.mentionsTunnel {
		r.obstacle(h.asksToKeepConnections(), control.SeverityProblem, "reverse-path", relaxReversePath,
			"table %s has a strict reverse-path filter, and no rule names the tunnel, so it probably drops the IPv6 packets that are forwarded here",
			f.strictIPv6)
	}
	if f.closedOutput != "" && !h.Running && (h.asksToKeepConnections() || !f.mentionsTunnel) {
		r.obstacle(h.asksToKeepConnections(), control.SeverityWarning, "output-chain", acceptForwarded,
			"the output chain of table %s drops by default, and must accept forwarded packets, which are untracked; the daemon tests that",
			f.closedOutput)
	}
}

// acceptFromNodes is the correction for a port that is closed between the nodes.
func acceptFromNodes(protocol string, port int) string {
	return fmt.Sprintf("nft insert rule inet filter input %s dport %d accept # only where a firewall drops it", protocol, port)
}
