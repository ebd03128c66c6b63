package drill

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// newPlanner plans on a1, in the steady state that follows the overrides.
func newPlanner(t *testing.T, text string, overrides ...services.Intent) *Planner {
	t.Helper()
	r := newRig(t, text, "a1")
	in := services.AllHealthy(r.node.Model.Nodes, r.node.Model.Deciding(nil))
	in.Self = "a1"
	in.Intents = overrides
	r.node.Overrides = overrides
	p := &Planner{Node: *r.node, Ready: true, Inputs: services.SteadyState(in), Services: map[string]*Subject{}, Cover: r.dns.Cover()}
	for _, d := range services.Decide(p.Inputs).Decisions {
		p.Services[d.Service] = &Subject{Conf: r.services[d.Service].Model.Conf, Plan: d, Reachable: true, Steered: r.dns.Requires(d.Service)}
	}
	return p
}

func request(subject string) control.DrillRequest {
	return control.DrillRequest{Subject: subject, Who: "alice", Why: "exercise", For: checks.Millis(drillLength), RTO: checks.Millis(drillRTO)}
}

// expectRefusal expects no error if want is empty.
func expectRefusal(t *testing.T, name string, err error, want string) {
	t.Helper()
	if (err != nil) != (want != "") || (err != nil && (!errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), want))) {
		t.Errorf("%s: got %v, want %q", name, err, want)
	}
}

func TestStartNamesTheVictims(t *testing.T) {
	type victims = map[string][]string
	for _, tt := range []struct {
		config, subject string
		want            victims
	}{
		{routed, "service:atm", victims{"a1": {"atm"}}},
		{routed, "service:far@b1", victims{"b1": {"far"}}},
		{routed, "group:loose", victims{"a1": {"atm"}, "b1": {"far"}}},
		{routed, "group:pay", victims{"a1": {"atm", "pos"}, "a2": {"atm", "pos"}}},
		{routed, "node:a1", victims{"a1": nil}},
		{routed, "site:a", victims{"a1": nil, "a2": nil}},
		{steered, "service:web-a", victims{"a1": {"web-a"}}},
	} {
		got, id, err := newPlanner(t, tt.config).Start(request(tt.subject))
		s := spec{ID: "20010909-014639.500-a1", Subject: tt.subject, RTO: drillRTO, Victims: tt.want}
		planned, _ := find([]cluster.Intent{got})
		s.Successors = planned.Successors // TestStartNamesTheSuccessors checks them.
		if diff := cmp.Diff(s.intent("alice", "exercise", timing.DrillLead+drillLength), got); diff != "" || id != s.ID || err != nil {
			t.Errorf("%s: %q, %v (-want +got):\n%s", tt.subject, id, err, diff)
		}
	}
}

func TestStartNamesTheSuccessors(t *testing.T) {
	to := func(node string) successors { return successors{Standbys: []string{node}} }
	for subject, want := range map[string]map[string]successors{
		"service:far": {"far": to("b2")},
		"node:a1":     {"atm": to("a2"), "pos": to("a2")},
		"site:a":      {"atm": to("b1"), "pos": to("b1")},
	} {
		if diff := cmp.Diff(want, started(t, newPlanner(t, routed), subject).Successors); diff != "" {
			t.Errorf("%s (-want +got):\n%s", subject, diff)
		}
	}
}

func TestStartValidatesTheRequest(t *testing.T) {
	const day = 24 * time.Hour
	p := newPlanner(t, routed)
	for name, tt := range map[string]struct {
		length, rto  time.Duration
		why, refused string
	}{
		"the minimum":   {time.Second, time.Millisecond, "x", ""},
		"the maximum":   {day, day, strings.Repeat("x", 1024), ""},
		"too short":     {time.Second - 1, time.Second, "x", "--for"},
		"too long":      {day + 1, time.Second, "x", "--for"},
		"no RTO":        {time.Second, 0, "x", "--rto"},
		"a long RTO":    {time.Second, day + 1, "x", "--rto"},
		"no reason":     {time.Second, time.Second, " ", "--why"},
		"a long reason": {time.Second, time.Second, strings.Repeat("x", 1025), "--why"},
	} {
		_, _, err := p.Start(control.DrillRequest{Subject: "node:a1", Why: tt.why, For: checks.Millis(tt.length), RTO: checks.Millis(tt.rto)})
		expectRefusal(t, name, err, tt.refused)
	}
}

