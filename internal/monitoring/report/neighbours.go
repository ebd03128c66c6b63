package report

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rhid/announce/bfd"
	"rhid/announce/bgp"
	"rhid/announce/kernel/readback"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
)

func (s *Snapshot) neighbours() []control.Neighbour {
	out := []control.Neighbour{}
	for _, n := range s.Neighbours {
		c := neighbour(n)
		if i := slices.IndexFunc(s.BFD, func(b bfd.Status) bool { return b.Address.String() == n.Address }); i >= 0 {
			c.BFD = bfdSession(&s.BFD[i])
		}
		out = append(out, c)
	}
	if s.Neighbours == nil { // no BGP speaker
		return out
	}
	for _, r := range s.Model.Unusable {
		out = append(out, control.Neighbour{Why: r.Why, NeighbourStatus: bgp.NeighbourStatus{
			Name: r.Name, ASN: r.ASN, State: "idle", Since: s.Loaded, Failing: s.Loaded, Families: []string{}, MaxReceived: r.MaxPrefixes,
		}})
	}
	return out
}

func neighbour(n bgp.NeighbourStatus) control.Neighbour {
	c := control.Neighbour{NeighbourStatus: n, Established: n.State == Established}
	if n.LastDown != nil && !n.Failing.IsZero() {
		c.Why = n.LastDown.Text
	}
	return c
}

func bfdSession(s *bfd.Status) *control.BFD {
	milliseconds := func(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
	return &control.BFD{
		State: s.State.String(), Since: s.Since, Hops: s.Hops.String(),
		IntervalMS: milliseconds(s.Interval), DetectionMS: milliseconds(s.Detection),
		Diag: s.Diag.String(), RemoteDiag: s.RemoteDiag.String(), Flaps: s.Flaps, Refused: s.Refused, Why: s.Why,
	}
}

func (s *Snapshot) neighbourAlarms() []control.Alarm {
	var out []control.Alarm
	add := func(code, name string, since time.Time, why string) {
		if s.Now.Sub(since) >= AlarmAfter {
			out = append(out, control.Alarm{Code: code, What: name, Since: since, Detail: why, AlarmFields: control.AlarmFields{Router: name}})
		}
	}
	for _, c := range s.neighbours() {
		switch {
		case s.isStillConnecting(&c):
		case !c.Failing.IsZero():
			add(control.AlarmNeighbourDown, c.Name, c.Failing, cmp.Or(c.Why, "no session yet"))
		case c.Established && s.Now.Sub(c.Since) >= AlarmAfter && c.BFD != nil && c.BFD.State != bfd.Up.String():
			// Without BFD, failure detection is slower than configured.
			add(control.AlarmBFDDown, c.Name, c.BFD.Since, c.BFD.Why)
		case c.Established && c.HoldSeconds == 0 && c.BFD == nil:
			add(control.AlarmNoHoldTimer, c.Name, c.Since,
				"it has asked for a hold time of 0, so it would keep the routes of a dead host for ever; set its timers, or use BFD")
		}
		out = append(out, floodAlarm(s.Model, c.NeighbourStatus)...)
	}
	return append(out, s.routingDaemonAlarms()...)
}

const (
	// firstSessionLimit is how long after the daemon's start a router may take to accept a session. It ends before the first alarms
	// are journalled, so that an alarm continues across a restart.
	firstSessionLimit = timing.Ready - time.Second
	// firstStableLimit also allows for the time in which a session that was reset once becomes stable.
	firstStableLimit = timing.Ready + 5*time.Second
)

// isStillConnecting reports whether the daemon has just started, and its first session with a router is still on its way. A router
// often resets that session once, for example while it loads its own configuration.
func (s *Snapshot) isStillConnecting(n *control.Neighbour) bool {
	wasNeverStable := !n.Failing.IsZero() && n.Failing.Sub(s.Started) < AlarmAfter
	limit := firstSessionLimit
	if n.Established {
		limit = firstStableLimit
	}
	return wasNeverStable && s.Now.Sub(s.Started) < limit
}

// routingDaemonAlarms returns an alarm for each local routing daemon that cannot export the routes.
func (s *Snapshot) routingDaemonAlarms() (out []control.Alarm) {
	for _, a := range s.Alone {
		var cause alarm.Cause
		why := "it has lost its last OSPF neighbour: no other router has this host's routes"
		switch a.Reason {
		case readback.NotRunning:
			why = a.Name + " is not running"
		case readback.StubArea:
			why = a.Name + readback.InStubArea
			needs := func(v *model.Service) bool {
				return v.Conf.HasVia(model.ViaKernel) && slices.ContainsFunc(v.Conf.VIPs, a.Affects)
			}
			if !slices.ContainsFunc(s.Model.Services, needs) { // a family without VIPs may be in any area
				continue
			}
		case readback.NeverAdjacent:
			why = "it" + readback.WithoutAdjacency + ": no other router would have this host's routes"
			cause = alarm.CauseNoAdjacency
		case readback.Unlinked:
			why = "it" + readback.WithoutLink
			cause = alarm.CauseNoAdjacency
		case readback.NoNeighbour:
			cause = alarm.CauseNoAdjacency
		}
		if s.Now.Sub(a.Since) >= AlarmAfter {
			out = append(out, control.Alarm{
				Code: control.AlarmNeighbourDown, What: a.Name, Since: a.Since, Detail: why,
				AlarmFields: control.AlarmFields{Router: a.Name, Cause: cause},
			})
		}
	}
	return out
}

// floodAlarm returns an alarm if a neighbour sends so many other prefixes that its export filter seems to be missing.
func floodAlarm(m *model.Model, n bgp.NeighbourStatus) []control.Alarm {
	i := slices.IndexFunc(m.Routers, func(r *model.Router) bool { return r.Place == n.Address })
	others := n.Received - n.ReceivedVIPs
	if i < 0 || n.State != Established || others <= m.Routers[i].Conf.WarnPrefixes {
		return nil
	}
	return []control.Alarm{{
		Code: control.AlarmNeighbourFlood, What: n.Name, Since: n.Since, Detail: fmt.Sprintf(
			"it has sent about %d prefixes that are not VIPs; it should send VIPs only", others),
		AlarmFields: control.AlarmFields{Router: n.Name},
	}}
}
