package journal

import (
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/times"
)

// lateRecords is how long after a period the records may still change its account, as when a node that was declared
// dead turns out to have kept running.
const lateRecords = time.Hour

// Outage is an outage of the availability report, whole even if it reaches beyond the period of the query.
type Outage struct {
	Service  string    `json:"service"`
	Node     string    `json:"node"`              // that failed, or else the one that was active; empty if there is no single one
	LastGood time.Time `json:"last_good"`         // until when all clients were served
	Restored time.Time `json:"restored,omitzero"` // when they were served again; zero if no node has seen that
	Seconds  float64   `json:"seconds"`           // for how long clients have failed
	Ongoing  bool      `json:"ongoing,omitempty"`

	Cause string        `json:"cause,omitempty"`
	Blame control.Blame `json:"blame,omitzero"`
}

// History is the active nodes and the outages of the services that a query names. The zero value is empty.
type History struct {
	Outages []Outage // by service and time

	routes routeHistory
}

// Held yields the periods that Holders describes.
func (h *History) Held() iter.Seq[control.Held] { return h.routes.held() }

// History returns what has happened since Query.From. The query must set History. The journal's node is assumed to be
// running still.
func (r *Reader) History(now time.Time) (*History, error) { return r.history(now, time.Time{}) }

// history is History without the records after the horizon, unless that is zero.
func (r *Reader) history(now, horizon time.Time) (*History, error) {
	l := newLedger(r.query.From)
	if err := r.replay(l.take, horizon); err != nil {
		return nil, err
	}
	end := times.Max(now, l.latest.Add(time.Millisecond))
	covered := l.close(end, end)
	isOther := func(service string) bool { return r.query.Service != "" && !r.query.namesService(service) }
	h := &History{routes: routeHistory{since: r.query.From}}
	h.routes.all = slices.DeleteFunc(l.all, func(held *control.Held) bool { return isOther(held.Service) })
	for _, name := range slices.DeleteFunc(slices.Sorted(maps.Keys(l.services)), isOther) {
		for _, p := range l.services[name].account(periods{{To: end}}, covered).Outages {
			if !p.To.After(r.query.From) || (!r.query.To.IsZero() && !p.From.Before(r.query.To)) {
				continue
			}
			h.Outages = append(h.Outages, covered.outageOf(name, p, end))
		}
	}
	return h, nil
}

// outageOf returns a period of a service's account as an outage. end is the end of that account.
func (c coverage) outageOf(service string, p Period, end time.Time) Outage {
	outage := Outage{Service: service, Node: p.Node, LastGood: p.From, Seconds: p.Seconds, Ongoing: p.To.Equal(end), Cause: p.Cause}
	outage.Blame = p.Blame
	if c.observed.includes(p.To.Add(time.Nanosecond)) {
		outage.Restored = p.To
	}
	return outage
}

// Downtime returns for how long the clients of each service failed in the outages of a past period. It leaves out a
// service whose routes the journal does not have for that time, or whose outage has no known end.
func (j *Journal) Downtime(from, to, now time.Time) (map[string]time.Duration, error) {
	if j.files == nil {
		return nil, errors.New("the journal is kept in memory only")
	}
	reader, err := NewReader(j.files.dir, Query{History: true, From: from, To: to})
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	history, err := reader.history(now, to.Add(lateRecords))
	if err != nil {
		return nil, err
	}
	downtime := map[string]time.Duration{}
	for held := range history.Held() {
		if held.From.Before(from) {
			downtime[held.Service] = 0
		}
	}
	for _, outage := range history.Outages {
		if _, known := downtime[outage.Service]; !known || outage.Restored.IsZero() {
			delete(downtime, outage.Service)
			continue
		}
		downtime[outage.Service] += time.Duration(outage.Seconds * float64(time.Second)).Round(time.Millisecond)
	}
	return downtime, nil
}