func TestStartNeedsACalmCluster(t *testing.T) {
	deadWith := func(overrides ...services.Intent) func(*Planner) {
		return func(p *Planner) {
			p.Node.Peer("b2").Liveness = cluster.Dead
			p.Node.Overrides = overrides
		}
	}
	for name, tt := range map[string]struct {
		change  func(*Planner)
		refused string
	}{
		"starting":              {func(p *Planner) { p.Ready = false }, "a1 is not synchronised"},
		"settling":              {func(p *Planner) { p.Node.Cluster.Certainty = cluster.Settling }, "a1 is not synchronised"},
		"rejected":              {func(p *Planner) { p.Node.Cluster.Rejection.Reason = "wrong key" }, "a1 is not synchronised"},
		"another drill":         {func(p *Planner) { p.Running = "site:b" }, "the drill of site:b is in progress"},
		"frozen":                {func(p *Planner) { p.Node.Overrides = []services.Intent{{Kind: services.Freeze}} }, "frozen"},
		"a dead node":           {deadWith(), "node b2 is down"},
		"dead and drained":      {deadWith(services.Intent{Kind: services.Drain, Node: "b2"}), ""},
		"dead, site drained":    {deadWith(services.Intent{Kind: services.Drain, Site: "b"}), ""},
		"dead, other drained":   {deadWith(services.Intent{Kind: services.Drain, Site: "a"}), "node b2 is down"},
		"dead, service drained": {deadWith(services.Intent{Kind: services.Drain, Service: "far", Node: "b2"}), "node b2 is down"},
		"a service is down":     {func(p *Planner) { p.Services["far"].Plan.Everywhere = true }, "far is down or unreachable"},
		"it is unreachable":     {func(p *Planner) { p.Services["far"].Reachable = false }, "far is down or unreachable"},
		"it is not wanted": {func(p *Planner) {
			p.Services["far"].Reachable = false
			p.Services["far"].Plan.Wanted = 0
		}, ""},
	} {
		p := newPlanner(t, routed)
		tt.change(p)
		_, _, err := p.Start(request("service:atm"))
		expectRefusal(t, name, err, tt.refused)
	}
}

func TestStartNeedsATakeover(t *testing.T) {
	drain := func(service, node string) []services.Intent {
		return []services.Intent{{Kind: services.Drain, Service: service, Node: node, Clock: 1}}
	}
	for name, tt := range map[string]struct {
		config, subject string
		overrides       []services.Intent
		refused         string
	}{
		"the cluster":             {routed, "cluster", nil, "is none of service:NAME"},
		"an unknown node":         {routed, "node:z", nil, `there is no node "z"`},
		"an idle node":            {routed, "node:b2", nil, "node:b2 announces nothing"},
		"a standby":               {routed, "service:atm@a2", nil, "announces nothing"},
		"the last of a site":      {routed, "service:atm@b1", nil, "announces nothing"},
		"a drained service":       {routed, "service:far", drain("far", ""), "announces nothing"},
		"all nodes of a service":  {routed, "site:b", nil, "no node would take far over; see"},
		"a drained standby":       {routed, "service:far", drain("", "b2"), "no node would take far over; see"},
		"a standby of a DNS site": {steered, "service:app@b2", nil, "announces nothing"},
		"the last of a DNS site":  {steered, "service:app@b2", drain("app", "b1"), ""},
	} {
		_, _, err := newPlanner(t, tt.config, tt.overrides...).Start(request(tt.subject))
		expectRefusal(t, name, err, tt.refused)
	}
}

func TestStartKeepsTheQuorum(t *testing.T) {
	p := newPlanner(t, routed)
	p.Inputs.Quorum = true
	p.Inputs = services.Simulate(p.Inputs, services.Failure{Kind: "node", Name: "b2"})
	_, _, err := p.Start(request("site:a"))
	expectRefusal(t, "one of four nodes is left", err, "the others have no quorum without site:a")
}

func TestStartCancelsNoShift(t *testing.T) {
	for service, want := range map[string]string{"atm": "the traffic of atm is being shifted", "far": ""} {
		p := newPlanner(t, routed)
		p.Services[service].Plan.Shift = new(services.TrafficShift)
		_, _, err := p.Start(request("node:a1"))
		expectRefusal(t, service, err, want)
	}
}

func TestStartRefusesAnIntentTooLargeForGossip(t *testing.T) {
	var text strings.Builder
	var names []string
	for i := range 120 {
		names = append(names, fmt.Sprintf("s%059d", i))
		fmt.Fprintf(&text, "  - {name: %s, vips: [10.255.0.%d/32], via: [kernel], check: {type: tcp, address: \"self:80\"}}\n", names[i], i+1)
	}
	p := newPlanner(t, fourNodes+"groups: [{name: all, services: ["+strings.Join(names, ", ")+"]}]\nservices:\n"+text.String())
	_, _, err := p.Start(request("group:all"))
	expectRefusal(t, "120 long names", err, "group:all has too many services")
}

func TestStopEndsOnlyTheRunningDrill(t *testing.T) {
	running := drillOf("atm", "a1")
	p := newPlanner(t, routed)
	end := (&spec{ID: "d1", Subject: "service:atm"}).endIntent("bob", "stopped by bob on a1")
	for name, tt := range map[string]struct {
		stored      cluster.Intent
		id, refused string
	}{
		"any drill":    {running, "", ""},
		"by its ID":    {running, "d1", ""},
		"another ID":   {running, "d0", `the running drill is d1, not "d0"`},
		"no drill":     {cluster.Intent{}, "", "no drill is running"},
		"it has ended": {end, "", "no drill is running"},
	} {
		p.Node.Cluster.Intents = []cluster.Intent{tt.stored}
		got, id, err := p.Stop(tt.id, "bob")
		if expectRefusal(t, name, err, tt.refused); err == nil && (id != "d1" || !cmp.Equal(end, got)) {
			t.Errorf("%s: %q, %+v", name, id, got)
		}
	}
}
