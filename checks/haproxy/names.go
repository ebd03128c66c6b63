package haproxy

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file finds the causes that HAProxy's statistics do not show.
//
// A server whose DNS name does not resolve has the same status as a spare slot of a server-template. It is down if it has had an address,
// and no server of its backend gets one from the same name now. So a template whose name has fewer addresses than before only has more
// spare slots. If no active server has an address, the first slot of each name is down too, because nothing else explains the outage.
//
// A drained server that is switched off has the same status as one that has failed.

const (
	// statusNoAddress is the status of a server for which DNS has no address.
	statusNoAddress = "MAINT (resolution)"

	// namesMaxAge is how soon a check notices that an operator has changed the state of a server that is down or unresolved.
	namesMaxAge = 5 * time.Second

	// These are bits of srv_admin_state. A drain may be the server's own, or that of a server that it tracks.
	maintenanceBit = 0x01
	drainBits      = 0x08 | 0x10
	// firstCheckResult is the lowest srv_check_status of a server whose check has run.
	firstCheckResult = 3
)

// serverCauses follows one backend's servers from probe to probe.
type serverCauses struct {
	expected map[string]bool // the servers that had an address at the last probe, or were down because they had lost it
	draining map[string]bool // the servers that were draining at the last probe

	// HAProxy is asked for details only when the servers that need them change, or while one of them is down.
	unexplained []string // the servers that are down, or have no address
	scratch     []string
	details     map[string]serverDetails // by server
	readAt      time.Time
	hasDown     bool
}

// serverDetails is what "show servers state" adds to a server's statistics.
type serverDetails struct {
	name       string // the DNS name or SRV record that gives it its address
	wasChecked bool   // HAProxy has checked it, so it has had an address.
	isRetired  bool   // It has been drained, or an operator has put it into maintenance.
	isDrained  bool
}

// markCauses marks the servers of a reading that are down because of DNS, or that were drained before they went down.
func (p *prober) markCauses(ctx context.Context, backends []portBackend, now time.Time) {
	for _, b := range backends {
		causes := &p.historyOf(b.name).causes
		causes.refresh(ctx, p.statsReader, b, now)
		causes.mark(b.backendStats)
	}
}

func (n *serverCauses) mark(b *backendStats) {
	if n.expected == nil {
		n.expected = map[string]bool{}
		n.draining = map[string]bool{}
	}
	if len(n.unexplained) > 0 {
		n.markLostAddresses(b)
		n.markDrained(b)
	}
	clear(n.expected)
	clear(n.draining)
	for i := range b.servers {
		row := &b.servers[i]
		if row.unresolved || !strings.HasPrefix(row.status, "MAINT") {
			n.expected[row.name] = true
		}
		if row.drained || strings.HasPrefix(row.status, "DRAIN") {
			n.draining[row.name] = true
		}
	}
	// This comes after the loop, because these slots become spare again when any name resolves.
	isActiveWithAddress := func(row statsRow) bool { return row.active > 0 && !row.spare && row.status != statusNoAddress }
	if b.unlisted.active == 0 && !slices.ContainsFunc(b.servers, isActiveWithAddress) {
		n.markFirstSlots(b)
	}
	n.hasDown = slices.ContainsFunc(b.servers, func(row statsRow) bool { return row.unresolved || row.isDown() })
}

// markDrained relies on the last probe if it has no details, as with the statistics page.
func (n *serverCauses) markDrained(b *backendStats) {
	for i := range b.servers {
		if row := &b.servers[i]; row.isDown() {
			details, isKnown := n.details[row.name]
			row.drained = details.isDrained || (!isKnown && n.draining[row.name])
		}
	}
}

func (n *serverCauses) markLostAddresses(b *backendStats) {
	resolves := map[string]bool{}
	for i := range b.servers {
		if row := &b.servers[i]; row.status != statusNoAddress {
			resolves[n.nameOf(row.name)] = true
		}
	}
	for i := range b.servers {
		row := &b.servers[i]
		hasHadAddress := n.details[row.name].wasChecked || n.expected[row.name]
		if n.awaitsAddress(row) && hasHadAddress && !resolves[n.nameOf(row.name)] {
			row.unresolved = true
			row.spare = false
		}
	}
}

// markFirstSlots marks one server for each name that has none yet, so that a template of 128 slots raises one alarm.
func (n *serverCauses) markFirstSlots(b *backendStats) {
	hasServer := map[string]bool{}
	for i := range b.servers {
		if row := &b.servers[i]; !row.spare {
			hasServer[n.nameOf(row.name)] = true
		}
	}
	for i := range b.servers {
		row := &b.servers[i]
		if name := n.nameOf(row.name); n.awaitsAddress(row) && !hasServer[name] {
			hasServer[name] = true
			row.unresolved = true
			row.spare = false
		}
	}
}

// awaitsAddress reports whether the server has no address, and would be used if it had one.
func (n *serverCauses) awaitsAddress(row *statsRow) bool {
	return row.status == statusNoAddress && !n.details[row.name].isRetired && !row.isOutOfUse()
}

// nameOf returns a text that the servers with the same DNS name share. The statistics page lacks that name. There, servers count as one
// template if their own names differ only in the final number.
func (n *serverCauses) nameOf(server string) string {
	if details, isKnown := n.details[server]; isKnown {
		return details.name
	}
	return strings.TrimRight(server, "0123456789")
}

// refresh asks HAProxy for the details, if they are needed and may have changed.
func (n *serverCauses) refresh(ctx context.Context, r *statsReader, b portBackend, now time.Time) {
	n.scratch = n.scratch[:0]
	for i := range b.servers {
		if row := &b.servers[i]; row.status == statusNoAddress || row.isDown() {
			n.scratch = append(n.scratch, row.name)
		}
	}
	hasChanged := !slices.Equal(n.scratch, n.unexplained)
	n.unexplained, n.scratch = n.scratch, n.unexplained
	isInUse := n.hasDown || len(n.details) == 0
	isDue := hasChanged || (isInUse && now.Sub(n.readAt) >= namesMaxAge)
	if r.Socket == "" || len(n.unexplained) == 0 || !isDue {
		return
	}
	s := r.askSocket(ctx, "show servers state "+b.name)
	defer s.close()
	if answer := s.readAll(); answer != nil {
		n.details = parseServerDetails(answer)
	}
	n.readAt = now
}

// parseServerDetails reads the answer to "show servers state" for one backend.
func parseServerDetails(answer []byte) map[string]serverDetails {
	names := map[string]serverDetails{}
	for get := range serverStates(answer) {
		if server := get("srv_name"); server != "" {
			names[server] = newServerDetails(get)
		}
	}
	return names
}

func newServerDetails(get func(column string) string) serverDetails {
	name := get("srvrecord")
	if name == "-" || name == "" {
		name = get("srv_fqdn")
	}
	// A missing number is 0.
	adminState, _ := strconv.Atoi(get("srv_admin_state"))
	checkStatus, _ := strconv.Atoi(get("srv_check_status"))
	return serverDetails{
		name:       name,
		wasChecked: checkStatus >= firstCheckResult,
		isRetired:  adminState&(maintenanceBit|drainBits) != 0,
		isDrained:  adminState&drainBits != 0,
	}
}
