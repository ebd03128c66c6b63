package forward

import (
	"encoding/binary"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"

	"rhid/internal/sys/nft"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// The route back to a client does not lead through the tunnel, so a firewall's strict reverse-path filter drops
// forwarded packets. To detect such a filter, the host sends itself two packets through the tunnel. They differ only in
// whether their source address would pass the filter.
const (
	fromTunnelSet = "passed-from-tunnel"
	testNumbers   = "selftest" // the sequence and acknowledgement numbers of a test packet
)

func (w *ruleWriter) writeInboundTest(fromTunnelRule func(...clause)) {
	isTest := append(nft.HeaderIs(unix.IPPROTO_TCP, 4, []byte(testNumbers[:4])...),
		nft.LoadHeader(1, 8, 4), nft.Equals([]byte(testNumbers[4:])...), nft.LoadHeader(1, 13, 1), nft.Equals(flagACK))
	if w.plan.conntrack { // unlike a client's packet, the test packet belongs to no connection
		fromTunnelRule(isTest, clause{&expr.Notrack{}})
	}
	fromTunnelRule(isTest, nft.SetMark(w.options.Mark, w.options.tunnelMark()), accept())
	rule := w.addBaseChain("inbound-self-test", nftables.ChainHookPrerouting, lastPriority)
	rule(fromTunnel(), isTest, w.recordSourcePort(fromTunnelSet))
	rule(fromTunnel(), isTest, nft.Drop()) // A full set would skip a drop in the rule above.
}

// filtersReversePath reports whether a reverse-path filter drops the packets from the tunnel. It returns false if the
// family has no VIP, or the test cannot be made.
func (r *reconciler) filtersReversePath(f family) bool {
	installed := r.tables.installed.plan
	vip := f.firstVIP(installed)
	if !vip.IsValid() {
		return false
	}
	client := f.nearbyAddressIn(r.overlay, installed.device)
	dialer := net.Dialer{Control: r.underlay.Name.Control}
	if !client.IsValid() {
		return false
	}
	conn, err := dialer.Dial("udp", netip.AddrPortFrom(r.options.Self.Address, r.options.Port).String())
	if err != nil {
		return false
	}
	defer conn.Close()
	send := func(source netip.Addr, port uint16) string {
		key := binary.BigEndian.AppendUint16(nil, port)
		_, _ = conn.Write(r.options.encapsulate(f, testPacket(source, vip, key))) // a packet that is not sent counts as dropped
		return string(key)
	}
	port := uint16(rand.Uint32()) | 0x8000
	fromClient := send(client, port)
	control := send(f.testGateway, port^1)
	passed, err := f.tableID().Keys(fromTunnelSet)
	return err == nil && slices.Contains(passed, control) && !slices.Contains(passed, fromClient)
}

// encapsulate addresses a packet to this node's end of the tunnel (RFC 7348, 5).
func (o Options) encapsulate(f family, packet []byte) []byte {
	const hasVNI = 0x08
	to, from := tunnelMAC(o.Self.Name), tunnelMAC("")
	header := binary.BigEndian.AppendUint32([]byte{hasVNI, 0, 0, 0}, o.VNI<<8)
	return slices.Concat(header, to[:], from[:], binary.BigEndian.AppendUint16(nil, f.etherType), packet)
}
