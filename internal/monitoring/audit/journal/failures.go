package journal

import (
	"cmp"
	"slices"
	"time"

	"rhid/internal/sys/times"
	"rhid/services"
)

// nodeFailure is a failure of an active node, until routes lead to a healthy one. Unlike a gap between two routes it
// includes the detection time. It is one of the sources from which the ledger finds the failures.
type nodeFailure struct {
	service, node string
	cause         string
	lastGood      time.Time // the last good health check, or the last heartbeat of a dead node
	onset         time.Time // when clients probably began to fail, if that is known
	replaced      time.Time // zero if no route leads to a healthy node yet
}

// trackHealth begins or ends a failure when a node's decision about a service shows that its health has changed.
// Such a record has LastGood only while the service is down at that node.
func (h *routeHistory) trackHealth(at serviceAtNode, r *Record) {
	wasFailed := h.failed[at]
	h.failed[at] = !r.LastGood.IsZero() || r.Code == string(services.CodeKeptDown)
	switch {
	case h.openAt(at) == nil || h.isLeavingByPlan(at):
	case !wasFailed && !r.LastGood.IsZero():
		failure := h.beginFailure(at, r.LastGood)
		c, _ := causeOf(r)
		failure.cause = c.text
		failure.onset = r.Onset
	case wasFailed && !h.failed[at] && r.What != "withdraw":
		// A route that was kept serves clients again from the onset, before the health checks have risen.
		h.endFailures(at.service, cmp.Or(r.Onset, r.Time))
	}
}

// suspectNode begins a failure for each service of a node that was declared dead.
func (h *routeHistory) suspectNode(r *Record) {
	for _, name := range h.servicesAt(r.Subject) {
		at := serviceAtNode{name, r.Subject}
		if h.failed[at] || h.isLeavingByPlan(at) || r.LastGood.IsZero() {
			continue
		}
		failure := h.beginFailure(at, r.LastGood)
		failure.cause = r.Subject + " stopped responding"
		h.suspected[r.Subject] = append(h.suspected[r.Subject], failure)
		h.endFailuresIfServed(name, r.Time)
	}
}

// isDisproved reports that the failure of a node that was declared dead was only one of gossip. That the node kept running
// is no proof if it lost its routers at the same time, and was replaced for that, as when its whole site is lost.
func (h *routeHistory) isDisproved(f *nodeFailure) bool {
	isSoonAfter := func(t time.Time) bool { return t.After(f.lastGood) && t.Sub(f.lastGood) <= causeDelay }
	wasCutOff := isSoonAfter(f.replaced) && slices.ContainsFunc(h.routerLosses[f.node], isSoonAfter)
	return h.keptRunning[f] && !wasCutOff
}

// resolveSuspicion settles the failures that suspectNode began for a node, which has either restarted or kept running.
func (h *routeHistory) resolveSuspicion(node string, restarted bool) {
	for _, o := range h.suspected[node] {
		h.keptRunning[o] = !restarted
	}
	delete(h.suspected, node)
}

func (h *routeHistory) beginFailure(at serviceAtNode, lastGood time.Time) *nodeFailure {
	o := &nodeFailure{service: at.service, node: at.node, lastGood: lastGood}
	h.failures = append(h.failures, o)
	h.ongoing[at.service] = append(h.ongoing[at.service], o)
	if since, served := h.servedSince(at.service); served && since.After(lastGood) { // a standby noticed first
		h.endFailures(at.service, since)
	}
	return o
}

func (h *routeHistory) endFailures(service string, when time.Time) {
	for _, o := range h.ongoing[service] {
		o.replaced = times.Max(o.lastGood, when)
	}
	delete(h.ongoing, service)
}

func (h *routeHistory) endFailuresIfServed(service string, when time.Time) {
	if len(h.ongoing[service]) == 0 {
		return
	}
	if _, served := h.servedSince(service); served {
		h.endFailures(service, when)
	}
}

// servedSince returns when the newest route of a healthy node was announced.
func (h *routeHistory) servedSince(service string) (since time.Time, served bool) {
	for node, held := range h.open[service] {
		if h.failed[serviceAtNode{service, node}] || !h.silent[node].IsZero() {
			continue
		}
		served = true
		since = times.Max(held.From, since)
	}
	return since, served
}
