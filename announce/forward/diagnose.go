package forward

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// damageNotice is how long a change by another program is reported after its repair.
const damageNotice = 5 * time.Minute

// diagnose adds warnings and notices to status: about events that the installed rules have recorded, and about the
// host's firewall.
func (r *reconciler) diagnose(status *Status) {
	installed := r.tables.installed
	r.updateSelfTest()
	if r.selfTest.filtered != nil {
		status.ReversePathFiltered = true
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
	status.Notices = append(status.Notices, r.mtuNotices(status.Peers)...)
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

func (r *reconciler) mtuNotices(peers map[string]PeerStatus) (notices []string) {
	for _, name := range slices.Sorted(maps.Keys(peers)) {
		if size := peers[name].MaxPacket; size != 0 && size < int(r.options.unfragmentedSize()) {
			mtu := size + ethernetMTU - int(r.options.unfragmentedSize())
			notices = append(notices, fmt.Sprintf("the path to %s has an MTU of %d and carries no fragments; new connections get an MSS "+
				"that fits, and older ones hang on a large upload after a move: raise the MTU to %d", name, mtu, ethernetMTU))
		}
	}
	return notices
}
