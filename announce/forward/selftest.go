package forward

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ippacket"
	"rhid/internal/sys/nft"
)

// Forwarded packets pass through the host's output chains, untracked, where a firewall may drop them. The ARP probes do
// not, so they cannot detect that. In the self-test, the rules duplicate a made-up TCP packet to the tunnel and to lo,
// and record the copies that get past the last chain. No copy leaves the host.
const (
	toTunnelSet   = "passed-to-tunnel" // the source ports of the copies that came through
	toLoopbackSet = "passed-to-loopback"
	passedTimeout = time.Second
	lastPriority  = 1000

	// selfTestInterval is how often the test is repeated, to notice changes in iptables-legacy. A change in nftables
	// starts a test at once.
	selfTestInterval = 30 * time.Second
	// reloadTime is how long a firewall may drop forwarded packets before their connections are reset. One that is reloaded
	// in several steps does so for a moment, and TCP repeats those packets.
	reloadTime = 3 * time.Second
)

func (f family) fromTestSource() clause {
	return clause{f.loadAddress(1, f.source), nft.Equals(f.testSource.AsSlice()...)}
}

func (w *ruleWriter) writeSelfTest(output func(...clause)) {
	isTest := w.fromTestSource()
	output(isTest, hasSocket(), w.toTunnel(w.testGateway), w.toLoopback(), nft.Drop())

	rule := w.addBaseChain("self-test", nftables.ChainHookPostrouting, lastPriority)
	record := func(set string, device clause) {
		rule(isTest, device, nft.ProtocolIs(unix.IPPROTO_TCP), w.recordSourcePort(set))
	}
	record(toTunnelSet, deviceIs(expr.MetaKeyOIFNAME, Device))
	record(toLoopbackSet, loopbackIs(expr.MetaKeyOIF))
	if w.options.VRF != "" { // a packet passes the hooks for the VRF device first
		rule(isTest, deviceIs(expr.MetaKeyOIFNAME, w.options.VRF), accept())
	}
	rule(isTest, nft.Drop())
}

func (w *ruleWriter) recordSourcePort(set string) clause {
	w.addSet(&nftables.Set{Name: set, KeyType: nftables.TypeInetService, Dynamic: true, HasTimeout: true, Timeout: passedTimeout, Size: 1024})
	return addToSet(clause{nft.LoadHeader(1, 0, 2)}, set)
}

// findings are the result of a self-test.
type findings struct {
	blocked    []string // the devices to which the firewall drops forwarded packets
	unsendable []string // the families of those packets
	filtered   []string // the families whose packets from the tunnel fail a reverse-path filter
}

func (f findings) equal(other findings) bool {
	return slices.Equal(f.blocked, other.blocked) && slices.Equal(f.unsendable, other.unsendable) && slices.Equal(f.filtered, other.filtered)
}

// selfTest remembers the last confirmed result.
type selfTest struct {
	findings
	at           time.Time
	generation   string
	differsSince time.Time // when the tests began to find something else; zero if the last one agreed
}

// record takes the result of a test, and reports whether the confirmed result has changed. A fault is confirmed once it has
// lasted for patience, and a repair at once.
func (s *selfTest) record(found findings, now time.Time, patience time.Duration) (changed bool) {
	s.at = now
	changed = !found.equal(s.findings)
	if changed && !found.equal(findings{}) {
		s.differsSince = cmp.Or(s.differsSince, now)
		if now.Sub(s.differsSince) < patience {
			return false
		}
	}
	s.findings = found
	s.differsSince = time.Time{}
	return changed
}

// updateSelfTest repeats the test if that is due, and reports whether the rules must change for its result.
func (r *reconciler) updateSelfTest() (changed bool) {
	s := &r.selfTest
	installed := r.tables.installed
	if installed.kernel.Generation() == s.generation && time.Since(s.at) < selfTestInterval && s.differsSince.IsZero() {
		return false
	}
	s.generation = installed.kernel.Generation()
	var found findings
	for _, f := range families() {
		if r.filtersReversePath(f) {
			found.filtered = append(found.filtered, f.title)
		}
		blocked := f.blockedDevices(installed.plan)
		if blocked != nil {
			found.unsendable = append(found.unsendable, f.title)
		}
		for _, device := range blocked {
			if !slices.Contains(found.blocked, device) {
				found.blocked = append(found.blocked, device)
			}
		}
	}
	if !r.mayForward { // No connection depends on the tunnel yet.
		return s.record(found, time.Now(), 0)
	}
	return s.record(found, time.Now(), reloadTime)
}

// avoidFirewall changes a plan so that a connection whose packets the firewall would drop is reset instead.
func (s *selfTest) avoidFirewall(p plan) {
	for _, f := range families() {
		if slices.Contains(s.unsendable, f.title) {
			p.changeHops(f, (*hops).forwardNowhere)
		}
		if slices.Contains(s.filtered, f.title) {
			p.changeHops(f, func(via *hops) { via.absent = true })
		}
	}
}

// blockedDevices runs the self-test, and returns the devices to which the firewall drops forwarded packets. It returns
// nil if the family has no VIP, or the test cannot be made.
func (f family) blockedDevices(p plan) (blocked []string) {
	vip := f.firstVIP(p)
	port := binary.BigEndian.AppendUint16(nil, uint16(rand.Uint32()))
	if !vip.IsValid() || !f.sendToRules(testPacket(f.testSource, vip, port)) {
		return nil
	}
	for _, output := range []struct{ set, device string }{{toTunnelSet, Device}, {toLoopbackSet, "lo"}} {
		if passed, err := f.tableID().Keys(output.set); err == nil && !slices.Contains(passed, string(port)) {
			blocked = append(blocked, output.device)
		}
	}
	return blocked
}

func (f family) firstVIP(p plan) (vip netip.Addr) {
	for prefix := range p.vips {
		if f.contains(prefix.Addr()) && (!vip.IsValid() || prefix.Addr().Less(vip)) {
			vip = prefix.Addr()
		}
	}
	return vip
}

// testPacket builds the self-test's packet. Its TCP checksum is wrong, so that it has no effect if the rules are missing.
func testPacket(source, vip netip.Addr, sourcePort []byte) []byte {
	const hopLimit, https = 64, 443
	tcp := slices.Concat(sourcePort, binary.BigEndian.AppendUint16(nil, https), []byte(testNumbers), make([]byte, 8))
	tcp[12] = tcpHeaderSize / 4 << 4
	tcp[13] = flagACK
	return ippacket.Header{From: source, To: vip, Protocol: unix.IPPROTO_TCP, HopLimit: hopLimit}.Packet(tcp)
}

// sendToRules sends a packet from testSource by the route to the loopback address. It reports whether the packet
// reached the rules: they drop the original, so that sending fails with EPERM.
func (f family) sendToRules(packet []byte) bool {
	domain := unix.AF_INET
	route := unix.Sockaddr(&unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}})
	if f.loopback.Is6() {
		domain = unix.AF_INET6
		route = &unix.SockaddrInet6{Addr: f.loopback.As16()}
	}
	socket, err := unix.Socket(domain, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW)
	if err != nil {
		return false
	}
	defer unix.Close(socket)
	err = unix.Sendto(socket, packet, unix.MSG_DONTWAIT, route)
	return errors.Is(err, unix.EPERM)
}
