package journal

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/times"
	"rhid/services"
)

// Holders returns the active node of each service over time. A period runs from the read-back of the node's route
// to the start of its withdrawal. A gap between two periods (Node is empty) is therefore an upper bound of the
// time without a route. The present state is included even if the records do not reach back to its start. Holders
// sorts the records.
func Holders(records []Record, since time.Time, present []control.Held) []control.Held {
	sortByTime(records)
	h := newRouteHistory(since)
	for i := range records {
		h.take(&records[i])
	}
	h.finish(present)
	return slices.Collect(h.held())
}

func newRouteHistory(since time.Time) *routeHistory {
	return &routeHistory{
		since: since, open: map[string]map[string]*control.Held{}, routes: map[serviceAtNode]map[string]bool{},
		ranks: map[serviceAtNode]int{}, leaves: map[serviceAtNode]withdrawal{}, silent: map[string]time.Time{},
		failed: map[serviceAtNode]bool{}, ongoing: map[string][]*nodeFailure{}, suspected: map[string][]*nodeFailure{},
		keptRunning: map[*nodeFailure]bool{}, routerLosses: map[string][]time.Time{}, began: map[serviceAtNode]time.Time{},
	}
}

// finish completes the history after the last record.
func (h *routeHistory) finish(present []control.Held) {
	for node, at := range h.silent {
		h.leave(node, at)
	}
	for _, o := range present {
		known := func(r *control.Held) bool { return r.Service == o.Service && r.Node == o.Node }
		endedMeanwhile := slices.ContainsFunc(h.all, known)
		if h.open[o.Service][o.Node] == nil && !endedMeanwhile {
			h.setOpen(&o)
		}
	}
	for _, nodes := range h.open {
		h.all = slices.AppendSeq(h.all, maps.Values(nodes))
	}
	slices.SortFunc(h.all, func(a, b *control.Held) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), a.From.Compare(b.From),
			cmp.Compare(a.Rank, b.Rank), cmp.Compare(a.Node, b.Node), a.To.Compare(b.To))
	})
}

// includesEnd reports whether a period with this end, zero for none, reaches into the history.
func (h *routeHistory) includesEnd(end time.Time) bool { return end.IsZero() || !end.Before(h.since) }

type serviceAtNode struct{ service, node string }

// withdrawal is a node's decision to withdraw a route. The read-back follows later, or never if the node dies first.
type withdrawal struct {
	decided time.Time
	planned bool // No fault of the node has forced the decision.
}

// routeHistory replays which nodes have announced each service, and when one of them failed while it did.
type routeHistory struct {
	since  time.Time
	all    []*control.Held
	open   map[string]map[string]*control.Held // by service and node
	routes map[serviceAtNode]map[string]bool   // announced routes, by the subject of their events
	ranks  map[serviceAtNode]int
	began  map[serviceAtNode]time.Time  // when the latest route was announced, at whatever rank
	leaves map[serviceAtNode]withdrawal // until the node decides to announce again
	silent map[string]time.Time         // nodes that peers declared lost, with no record of their own since

	failures  []*nodeFailure
	failed    map[serviceAtNode]bool    // the health checks are down
	ongoing   map[string][]*nodeFailure // by service
	suspected map[string][]*nodeFailure // by the silent node that caused them

	keptRunning  map[*nodeFailure]bool  // the node was declared dead, but has not restarted
	routerLosses map[string][]time.Time // by node: when it gave up a route because it had no router
}

func isVerdict(what string) bool { return what == "announce" || what == "hold" || what == "withdraw" }

// openAt returns the period in which a node announces a service now, or nil.
func (h *routeHistory) openAt(at serviceAtNode) *control.Held { return h.open[at.service][at.node] }

func (h *routeHistory) setOpen(o *control.Held) {
	if h.open[o.Service] == nil {
		h.open[o.Service] = map[string]*control.Held{}
	}
	h.open[o.Service][o.Node] = o
}

// servicesAt returns the services that a node announces now, sorted.
func (h *routeHistory) servicesAt(node string) (names []string) {
	for service, nodes := range h.open {
		if nodes[node] != nil {
			names = append(names, service)
		}
	}
	slices.Sort(names)
	return names
}

func (h *routeHistory) take(r *Record) {
	at := serviceAtNode{r.Service, r.Node}
	if lost, was := h.silent[r.Node]; was && r.Kind != "journal" {
		h.resolveSuspicion(r.Node, r.What == control.Started)
		delete(h.silent, r.Node)
		if r.What == control.Started {
			h.leave(r.Node, lost)
		}
	}
	if r.Kind == "service" && isVerdict(r.What) {
		h.trackHealth(at, r)
	}
	switch {
	case r.Kind == "daemon" && r.What == control.Started:
		h.leave(r.Node, r.Time)
	case r.Kind == "node":
		h.trackSilence(r)
	case r.Kind == "service" && r.What == "withdraw":
		h.trackWithdrawal(at, r)
	case r.Kind == "service" && (r.What == "announce" || r.What == "hold"):
		delete(h.leaves, at)
		h.ranks[at] = r.Rank
		if h.openAt(at) != nil && h.openAt(at).Rank != r.Rank {
			h.end(at, r.Time)
			h.begin(at, r.Time)
		}
	case r.Kind == "route":
		h.route(at, r)
	}
}

