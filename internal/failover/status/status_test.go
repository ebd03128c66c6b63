package status

import (
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/services"
)

func epoch() time.Time { return time.Unix(1e9, 0) }

func expect[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestHeldRouteIsAnnounced(t *testing.T) {
	for verdict, want := range map[services.Verdict]bool{
		services.Undecided: false, services.Withdraw: false, services.Hold: true, services.Announce: true,
	} {
		expect(t, verdict.String(), Act{Verdict: verdict}.Announcing(), want)
	}
}

func TestCheckOfDatesABlindCheck(t *testing.T) {
	e := checks.Event{State: checks.Up, Degraded: true, Maintenance: true, Why: "slow", At: epoch()}
	want := Check{State: checks.Up, Degraded: true, Maintenance: true, Detail: "slow"}
	expect(t, "probing", CheckOf(e), want)
	e.Blind = true
	want.Blind = e.At
	expect(t, "blind", CheckOf(e), want)
}

func TestFaultIsConfirmedAfterItsGracePeriodAndTheStartUp(t *testing.T) {
	due := epoch().Add(timing.AlarmAfter)
	f := Fault{Since: epoch()}
	expect(t, "grace period", []bool{f.Confirmed(due.Add(-1)), f.Confirmed(due)}, []bool{false, true})
	f.QuietUntil = due.Add(time.Second)
	expect(t, "start-up", []bool{f.Confirmed(due), f.Confirmed(f.QuietUntil)}, []bool{false, true})
}

func TestRoutedCountsOnlyAnnouncedRoutes(t *testing.T) {
	var r Routed
	r.Add(false, 1, true)
	r.Add(true, 0, false)
	expect(t, "a withdrawn route and a pending one", r, Routed{})
	r.Add(true, 0, true)
	r.Add(true, 2, false)
	expect(t, "a sent route and an exported one", r, Routed{Nodes: 1, Sent: true})
}

func TestTooFew(t *testing.T) {
	alarm := func(code, detail string, drill bool) *control.Alarm {
		return &control.Alarm{
			Code: code, What: "atm", Service: "atm", Since: epoch(), Detail: detail + ": self: failed (down)", Drill: drill,
			InvolvedNodes: []string{"self"},
		}
	}
	outage := alarm(control.AlarmNoHolder, "no router has a route of any node", false)
	few := func(drill bool) *control.Alarm {
		return alarm(control.AlarmFewHolders, "1 of 2 nodes announce it", drill)
	}
	dnsOutage := func(drill bool) *control.Alarm { return alarm(control.AlarmNoHolder, "no node can serve it", drill) }
	drill := func(fault services.Code) func(*Service) {
		return func(s *Service) {
			s.InDrill = true
			s.Redundancy.Faults = []Fault{{Reason: services.Reason{Code: fault}}}
		}
	}
	active := func(s *Service) {
		s.Act.Verdict = services.Announce
		s.Exported.Places = 1
	}
	const long = timing.AlarmAfter
	for name, tt := range map[string]struct {
		others Routed
		after  time.Duration
		change func(*Service)
		want   *control.Alarm
	}{
		"brief outage":          {Routed{}, timing.OutageAfter - 1, nil, nil},
		"outage":                {Routed{}, timing.OutageAfter, nil, outage},
		"route in transit":      {Routed{Sent: true}, long - 1, nil, nil},
		"never acknowledged":    {Routed{Sent: true}, long, nil, outage},
		"brief shortage":        {Routed{Nodes: 1}, long - 1, nil, nil},
		"shortage":              {Routed{Nodes: 1}, long, nil, few(false)},
		"enough with this node": {Routed{Nodes: 1}, long, active, nil},
		"not tracked as short":  {Routed{}, long, func(s *Service) { s.Short = time.Time{} }, nil},
		"rejected node":         {Routed{}, long, func(s *Service) { s.State.Code = services.CodeRefused }, nil},
		"shortage by a drill":   {Routed{Nodes: 1}, long, drill(services.CodeDrill), few(true)},
		"real fault in a drill": {Routed{Nodes: 1}, long, drill(services.CodeCheckDown), few(false)},
		"outage by a drill":     {Routed{}, long, drill(services.CodeDrill), outage},
		"DNS only":              {Routed{}, long, func(s *Service) { s.Model.Conf.VIPs = nil }, dnsOutage(false)},
		"DNS only in a drill": {Routed{}, long, func(s *Service) {
			s.Model.Conf.VIPs = nil
			s.InDrill = true
		}, dnsOutage(true)},
	} {
		conf := &config.Service{VIPs: []netip.Prefix{netip.MustParsePrefix("10.255.0.10/32")}}
		s := &Service{Model: &model.Service{Name: "atm", Conf: conf}, Short: epoch()}
		s.Plan.Wanted = 2
		s.Plan.Candidates = []services.Candidate{{Node: "self", Fitness: services.Out, Reason: services.Reason{Code: "down"}}}
		if tt.change != nil {
			tt.change(s)
		}
		expect(t, name, TooFew(s, tt.others, epoch().Add(tt.after)), tt.want)
	}
}
