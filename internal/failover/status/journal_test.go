package status

import (
	"testing"
	"time"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/services"
)

func TestCheckedNamesTheMostSpecificState(t *testing.T) {
	for what, e := range map[string]checks.Event{
		"down":        {State: checks.Down},
		"degraded":    {State: checks.Up, Degraded: true},
		"maintenance": {State: checks.Up, Degraded: true, Maintenance: true},
	} {
		e.ID = "tcp"
		e.At = epoch()
		e.Why = "too slow"
		e.Result.Cause = "timeout"
		expect(t, what, Checked(e), control.Event{Time: e.At, Kind: "check", Subject: "tcp", What: what, Code: "timeout", Detail: "too slow"})
	}
}

func TestDecidedHasTheVerdictAndItsReason(t *testing.T) {
	d := services.Decision{Service: "atm", Verdict: services.Announce, Rank: 1, Reason: services.Reason{Code: "code", Evidence: "why"}}
	expect(t, "event", Decided(d, epoch()), control.Event{
		Time: epoch(), Kind: "service", Subject: "atm", Service: "atm", What: "announce", Rank: 1, Code: "code", Detail: "why", Brief: "why",
	})
}

func TestOnlyAFailedConditionHasACode(t *testing.T) {
	event := func(kind, subject, what string, code services.Code) control.Event {
		return control.Event{Time: epoch(), Kind: kind, Subject: subject, What: what, Code: string(code), Detail: "why"}
	}
	up := control.Condition{State: checks.Up, Since: epoch(), Detail: "why"}
	down := control.Condition{State: checks.Down, Since: epoch(), Detail: "why"}
	expect(t, "link up", LinkChanged("uplink", up), event("link", "uplink", "up", ""))
	expect(t, "link down", LinkChanged("uplink", down), event("link", "uplink", "down", services.CodeLinkDown))
	expect(t, "normal load", LoadChanged("self", up), event("node", "self", "no longer overloaded", ""))
	expect(t, "overload", LoadChanged("self", down), event("node", "self", "overloaded", services.CodeOverloaded))
}

func TestNodeChanged(t *testing.T) {
	const dead, silent = control.AlarmNodeDead, "stopped responding"
	for name, tt := range map[string]struct {
		liveness cluster.Liveness
		silent   time.Duration
		want     control.Event
	}{
		"joined":           {cluster.Alive, time.Second, control.Event{What: "alive"}},
		"left":             {cluster.Left, time.Second, control.Event{What: "left", Detail: "left gracefully"}},
		"never heard from": {cluster.Dead, 0, control.Event{What: "dead", Code: dead, Detail: silent}},
		"fell silent": {
			cluster.Dead, time.Second, control.Event{What: "dead", Code: dead, Detail: silent, LastGood: epoch().Add(-time.Second)},
		},
	} {
		tt.want.Time = epoch()
		tt.want.Kind = "node"
		tt.want.Subject = "peer"
		peer := cluster.NodeView{Name: "peer", Liveness: tt.liveness, Since: epoch(), Silent: tt.silent}
		expect(t, name, NodeChanged(peer), tt.want)
	}
}

func TestPlacesListsEachState(t *testing.T) {
	places := []announce.Place{{Name: "r1", State: announce.Present}, {Name: "r2", State: announce.Gone}}
	expect(t, "text", Places(places), "r1 present; r2 gone")
}
