package report

import (
	"fmt"
	"strings"
	"time"

	"rhid/announce"
	"rhid/announce/bfd"
	"rhid/announce/bgp"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/services"
)

// Checked returns the event for a health check's state change.
func Checked(e checks.Event) control.Event {
	what := e.State.String()
	switch {
	case e.Maintenance:
		what = "maintenance"
	case e.Degraded:
		what = "degraded"
	}
	return control.Event{Time: e.At, Kind: "check", Subject: e.ID, What: what, Code: string(e.Result.Cause), Detail: e.Why}
}

// Decided returns the event for a verdict.
func Decided(d services.Decision, at time.Time) control.Event {
	return control.Event{
		Time: at, Kind: "service", Subject: d.Service, Service: d.Service, What: d.Verdict.String(), Rank: d.Rank,
		Code: string(d.Reason.Code), Detail: d.Reason.Evidence,
	}
}

// LinkChanged returns the event for a link going up or down.
func LinkChanged(name string, w control.Condition) control.Event {
	e := control.Event{Time: w.Since, Kind: "link", Subject: name, What: w.State.String(), Detail: w.Detail}
	if w.State == checks.Down {
		e.Code = string(services.CodeLinkDown)
	}
	return e
}

// LoadChanged returns the event for a node entering or leaving overload.
func LoadChanged(node string, w control.Condition) control.Event {
	e := control.Event{Time: w.Since, Kind: "node", Subject: node, What: "no longer overloaded", Detail: w.Detail}
	if w.State == checks.Down {
		e.What, e.Code = "overloaded", string(services.CodeOverloaded)
	}
	return e
}

// SessionChanged returns the event for a BGP session going up or down.
func SessionChanged(n bgp.NeighbourStatus, at time.Time) control.Event {
	e := control.Event{Time: at, Kind: "neighbour", Subject: n.Name, What: "up", Detail: "session established"}
	if n.State != Established {
		e.What, e.Detail = "down", neighbour(n).Why
	}
	return e
}

// NodeChanged returns the event for a node joining, leaving or losing its heartbeat.
func NodeChanged(n cluster.NodeView) control.Event {
	e := control.Event{Time: n.Since, Kind: "node", Subject: n.Name, What: string(n.Liveness)}
	switch n.Liveness {
	case cluster.Dead:
		e.Code, e.Detail = control.AlarmNodeDead, "stopped responding"
		if n.Silent > 0 {
			e.LastGood = n.Since.Add(-n.Silent)
		}
	case cluster.Left:
		e.Detail = "left gracefully"
	case cluster.Alive, cluster.Unknown:
	}
	return e
}

// BFDChanged returns the event for a BFD session going up or down.
func BFDChanged(s bfd.Status, at time.Time) control.Event {
	if s.State != bfd.Up {
		return control.Event{Time: at, Kind: "bfd", Subject: s.Name, What: "down", Detail: s.Why}
	}
	timing := fmt.Sprintf("interval %v, detection time %v", s.Interval, s.Detection)
	return control.Event{Time: at, Kind: "bfd", Subject: s.Name, What: "up", Detail: timing}
}

// AlarmChanged returns the event for an alarm being raised or cleared, or for its cause.
func AlarmChanged(a control.Alarm, kind, what string, at time.Time) control.Event {
	return control.Event{Time: at, Kind: kind, Subject: a.What, Service: a.Service, What: what, Code: a.Code, Detail: a.Detail, Drill: a.Drill}
}

// Places formats a route's state at each router or routing table.
func Places(places []announce.Place) string {
	out := make([]string, len(places))
	for i, p := range places {
		out[i] = p.Name + " " + p.State.String()
	}
	return strings.Join(out, "; ")
}
