// Package export determines whether this node's routes are in its routers, from what package announce reads back, and measures how long
// each elected node takes to get its routes there.
//
// # Terms
//
//   - The read-back is the report from package announce on a route's state at each place. A place is a BGP neighbour, or a local routing
//     daemon.
//   - The routes of a service are exported when every VIP is at `min_neighbours` BGP neighbours, and at one
//     place of every other backend.
//   - A doubt is a sign that a router has received a route but does not use it. A refusal is the conclusion
//     that the router will not use the route.
//   - An attempt lasts from a node's election until its routes are exported, are refused, or are late.
//   - A node is overdue from a failed attempt until the end of its back-off. The election treats it as Stuck.
//
// # An ordinary export
//
//  1. A node is elected and announces. Every node starts a timer for that node ([Timers.Update]).
//  2. The router acknowledges the route, and package announce reads that back ([Table.Apply]).
//  3. [Verifier.Update] finds that all routes are exported. The node gossips that, the timers stop, and the
//     old active node can go on with its handover.
//
// If step 3 does not come within `handover_timeout` (10 s), the node is overdue ([Verifier.Obstacles]), and the
// next candidate is elected. The first node is tried again after 20 s, then after 40 s, and so on.
//
// The scripts that the rules name are in internal/test/sim/testdata.
package export

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/internal/failover/view"
)

// DaemonFault is why a local routing daemon cannot export the routes of some families.
type DaemonFault struct {
	IPv4, IPv6 bool
	Reason     string
}

// Table is what all services of a node share: the status of each VIP's routes at the routers, and the state of the BGP speaker and the
// routing daemons.
type Table struct {
	vips      map[netip.Prefix]announce.VIPStatus // the statuses as package announce has reported them
	overruled map[netip.Prefix]announce.VIPStatus // the statuses that correctReadBack has corrected
	changed   map[netip.Prefix]announce.VIPStatus // the statuses that have changed since TakeChanges

	daemonFaults   []DaemonFault
	hadSession     bool      // some service has had enough BGP sessions, and they were not reset during their setup
	firstSessionAt time.Time // when some service first had enough BGP sessions
}

// NewTable returns an empty table.
func NewTable() *Table {
	return &Table{vips: map[netip.Prefix]announce.VIPStatus{}, overruled: map[netip.Prefix]announce.VIPStatus{}}
}

// Configure runs after a reload, and forgets how path probes have corrected the route statuses. The services of the new configuration will
// make their corrections again.
func (t *Table) Configure() { clear(t.overruled) }

// Apply records the status of a VIP's routes, as package announce has read it back. A status without a service means that the VIP has been
// removed.
func (t *Table) Apply(vip netip.Prefix, readBack announce.VIPStatus) {
	t.report(vip, readBack)
	t.vips[vip] = readBack
	if readBack.Service == "" {
		delete(t.vips, vip)
	}
}

// ApplyDaemonFaults replaces the list of the routing daemons' faults, and reports whether they have changed.
func (t *Table) ApplyDaemonFaults(faults []DaemonFault) (changed bool) {
	changed = !slices.Equal(t.daemonFaults, faults)
	t.daemonFaults = faults
	return changed
}

func (t *Table) report(vip netip.Prefix, current announce.VIPStatus) {
	if t.changed == nil {
		t.changed = map[netip.Prefix]announce.VIPStatus{}
	}
	t.changed[vip] = current
}

// TakeChanges returns the VIPs whose corrected status has changed, or nil.
func (t *Table) TakeChanges() (changed map[netip.Prefix]announce.VIPStatus) {
	changed = t.changed
	t.changed = nil
	return changed
}

// Overruled returns a copy of the route statuses in which path probes have overruled what package announce read back.
func (t *Table) Overruled() map[netip.Prefix]announce.VIPStatus { return maps.Clone(t.overruled) }

