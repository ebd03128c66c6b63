package pathprobe

import (
	"fmt"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/conntrack"
	"rhid/internal/sys/probemark"
)

// This file sends the standby probes that a peer asks for. Package standbyprobe has the rest.

// StandbyProbe is one packet for a port of a VIP.
type StandbyProbe struct {
	VIP   netip.Prefix
	Port  uint16
	UDP   bool
	Token uint16 // tells the receiver which of its requests this is
}

// Destination returns the address and port that the packet has.
func (p StandbyProbe) Destination() netip.AddrPort {
	return netip.AddrPortFrom(probeAddress(p.VIP), p.Port)
}

// Packet returns the probe as an IP packet.
func (p StandbyProbe) Packet(from netip.Addr) []byte {
	to := p.Destination().Addr()
	if p.UDP {
		return buildPacket(from, to, probemark.StandbyPort, p.Port, probemark.StandbyPayload(to, p.Token))
	}
	sequence := probemark.StandbySequence<<16 | uint32(p.Token)
	return buildServicePacket(from, ServicePacket{Server: to, Port: p.Port, ClientPort: probemark.StandbyPort, Sequence: sequence})
}

// Gateways returns the routers through which a VIP is probed. Its clients arrive on the same links.
func (p *Prober) Gateways(vip netip.Prefix) []Gateway {
	p.mu.Lock()
	defer p.mu.Unlock()
	if t := p.vipAt[probeAddress(vip)]; t != nil && t.group != nil {
		return slices.Clone(t.group.gateways)
	}
	return nil
}

// SendStandbyProbes sends probes to the hardware address of a peer, on the link that has its IP address.
// It reports false if this host is not on that link.
func (h *Host) SendStandbyProbes(peer netip.Addr, mac []byte, probes []StandbyProbe) (onLink bool, err error) {
	hop, routed := h.firstHop(peer)
	if !routed || hop.Address != peer || hop.Source.BitLen() != peer.BitLen() {
		return false, nil
	}
	hop.MAC = string(mac)
	for _, probe := range probes {
		h.expectRefusal(hop.Source, probe)
		if err := h.sendPacket(hop, peer, probe.Packet(hop.Source)); err != nil {
			return true, fmt.Errorf("sending a standby probe to %s: %w", peer, err)
		}
	}
	return true, nil
}

// expectRefusal tells connection tracking about a standby probe, because the peer's firewall may answer it with a reset or an ICMP error.
func (h *Host) expectRefusal(source netip.Addr, probe StandbyProbe) {
	var protocol byte = unix.IPPROTO_TCP
	if probe.UDP {
		protocol = unix.IPPROTO_UDP
	}
	h.replies.Expect(protocol, conntrack.Flow{From: netip.AddrPortFrom(source, probemark.StandbyPort), To: probe.Destination()})
}
