package forward

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vishvananda/netlink"

	"rhid/internal/sys/hostnet"
)

// damageNotice is how long a change by another program is reported after its repair.
const damageNotice = 5 * time.Minute

// diagnose adds warnings and notices to status: about events that the installed rules have recorded, and about the
// host's firewall.
func (r *reconciler) diagnose(status *Status) {
	installed := r.tables.installed
	if r.selfTest.filtered != nil {
		status.ReversePathFiltered = true
		status.filteredFamilies = r.selfTest.filtered
		status.Warnings = append(status.Warnings, fmt.Sprintf("the firewall's reverse-path filter drops the %s packets that other nodes forward "+
			`here, so a move breaks connections: accept iifname "%s" before it; in firewalld.conf, set IPv6_rpfilter=no`,
			strings.Join(r.selfTest.filtered, " and "), Device))
	}
	if r.selfTest.blocked != nil {
		status.OutputBlocked = true
		status.Warnings = append(status.Warnings, fmt.Sprintf("the firewall drops forwarded packets on their way out to %s, so a move "+
			`breaks connections: accept them in the output chain, as with oifname { "%s", "lo" } accept`,
			strings.Join(r.selfTest.blocked, " and "), Device))
	}
	for _, f := range families() {
		if vips := f.translatedVIPs(installed.plan); vips != nil {
			status.Warnings = append(status.Warnings, fmt.Sprintf("connections to %s are translated (DNAT, as for a container's published "+
				"port), and a move resets them: let the load balancer listen in the host's network", strings.Join(vips, ", ")))
		}
	}
	if hasRecorded(overflowSet) {
		status.Warnings = append(status.Warnings, fmt.Sprintf(
			"more than %d flows needed forwarding at once, and the excess was reset: check for an ACK flood", r.tables.flowLimit))
	}
	if hasRecorded(markErasedSet) {
		status.Notices = append(status.Notices, fmt.Sprintf("a firewall rule overwrites the bits %#x of the packet mark, so some "+
			"packets are delivered twice: give that rule a mask, or change forwarding.mark_bit", r.options.Mark))
	}
	if at := r.tables.damagedAt; !at.IsZero() && time.Since(at) < damageNotice {
		status.Notices = append(status.Notices, "another program changed or flushed the forwarding rules, which resets forwarded "+
			"connections; they are restored. Make the firewall flush only its own tables, not the rule set")
	}
	r.diagnoseMTU(status)
}

// FiltersReversePathOf reports whether the host's firewall drops the packets for a VIP that other nodes forward here.
func (s *Status) FiltersReversePathOf(vip netip.Addr) bool {
	return slices.ContainsFunc(families(), func(f family) bool { return f.contains(vip) && slices.Contains(s.filteredFamilies, f.title) })
}

func hasRecorded(set string) bool {
	return slices.ContainsFunc(families(), func(f family) bool {
		keys, _ := f.tableID().Keys(set) //nolint:errcheck // the next read-back restores a missing set
		return len(keys) > 0
	})
}

func (f family) translatedVIPs(p plan) (vips []string) {
	if !p.conntrack {
		return nil
	}
	const named = 3
	keys, _ := f.tableID().Keys(translatedSet) //nolint:errcheck // the next read-back restores a missing set
	slices.Sort(keys)
	for _, key := range keys[:min(len(keys), named)] {
		address, _ := netip.AddrFromSlice([]byte(key))
		vips = append(vips, address.String())
	}
	return vips
}

// diagnoseMTU adds the paths that lose large packets to status. If this host's own link is no larger than a path, the host sends no packet
// that is too large except through the tunnel, so that path gets only a notice.
func (r *reconciler) diagnoseMTU(status *Status) {
	ownMTU := sync.OnceValue(func() int { return linkMTU(r.options.Self.Address) })
	for _, name := range slices.Sorted(maps.Keys(status.Peers)) {
		size := status.Peers[name].MaxPacket
		if size == 0 || size >= int(r.options.unfragmentedSize()) {
			continue
		}
		path := NarrowPath{Peer: name, MTU: size + ethernetMTU - int(r.options.unfragmentedSize())}
		if ownMTU() <= path.MTU {
			status.Notices = append(status.Notices, path.String())
		} else {
			status.NarrowPaths = append(status.NarrowPaths, path)
		}
	}
}

// linkMTU returns the MTU of the link that has an address, or that of Ethernet if it cannot be read.
func linkMTU(address netip.Addr) int {
	addresses, _ := hostnet.ReadAddresses() //nolint:errcheck // the address may be among those that were read
	for _, own := range addresses {
		if own.Prefix.Addr() != address {
			continue
		}
		if link, err := netlink.LinkByIndex(own.Link); err == nil {
			return link.Attrs().MTU
		}
	}
	return ethernetMTU
}

// NarrowPath is a path to a peer that loses packets below Ethernet's MTU without an ICMP error.
type NarrowPath struct {
	Peer string
	MTU  int // the largest packet that arrives, in bytes
}

// String says what the path means for forwarded connections.
func (p NarrowPath) String() string {
	return fmt.Sprintf("the path to %s has an MTU of %d and carries no fragments; new connections get an MSS "+
		"that fits, and older ones hang on a large upload after a move: raise the MTU to %d", p.Peer, p.MTU, ethernetMTU)
}