// ReadBack returns the status of a VIP as package announce has reported it, without the corrections from path probes.
func (t *Table) ReadBack(vip netip.Prefix) announce.VIPStatus { return t.vips[vip] }

func (t *Table) corrected(vip netip.Prefix) announce.VIPStatus {
	if current, ok := t.overruled[vip]; ok {
		return current
	}
	return t.vips[vip]
}

// RemainingRoute describes a route of a VIP that is not yet withdrawn, or returns "".
func (t *Table) RemainingRoute(vip netip.Prefix) string {
	routes := t.vips[vip].Routes
	for _, backend := range slices.Sorted(maps.Keys(routes)) {
		if route := routes[backend]; route.Wanted || !route.Released() {
			return vip.String() + " in " + backend + ": " + status.Places(route.Places)
		}
	}
	return ""
}

// Bound reports whether a VIP of a service is a local address of this host, and whether package announce has confirmed that answer.
func (t *Table) Bound(s *model.Service) (bound, known bool) {
	known = true
	for _, vip := range s.Conf.VIPs {
		readBack, reported := t.vips[vip]
		if readBack.Local.Here || !s.Binds() {
			return true, true
		}
		known = known && reported && readBack.Local.Released()
	}
	return false, known
}

// HasRoute reports whether the BGP speaker or the kernel has a route of a service, possibly from the daemon's previous run.
func (t *Table) HasRoute(s *model.Service) bool {
	return slices.ContainsFunc(s.Conf.VIPs, func(vip netip.Prefix) bool {
		return slices.ContainsFunc(s.Conf.Via, func(backend string) bool { return t.vips[vip].Routes[backend].Here })
	})
}

func (t *Table) summarise(v *view.Service) status.Export {
	summary := status.Export{All: true, Taken: true}
	if v.DNSOnly() { // the DNS answer table takes the place of the routers
		summary.Places = 1
		summary.Of = 1
	}
	for i, vip := range v.VIPs() {
		present := 0
		total := 0
		for _, backend := range v.Model.Conf.Via {
			route := t.corrected(vip).Routes[backend]
			count := countPlaces(route.Places)
			needed := 1
			if backend == model.ViaBGP {
				needed = max(1, min(v.Node.Model.MinNeighbours, len(route.Places)))
			}
			if count.refused > 0 && count.total-count.refused < needed {
				summary.RefusedAt, summary.Refused = describeRefusal(vip, route.Places)
			}
			summary.All = summary.All && route.Wanted && count.present >= needed
			summary.Taken = summary.Taken && count.confirmed >= needed
			summary.Sent = summary.Sent || count.sent > 0
			summary.Left = cmp.Or(describeRemaining(vip, route.Places), summary.Left)
			present += count.present
			total += count.total
		}
		if i == 0 || present < summary.Places {
			summary.Places = present
			summary.Of = total
		}
	}
	return summary
}

// placeCount counts at how many routers and routing daemons a route is in each state.
type placeCount struct {
	total, sent, present, refused int
	confirmed                     int // present, and the router itself reports it
}

func countPlaces(places []announce.Place) placeCount {
	var count placeCount
	for _, p := range places {
		if p.Host {
			continue
		}
		count.total++
		switch p.State {
		case announce.Sent:
			count.sent++
		case announce.Refused:
			count.refused++
		case announce.Present:
			count.present++
			if p.Why == "" {
				count.confirmed++
			}
		}
	}
	return count
}

func describeRefusal(vip netip.Prefix, places []announce.Place) (where, why string) {
	i := slices.IndexFunc(places, func(p announce.Place) bool { return p.State == announce.Refused })
	where = vip.String() + " at " + places[i].Name
	return where, where + ": " + places[i].Why
}

func describeRemaining(vip netip.Prefix, places []announce.Place) string {
	for _, p := range slices.Backward(places) {
		if p.State != announce.Gone {
			return fmt.Sprintf("%s may still be at %s (%s)", vip, p.Name, cmp.Or(p.Why, p.State.String()))
		}
	}
	return ""
}
