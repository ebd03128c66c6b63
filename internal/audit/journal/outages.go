package journal

import (
	"cmp"
	"iter"
	"time"

	"rhid/services"
)

// Outage is a failure of an active node. Unlike a gap between two routes it includes the
// detection time, during which the route led clients to the failed node.
type Outage struct {
	Service  string    `json:"service"`
	Node     string    `json:"node"`
	LastGood time.Time `json:"last_good"`         // the last good probe, or the last heartbeat of a dead node
	Restored time.Time `json:"restored,omitzero"` // when routes led to a healthy node again; zero if not yet

	Cause string `json:"cause,omitempty"`

	Onset time.Time `json:"-"` // when clients probably began to fail, if that is known
}

// Outages yields the outages in the order of their detection.
func (h *Timeline) Outages() iter.Seq[Outage] {
	return func(yield func(Outage) bool) {
		for _, o := range h.outages {
			if h.includesEnd(o.Restored) && !h.disproved[o] && !yield(*o) {
				return
			}
		}
	}
}

// trackHealth begins or ends an outage when a node's decision about a service shows that its health has changed.
// Such a record has LastGood only while the service is down at that node.
func (h *Timeline) trackHealth(at serviceAtNode, r *Record) {
	wasFailed := h.failed[at]
	h.failed[at] = !r.LastGood.IsZero() || r.Code == string(services.CodeKeptDown)
	switch {
	case h.openAt(at) == nil:
	case !wasFailed && !r.LastGood.IsZero():
		outage := h.beginOutage(at, r.LastGood)
		c, _ := causeOf(r)
		outage.Cause = c.text
		outage.Onset = r.Onset
	case wasFailed && !h.failed[at] && r.What != "withdraw":
		// A route that was kept serves clients again from the onset, before the health checks have risen.
		h.endOutages(at.service, cmp.Or(r.Onset, r.Time))
	}
}

// suspectNode begins an outage for each service of a node that was declared dead.
func (h *Timeline) suspectNode(r *Record) {
	for _, name := range h.servicesAt(r.Subject) {
		at := serviceAtNode{name, r.Subject}
		if h.failed[at] || r.LastGood.IsZero() {
			continue
		}
		outage := h.beginOutage(at, r.LastGood)
		outage.Cause = r.Subject + " stopped responding"
		h.suspected[r.Subject] = append(h.suspected[r.Subject], outage)
		h.endOutagesIfServed(name, r.Time)
	}
}

// resolveSuspicion settles the outages that suspectNode began for a node. They are disproved unless the node has
// restarted, because it then kept running and only gossip had lost it.
func (h *Timeline) resolveSuspicion(node string, restarted bool) {
	for _, o := range h.suspected[node] {
		h.disproved[o] = !restarted
	}
	delete(h.suspected, node)
}

func (h *Timeline) beginOutage(at serviceAtNode, lastGood time.Time) *Outage {
	o := &Outage{Service: at.service, Node: at.node, LastGood: lastGood}
	h.outages = append(h.outages, o)
	h.ongoing[at.service] = append(h.ongoing[at.service], o)
	if since, served := h.servedSince(at.service); served && since.After(lastGood) { // a standby noticed first
		h.endOutages(at.service, since)
	}
	return o
}

func (h *Timeline) endOutages(service string, when time.Time) {
	for _, o := range h.ongoing[service] {
		o.Restored = later(o.LastGood, when)
	}
	delete(h.ongoing, service)
}

func (h *Timeline) endOutagesIfServed(service string, when time.Time) {
	if len(h.ongoing[service]) == 0 {
		return
	}
	if _, served := h.servedSince(service); served {
		h.endOutages(service, when)
	}
}

// servedSince returns when the newest route of a healthy node was announced.
func (h *Timeline) servedSince(service string) (since time.Time, served bool) {
	for node, held := range h.open[service] {
		if h.failed[serviceAtNode{service, node}] || !h.silent[node].IsZero() {
			continue
		}
		served = true
		since = later(held.From, since)
	}
	return since, served
}
