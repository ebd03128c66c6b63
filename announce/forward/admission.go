package forward

import (
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"

	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/nft"
)

// These are offsets from the start of the outer UDP header.
const (
	vniOffset       = 12
	etherTypeOffset = 8 + 8 + 12 // after the headers of UDP and VXLAN, and two MAC addresses
	arpSenderOffset = etherTypeOffset + 2 + 14
	arpTargetOffset = etherTypeOffset + 2 + 24
)

func (w *ruleWriter) toTunnelPort() clause {
	return nft.HeaderIs(unix.IPPROTO_UDP, 2, binary.BigEndian.AppendUint16(nil, w.options.Port)...)
}

func (w *ruleWriter) vni() []byte { return binary.BigEndian.AppendUint32(nil, w.options.VNI)[1:] }

// isTunnelPacket matches the tunnel's outer packets. Other overlays may share the port.
func (w *ruleWriter) isTunnelPacket() clause {
	return append(w.toTunnelPort(), nft.LoadHeader(1, vniOffset, 3), nft.Equals(w.vni()...))
}

// carries matches a VXLAN packet by the EtherType of its frame.
func carries(etherType uint16) clause {
	return clause{nft.LoadHeader(1, etherTypeOffset, 2), nft.Equals(binary.BigEndian.AppendUint16(nil, etherType)...)}
}

// writeTunnelPortChain writes the input chains for the tunnel's outer packets. The kernel's socket takes them from
// anybody and at every local address, including the VIPs, which clients beyond the LAN can reach.
func (w *ruleWriter) writeTunnelPortChain() {
	w.writeFramesChain()
	addressIs := func(offset uint32, address netip.Addr) clause {
		return clause{w.loadAddress(1, offset), nft.Equals(address.AsSlice()...)}
	}
	rule := w.addChain("peers")
	if self := w.options.Self.Address; w.contains(self) {
		rule(clause{w.loadAddress(1, w.destination), differs(self.AsSlice()...)}, nft.Drop())
		// This node sends the self-test. IPv6 would accept its address as a source from the network too.
		rule(addressIs(w.source, self), deviceIs(expr.MetaKeyIIFNAME, "lo"), goTo("frames"))
		if w.plan.underlay != "" {
			rule(addressIs(w.source, self), deviceIs(expr.MetaKeyIIFNAME, w.plan.underlay), goTo("frames"))
		}
		for _, name := range slices.Sorted(maps.Keys(w.plan.endpoints)) {
			rule(addressIs(w.source, w.plan.endpoints[name].Address), goTo("frames"))
		}
	}
	rule(nft.Drop())

	rule = w.addChain("tunnel-port")
	rule(w.isTunnelPacket(), goTo("peers"))
	rule(clause{nft.LoadHeader(1, vniOffset, 3), differs(w.vni()...)}, accept())
	rule(nft.Drop()) // IPv6 reassembles after this hook, and a first fragment may end before the VNI.
}

// writeFramesChain writes the chain that admits only IP, which the prerouting chain filters, and the probes with their
// replies. No hook of these tables sees other frames once they are unwrapped.
func (w *ruleWriter) writeFramesChain() {
	rule := w.addChain("frames")
	for _, f := range families() {
		rule(carries(f.etherType), accept())
	}
	const unspecified = "\x00\x00\x00\x00"
	field := func(offset uint32, address string) clause {
		return clause{nft.LoadHeader(1, offset, 4), nft.Equals([]byte(address)...)}
	}
	for _, target := range []string{smallProbeTarget, largeProbeTarget} {
		rule(carries(unix.ETH_P_ARP), field(arpSenderOffset, unspecified), field(arpTargetOffset, target), accept())
		rule(carries(unix.ETH_P_ARP), field(arpSenderOffset, target), field(arpTargetOffset, unspecified), accept())
	}
	rule(nft.Drop())
}
