package doctor

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/miekg/dns"

	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/sockets"
)

const (
	udpAnswerTimeout = 300 * time.Millisecond
	maxUDPTrials     = 32
)

// udpTrial is a request to a UDP port of a VIP that this host has.
type udpTrial struct {
	service string
	server  netip.AddrPort
	request []byte

	answeredFrom netip.Addr // zero without an answer
}

// checkUDPSources finds a UDP server that answers from another address than the VIP. A server on the wildcard address
// does so unless it uses IP_PKTINFO. The kernel does not show whether it does, so doctor has to ask the server.
func (h *Host) checkUDPSources(r *report, rules firewall) {
	trials := h.udpTrials(rules)
	var running sync.WaitGroup
	for i := range trials {
		running.Go(func() { trials[i].answeredFrom = h.sourceOfAnswer(&trials[i]) })
	}
	running.Wait()
	for _, trial := range trials {
		if !trial.answeredFrom.IsValid() || trial.answeredFrom == trial.server.Addr() {
			continue
		}
		correction := fmt.Sprintf("ss -ulpn sport = :%d # have that program bind %s, or answer from the address that was asked "+
			"(Unbound: interface-automatic: yes)", trial.server.Port(), trial.server.Addr())
		r.problem("udp-source", correction,
			"the UDP server for %s listens on all addresses and answers from the host's address, so the clients of service %s discard its answers",
			trial.server, trial.service).Service = trial.service
	}
}

// udpTrials returns one trial for each wildcard socket that serves a VIP. It leaves out the VIPs that this host
// does not have at present, because another node would answer for them.
func (h *Host) udpTrials(rules firewall) (trials []udpTrial) {
	listeners := h.listeners()
	for s, vip := range h.eachVIP {
		for _, number := range s.Conf.UDPPorts {
			server := netip.AddrPortFrom(vip.Addr(), uint16(number)) //nolint:gosec // validated
			sameSocket := func(t udpTrial) bool {
				return t.server.Port() == server.Port() && t.server.Addr().Is4() == vip.Addr().Is4()
			}
			onWildcard := areAllOnWildcard(listeners.At(hostnet.Port{VIP: vip, Number: server.Port(), UDP: true}))
			if !onWildcard || rules.translates(vip, server.Port()) || slices.ContainsFunc(trials, sameSocket) {
				continue
			}
			request := h.udpRequest(s, server.Port())
			if request != nil && len(trials) < maxUDPTrials && h.hasAddress(server.Addr()) {
				trials = append(trials, udpTrial{service: s.Name, server: server, request: request})
			}
		}
	}
	return trials
}

// areAllOnWildcard reports whether a port has listeners, and none of them is bound to an address.
func areAllOnWildcard(listeners []sockets.Socket) bool {
	return len(listeners) > 0 && !slices.ContainsFunc(listeners, func(s sockets.Socket) bool { return !s.Local.Addr().IsUnspecified() })
}

func (h *Host) hasAddress(address netip.Addr) bool {
	route := routeTo(address, netip.Addr{}, h.vrf)
	return route != nil && route.Type == syscall.RTN_LOCAL
}

// udpRequest returns a harmless datagram that the server at a port answers, or nil if none is known. A server
// such as syslog must get nothing, because it would store whatever it gets.
func (h *Host) udpRequest(s *model.Service, port uint16) []byte {
	const dnsPort, ntpPort = 53, 123
	for _, leaf := range h.Model.Config.Leaves(s.Conf) {
		checksPort := slices.ContainsFunc(leaf.Targets, func(text string) bool {
			target, err := config.ParseTarget(leaf.Check.NeedsTarget(), h.Model.OwnTarget(text))
			return err == nil && target.Port == port
		})
		if !checksPort || !slices.Contains(s.AnsweringUDPPorts(), port) {
			continue
		}
		if options, hasRequest := leaf.Check.Options.(interface{ UDPRequest() []byte }); hasRequest {
			return options.UDPRequest()
		}
		if leaf.Check.Type == "dns" {
			return versionQuery()
		}
	}
	switch port {
	case dnsPort:
		return versionQuery()
	case ntpPort:
		const version4Client, size = 4<<3 | 3, 48 // RFC 5905, 7.3
		return append([]byte{version4Client}, make([]byte, size-1)...)
	}
	return nil
}

// versionQuery returns a DNS query that a server answers or refuses without asking another server.
func versionQuery() []byte {
	query := dns.Msg{Question: []dns.Question{{Name: "version.bind.", Qtype: dns.TypeTXT, Qclass: dns.ClassCHAOS}}}
	packed, _ := query.Pack() //nolint:errcheck // the query is constant
	return packed
}

// sourceOfAnswer asks from an address of this host other than the VIP, so that the kernel would not choose the VIP
// for the answer. It tries two, because a server may ignore some clients. No packet leaves the host.
func (h *Host) sourceOfAnswer(trial *udpTrial) netip.Addr {
	loopback := netip.IPv6Loopback()
	if trial.server.Addr().Is4() {
		loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	for _, client := range []netip.Addr{h.Model.Self.Address, loopback} {
		if client.Is4() != loopback.Is4() {
			continue
		}
		if source, err := h.askUDP(client, trial); err == nil {
			return source
		}
	}
	return netip.Addr{}
}

func (h *Host) askUDP(client netip.Addr, trial *udpTrial) (source netip.Addr, err error) {
	inVRF := net.ListenConfig{Control: h.vrf.Name.Control}
	conn, err := inVRF.ListenPacket(context.Background(), "udp", netip.AddrPortFrom(client, 0).String())
	if err != nil {
		return source, err
	}
	defer conn.Close()
	if _, err := conn.WriteTo(trial.request, net.UDPAddrFromAddrPort(trial.server)); err != nil {
		return source, err
	}
	_ = conn.SetReadDeadline(time.Now().Add(udpAnswerTimeout)) // cannot fail on an open socket
	_, from, err := conn.ReadFrom(make([]byte, 1))
	if address, ok := from.(*net.UDPAddr); ok {
		source = address.AddrPort().Addr().Unmap()
	}
	return source, err
}
