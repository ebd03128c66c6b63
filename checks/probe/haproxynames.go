package probe

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file tells a server whose DNS name has stopped resolving from a spare slot of a server-template. HAProxy's statistics show both
// with the same status. A server is down if it has had an address, and no server of its backend gets one from the same name now.
// So a template whose name has fewer addresses than before only has more spare slots.

const (
	// haproxyNoAddress is the status of a server for which DNS has no address.
	haproxyNoAddress = "MAINT (resolution)"

	// haproxyNamesMaxAge is how soon a check notices that an operator has put an unresolved server into maintenance, which the statistics
	// do not show.
	haproxyNamesMaxAge = 5 * time.Second

	// haproxyOperatorStates are the bits of srv_admin_state for an operator's maintenance and drain.
	haproxyOperatorStates = 0x01 | 0x08
	// haproxyFirstCheckResult is the lowest srv_check_status of a server whose check has run.
	haproxyFirstCheckResult = 3
)

// haproxyNames follows the DNS names of one backend's servers from probe to probe.
type haproxyNames struct {
	expected []string // the servers that had an address at the last probe, or were down for lack of one
	scratch  []string

	// HAProxy is asked for the names only when the servers without an address change, or while one of them is down.
	withoutAddress []string
	details        map[string]haproxyName // by server
	readAt         time.Time
	hasUnresolved  bool
}

// haproxyName is what "show servers state" adds to a server's statistics.
type haproxyName struct {
	name       string // the DNS name or SRV record that gives it its address
	wasChecked bool   // HAProxy has checked it, so it has had an address.
	isRetired  bool   // An operator has drained it, or put it into maintenance.
}

// markUnresolved marks the servers of a reading that are down because of DNS.
func (n *haproxyNames) markUnresolved(ctx context.Context, r *haproxyReader, b *haproxyBackend, now time.Time) {
	n.refresh(ctx, r, b, now)
	n.hasUnresolved = false
	if len(n.withoutAddress) > 0 {
		n.judge(b)
	}
	n.expected = n.expected[:0]
	for i := range b.servers {
		if row := &b.servers[i]; row.unresolved || !strings.HasPrefix(row.status, "MAINT") {
			n.expected = append(n.expected, row.name)
		}
	}
}

func (n *haproxyNames) judge(b *haproxyBackend) {
	resolves := map[string]bool{}
	for i := range b.servers {
		if row := &b.servers[i]; row.status != haproxyNoAddress {
			resolves[n.nameOf(row.name)] = true
		}
	}
	for i := range b.servers {
		row := &b.servers[i]
		details := n.details[row.name]
		if row.status != haproxyNoAddress || resolves[n.nameOf(row.name)] || details.isRetired || row.isOutOfUse() {
			continue
		}
		if details.wasChecked || slices.Contains(n.expected, row.name) {
			row.unresolved = true
			row.spare = false
			n.hasUnresolved = true
		}
	}
}

// nameOf returns a text that the servers with the same DNS name share. The statistics page lacks that name. There, servers count as one
// template if their own names differ only in the final number.
func (n *haproxyNames) nameOf(server string) string {
	if details, isKnown := n.details[server]; isKnown {
		return details.name
	}
	return strings.TrimRight(server, "0123456789")
}

// refresh asks HAProxy for the names, if they are needed and may have changed.
func (n *haproxyNames) refresh(ctx context.Context, r *haproxyReader, b *haproxyBackend, now time.Time) {
	n.scratch = n.scratch[:0]
	for i := range b.servers {
		if row := &b.servers[i]; row.status == haproxyNoAddress {
			n.scratch = append(n.scratch, row.name)
		}
	}
	hasChanged := !slices.Equal(n.scratch, n.withoutAddress)
	n.withoutAddress, n.scratch = n.scratch, n.withoutAddress
	isInUse := n.hasUnresolved || len(n.details) == 0
	isDue := hasChanged || (isInUse && now.Sub(n.readAt) >= haproxyNamesMaxAge)
	if r.Socket == "" || len(n.withoutAddress) == 0 || !isDue {
		return
	}
	s := r.askSocket(ctx, "show servers state "+r.Backend)
	defer s.close()
	if answer := readAllStats(s, s.in); s.failed == nil {
		n.details = parseHAProxyNames(answer)
	}
	n.readAt = now
}

// parseHAProxyNames reads the answer to "show servers state" for one backend.
func parseHAProxyNames(answer []byte) map[string]haproxyName {
	names := map[string]haproxyName{}
	for get := range haproxyServerStates(answer) {
		server := get("srv_name")
		if server == "" {
			continue
		}
		name := get("srvrecord")
		if name == "-" || name == "" {
			name = get("srv_fqdn")
		}
		// A missing number is 0.
		adminState, _ := strconv.Atoi(get("srv_admin_state"))
		checkStatus, _ := strconv.Atoi(get("srv_check_status"))
		names[server] = haproxyName{
			name:       name,
			wasChecked: checkStatus >= haproxyFirstCheckResult,
			isRetired:  adminState&haproxyOperatorStates != 0,
		}
	}
	return names
}
