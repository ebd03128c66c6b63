package report

import (
	"fmt"
	"time"

	"rhid/announce/bfd"
	"rhid/announce/bgp"
	"rhid/internal/api/control"
)

// SessionChanged returns the event for a BGP session going up or down.
func SessionChanged(n bgp.NeighbourStatus, at time.Time) control.Event {
	e := control.Event{Time: at, Kind: "neighbour", Subject: n.Name, What: "up", Detail: "session established"}
	if n.State != Established {
		e.What = "down"
		e.Detail = neighbour(n).Why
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
	return control.Event{
		Time: at, Kind: kind, Subject: a.What, Service: a.Service, What: what, Code: a.Code, Detail: a.Detail, Drill: a.Drill,
		Alarm: &a.AlarmFields,
	}
}
