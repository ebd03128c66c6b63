package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"rhid/announce"
	"rhid/announce/bfd"
	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/sys/conncount"
)

// Size limits of the report that a node sends to peers for their status pages.
const (
	MostLocal           = 256 << 10 // bytes of JSON; large enough for the limits below
	maxAlarms           = 100
	maxEvents           = 30
	maxChecks           = 300
	maxChecksPerService = 10  // checks per service
	maxDetailBytes      = 300 // bytes
)

// Local is the node-local state that peers fetch for their status pages.
type Local struct {
	Now     time.Time                  `json:"now"`    // all times here use the reporting node's clock
	Alarms  []control.Alarm            `json:"alarms"` // excludes cluster-wide alarms
	Events  []control.Event            `json:"events"` // the most recent, oldest first
	Routers []Router                   `json:"routers"`
	Checks  map[string][]checks.Status `json:"checks"` // by service; those that are up come last
	More    map[string]int             `json:"more"`   // number of omitted checks, by service

	Connections map[string]int `json:"connections,omitempty"` // established, by service; see CountConnections
	// ConnectionsIncomplete means that the count was cut short, so that any service may have more connections.
	ConnectionsIncomplete bool `json:"connections_incomplete,omitempty"`
}

// Router counts a node's routes by outcome at one BGP neighbour or local routing table.
type Router struct {
	Name     string    `json:"name"`
	State    string    `json:"state,omitempty"` // BGP session state; empty for a table
	Since    time.Time `json:"since,omitzero"`
	Cause    string    `json:"cause,omitempty"` // why the session is down
	Note     string    `json:"note,omitempty"`
	BFD      string    `json:"bfd,omitempty"` // its state, if it is configured
	Accepted int       `json:"accepted"`
	Sent     int       `json:"sent"` // unconfirmed: the router does not report acceptance
	Refused  int       `json:"refused"`
}

// Up reports whether routes can be advertised to r.
func (r *Router) Up() bool { return r.State == "" || r.State == Established }

// Routes counts the routes that the node has sent to r. Many routers never report whether they accept one.
func (r *Router) Routes() int { return r.Accepted + r.Sent + r.Refused }

// LacksBFD reports whether BFD is configured, and its session is not up.
func (r *Router) LacksBFD() bool { return r.BFD != "" && r.BFD != bfd.Up.String() }

// Locally builds the node's Local report from a snapshot and its status st.
func Locally(s *Snapshot, st *control.Status, events []control.Event) *Local {
	out := &Local{
		Now: s.Now, Events: slices.Clone(events[max(0, len(events)-maxEvents):]), Routers: s.routers(st),
		Checks: map[string][]checks.Status{}, More: map[string]int{},
	}
	for i := range out.Events {
		out.Events[i].Detail = checks.Cut(out.Events[i].Detail, maxDetailBytes)
		out.Events[i].Brief = checks.Cut(out.Events[i].Brief, maxDetailBytes)
	}
	out.Alarms = NodeAlarms(st.Alarms)
	out.addChecks(s)
	return out
}

// addChecks lists the health checks of each service, up to the size limits, and counts the rest.
// The checks that are not up come first, so that the limits do not hide them.
func (l *Local) addChecks(s *Snapshot) {
	listed := 0
	for _, up := range []bool{false, true} {
		for i := range s.Services {
			name := s.Services[i].Model.Name
			for _, id := range s.Services[i].Model.Members {
				c, ok := s.Runs[id]
				if !ok || (c.State == checks.Up) != up {
					continue
				}
				if listed == maxChecks || len(l.Checks[name]) == maxChecksPerService {
					l.More[name]++
					continue
				}
				listed++
				l.Checks[name] = append(l.Checks[name], checks.Status{
					ID: id, State: c.State, Since: c.Since, Why: checks.Cut(c.Why, maxDetailBytes), Last: checks.Result{Cause: c.Last.Cause},
				})
			}
		}
	}
}

// CountConnections counts the established connections of each service, from the counts of the host.
func (l *Local) CountConnections(s *Snapshot, counts conncount.Counts) {
	l.ConnectionsIncomplete = counts.Incomplete
	l.Connections = map[string]int{}
	for i := 0; i < len(s.Services) && len(l.Connections) < maxChecks; i++ {
		if n := conncount.Sum(counts.Established, s.Services[i].Model.Conf.VIPs); n > 0 {
			l.Connections[s.Services[i].Model.Name] = n
		}
	}
}

// NodeAlarms returns the alarms that only this node can detect, cut to the limits of an answer to a peer.
func NodeAlarms(all []control.Alarm) []control.Alarm {
	var own []control.Alarm
	for _, a := range all {
		if a.Node == "" && !control.Shared(a.Code) && len(own) < maxAlarms {
			a.Detail = checks.Cut(a.Detail, maxDetailBytes)
			a.Advice = "" // the peer has the catalogue too
			own = append(own, a)
		}
	}
	return own
}

// routers counts the node's routes by outcome at each neighbour and routing table.
func (s *Snapshot) routers(st *control.Status) []Router {
	var out []Router
	at := map[string]int{}
	for _, n := range st.Neighbours {
		r := Router{Name: n.Name, State: n.State, Since: n.Since, Note: n.Why}
		if n.BFD != nil {
			r.BFD = n.BFD.State
		}
		if len(n.Lacks) > 0 {
			r.Note = strings.TrimPrefix(r.Note+"; lacks "+strings.Join(n.Lacks, ", "), "; ")
		}
		if n.Why != "" && n.LastDown != nil {
			r.Cause = string(n.LastDown.Kind)
		}
		at[n.Address] = len(out)
		out = append(out, r)
	}
	for _, v := range s.VIPs {
		for _, route := range v.Routes {
			for _, p := range route.Places {
				i, known := at[p.Name]
				if !known {
					i = len(out)
					at[p.Name] = i
					out = append(out, Router{Name: p.Name})
				}
				out[i].count(p)
			}
		}
	}
	slices.SortStableFunc(out[len(st.Neighbours):], func(a, b Router) int { return cmp.Compare(a.Name, b.Name) })
	for i := range out {
		out[i].Note = checks.Cut(out[i].Note, maxDetailBytes)
	}
	return out
}

func (r *Router) count(p announce.Place) {
	switch {
	case p.State == announce.Refused:
		r.Refused++
		r.Note = p.Why
	case p.State == announce.Present && p.Why == "":
		r.Accepted++
	case p.State == announce.Present, p.State == announce.Sent:
		r.Sent++
	}
}
