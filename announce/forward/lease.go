package forward

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ippacket"
	"rhid/internal/sys/nft"
	"rhid/internal/sys/owned"
)

// Forwarding must outlast a restart of the process, but not its end. So the rules depend on set elements with a timeout,
// and the tunnel's addresses have a lifetime. A running Forwarder renews both.
//
// It renews the elements by sending packets that the rules record. A transaction would change the generation of the host's
// rule set, and so make everything that watches the firewall read it again.

// Lease is how long the kernel goes on forwarding after [Forwarder.Run] has returned. After a crash it is up to a fifth less.
const Lease = 5 * time.Minute

const (
	// The keys of both sets are the protocols that are forwarded, because older versions of nft cannot print a constant key.
	leaseSet   = "lease"   // empty once forwarding has ended
	runningSet = "running" // empty soon after the process has ended

	// runningTimeout is long enough for a restart, so that it resets nothing even while another program has the VIP too.
	runningTimeout = 15 * time.Second
)

// lifetimes has the timeouts of leaseSet and runningSet.
type lifetimes struct{ lease, running time.Duration }

func defaultLifetimes() lifetimes { return lifetimes{lease: Lease, running: runningTimeout} }

// renewals records when the sets and the tunnel's addresses were last renewed.
type renewals struct{ sets, addresses time.Time }

func (f family) leaseElements() []nftables.SetElement {
	return []nftables.SetElement{{Key: []byte{unix.IPPROTO_TCP}}, {Key: []byte{f.icmp}}}
}

func (f family) leaseSet(name string, timeout time.Duration) *nftables.Set {
	return &nftables.Set{
		Table: f.table(), Name: name, KeyType: nftables.TypeInetProto, Dynamic: true, HasTimeout: true, Timeout: timeout, Size: 16,
	}
}

// writeLeaseSets adds the sets with their elements, so that new rules work from their first packet. An element that exists
// may keep its expiry.
func (w *ruleWriter) writeLeaseSets() {
	for _, set := range []*nftables.Set{w.leaseSet(leaseSet, w.lifetimes.lease), w.leaseSet(runningSet, w.lifetimes.running)} {
		w.addSet(set)
		w.err = errors.Join(w.err, w.conn.SetAddElements(set, w.leaseElements()))
	}
}

// writeRenewal writes the output rules for the packets of sendRenewals. Their TTL tells them from the self-test's.
func (w *ruleWriter) writeRenewal(output func(...clause)) {
	rule := w.addChain("renew")
	rule(recordEvent(leaseSet))
	rule(recordEvent(runningSet))
	rule(nft.Drop())
	output(w.fromTestSource(), w.lastHop(), hasSocket(), goTo("renew"))
}

func hasExpired(set string) clause { return notInSet(clause{nft.LoadMeta(expr.MetaKeyL4PROTO)}, set) }

func (f family) sendRenewals() {
	for _, element := range f.leaseElements() {
		header := ippacket.Header{From: f.testSource, To: f.loopback, Protocol: element.Key[0], HopLimit: 1}
		f.sendToRules(header.Packet(make([]byte, tcpHeaderSize)))
	}
}

// renewIfDue renews the lease of installed rules. It is called every second.
func (r *reconciler) renewIfDue() {
	if r.tables.installed == nil {
		return
	}
	now := time.Now()
	life := r.tables.lifetimes
	addressesDue := now.Sub(r.renewed.addresses) >= life.lease/5
	if addressesDue || now.Sub(r.renewed.sets) >= life.running/3-verifyInterval/2 {
		r.renewed.sets = now
		for _, f := range families() {
			f.sendRenewals()
		}
	}
	if !addressesDue {
		return
	}
	r.renewed.addresses = now
	if err := errors.Join(renewAddresses(life.lease), r.tables.renewByTransaction()); err != nil {
		r.options.Log.Warn("the lease of the tunnel was not renewed; forwarding ends if that lasts", "lease", life.lease, "error", err)
	}
}

// renewByTransaction renews the elements that the packets have not reached, because an earlier chain of the host drops them.
func (t *tables) renewByTransaction() error {
	return t.session.Commit(0, func(conn *nftables.Conn) (err error) {
		for _, f := range families() {
			left, readErr := f.tableID().Expirations(leaseSet)
			renewed := len(left) >= len(f.leaseElements()) && slices.Min(left) > t.lifetimes.lease/2
			if readErr != nil || renewed || !f.firstVIP(t.installed.plan).IsValid() { // The next read-back restores a missing set.
				continue
			}
			set := f.leaseSet(leaseSet, t.lifetimes.lease)
			conn.FlushSet(set)
			err = errors.Join(err, conn.SetAddElements(set, f.leaseElements()))
		}
		return err
	})
}

// probeAddresses returns the tunnel's addresses. When they expire, the host stops answering the peers' probes, the
// reverse-path filter drops all IPv4 packets from the tunnel, and the kernel deletes the IPv4 routes on the device.
func probeAddresses(prefixLength int, life time.Duration) (addresses []*netlink.Addr) {
	seconds := int(life / time.Second)
	for _, target := range []string{smallProbeTarget, largeProbeTarget} {
		network := &net.IPNet{IP: net.IP(target), Mask: net.CIDRMask(prefixLength, 32)}
		addresses = append(addresses, &netlink.Addr{IPNet: network, Scope: unix.RT_SCOPE_LINK, ValidLft: seconds, PreferedLft: seconds})
	}
	return addresses
}

// renewAddresses renews the tunnel's addresses, and then deletes the permanent ones of release 0.11.0.
func renewAddresses(life time.Duration) error {
	link, err := findDevice()
	if link == nil { // The next reconciliation restores it.
		return err
	}
	for _, address := range probeAddresses(gatewaySubnet().Bits(), life) {
		if err := netlink.AddrReplace(link, address); err != nil {
			return fmt.Errorf("renewing %s: %w", address, err)
		}
	}
	for _, address := range slices.Backward(probeAddresses(owned.TunnelSubnet().Bits(), 0)) {
		if err := netlink.AddrDel(link, address); err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) {
			return fmt.Errorf("removing %s: %w", address, err)
		}
	}
	return nil
}