func (h *routeHistory) trackWithdrawal(at serviceAtNode, r *Record) {
	if r.Code == string(services.CodeNoRouter) {
		h.routerLosses[r.Node] = append(h.routerLosses[r.Node], r.Time)
	}
	if !h.isLeavingByPlan(at) { // A fault after a planned withdrawal changes nothing for the clients.
		_, isFault := causeOf(r)
		h.leaves[at] = withdrawal{decided: r.Time, planned: !isFault}
	}
}

// isLeaving reports whether a node has decided to withdraw its present route, and only the read-back is missing.
func (h *routeHistory) isLeaving(at serviceAtNode) bool {
	return h.openAt(at) != nil && h.leaves[at].decided.After(h.openAt(at).From)
}

// isLeavingByPlan reports whether a node is leaving without a fault, as at the end of a handover. Such a node has given
// up its clients, so a failure of the node is no outage.
func (h *routeHistory) isLeavingByPlan(at serviceAtNode) bool {
	return h.isLeaving(at) && h.leaves[at].planned
}

func (h *routeHistory) trackSilence(r *Record) {
	switch _, known := h.silent[r.Subject]; {
	case !known && (r.What == "dead" || r.What == "left"):
		h.silent[r.Subject] = r.Time
		h.suspectNode(r)
	case r.What == "alive": // a node that only paused briefly writes no record of its own
		h.resolveSuspicion(r.Subject, false)
		delete(h.silent, r.Subject)
	}
}

func (h *routeHistory) route(at serviceAtNode, r *Record) {
	switch r.What {
	case "announced":
		if h.routes[at] == nil {
			h.routes[at] = map[string]bool{}
			h.began[at] = r.Time
			h.begin(at, r.Time)
		}
		h.routes[at][r.Subject] = true
	case control.StillAnnounced:
		if h.openAt(at) == nil { // retention has removed the announcement
			h.ranks[at] = r.Rank
			h.setOpen(&control.Held{Service: at.service, Node: at.node, Rank: r.Rank, From: r.Onset})
		}
	case "withdrawn":
		if h.openAt(at) == nil {
			h.begin(at, time.Time{}) // the route was announced before the first record
		}
		delete(h.routes[at], r.Subject)
		if len(h.routes[at]) > 0 {
			return
		}
		h.end(at, r.Time)
		h.endFailuresIfServed(at.service, r.Time)
	}
}

func (h *routeHistory) begin(at serviceAtNode, when time.Time) {
	h.setOpen(&control.Held{Service: at.service, Node: at.node, Rank: h.ranks[at], From: when})
	if !h.failed[at] && !when.IsZero() {
		h.endFailures(at.service, when)
	}
}

// end closes a node's period at the given time, or at the node's decision to withdraw if that came first.
func (h *routeHistory) end(at serviceAtNode, when time.Time) {
	o := h.openAt(at)
	o.To = when
	if h.isLeaving(at) {
		o.To = times.Min(when, h.leaves[at].decided)
	}
	h.all = append(h.all, o)
	delete(h.open[at.service], at.node)
	if len(h.routes[at]) == 0 {
		delete(h.routes, at)
	}
}

func (h *routeHistory) leave(node string, when time.Time) {
	for _, service := range h.servicesAt(node) {
		at := serviceAtNode{service, node}
		delete(h.routes, at)
		h.end(at, when)
	}
}

// held yields the periods that Holders describes.
func (h *routeHistory) held() iter.Seq[control.Held] {
	return func(yield func(control.Held) bool) {
		more := true
		withGaps(h.all, func(o control.Held) {
			if more && h.includesEnd(o.To) {
				more = yield(o)
			}
		})
	}
}

// withGaps visits the periods in order, and also each gap in which no node announced a service. The time before a
// service's first period is not a gap.
func withGaps(all []*control.Held, visit func(control.Held)) {
	var until time.Time // the latest end of a period so far
	anyOpen := false    // some period is still open
	for i, o := range all {
		if i == 0 || all[i-1].Service != o.Service {
			until = o.From
			anyOpen = false
		}
		if !anyOpen && until.Before(o.From) {
			visit(control.Held{Service: o.Service, From: until, To: o.From})
		}
		visit(*o)
		anyOpen = anyOpen || o.To.IsZero()
		until = times.Max(o.To, until)
		if !anyOpen && (i+1 == len(all) || all[i+1].Service != o.Service) {
			visit(control.Held{Service: o.Service, From: until})
		}
	}
}
