package banklab

import (
	"slices"
	"time"

	"rhid/internal/test/lab"
)

// This file is about a fault of FRR that no node can see. Each FRR keeps a flushed LSA for up to a minute, by a timer of its own.
// A host that has forgotten the LSA starts its sequence numbers again, and a router that still has it rejects the new one.

// RejectedLSAWait is the manual's longest wait for a route that a router has rejected: two retransmissions of up to 10 s.
const RejectedLSAWait = 20 * time.Second

// floodingTime is more than an accepted LSA needs to get from a site's routers to the branches.
const floodingTime = time.Second

// ForgetFlushedLSAs has FRR's timer for flushed LSAs expire now on these machines.
func (n *Network) ForgetFlushedLSAs(machines ...string) {
	n.tb.Helper()
	for _, command := range []string{"ospf maxage-delay 0", "ospf maxage-delay 60"} {
		for _, name := range machines {
			n.Node(name).Must("vtysh", "-c", "configure", "-c", "router ospf", "-c", command)
		}
	}
}

// RouteWatch follows one prefix at the routers of the sites and of the branches. They all have a route when it begins.
type RouteWatch struct {
	sites, branches []*lab.FIBWatch
}

// WatchRoute begins a watch, which ends with the lab.
func (n *Network) WatchRoute(prefix string) *RouteWatch {
	n.tb.Helper()
	w := &RouteWatch{}
	for _, router := range SiteRouters() {
		w.sites = append(w.sites, n.Node(router).WatchFIB(prefix))
	}
	for _, router := range []string{"branch-bj", "branch-sh"} {
		w.branches = append(w.branches, n.Node(router).WatchFIB(prefix))
	}
	return w
}

// HasBranchRejectedRoute reports that a branch's router lost its route within a period, and did not get it back although all routers
// of the sites had one.
func (w *RouteWatch) HasBranchRejectedRoute(from, to time.Time) bool {
	for _, branch := range w.branches {
		for _, event := range branch.Events() {
			if event.Kind != lab.FIBDelete || event.At.Before(from.Add(-floodingTime)) || event.At.After(to) {
				continue
			}
			later := event.At.Add(floodingTime)
			lacksRoute := func(router *lab.FIBWatch) bool { return lacksRouteAt(router, later) }
			if lacksRoute(branch) && !slices.ContainsFunc(w.sites, lacksRoute) {
				return true
			}
		}
	}
	return false
}

func lacksRouteAt(router *lab.FIBWatch, at time.Time) (lacks bool) {
	for _, event := range router.Events() {
		if !event.At.After(at) {
			lacks = event.Kind == lab.FIBDelete
		}
	}
	return lacks
}
