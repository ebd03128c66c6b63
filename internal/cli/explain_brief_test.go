package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/services"
)

func TestExplainStartsWithTheAnswer(t *testing.T) {
	e := control.Explanation{
		Service: activeOn("b1", control.PathReached, "b1"),
		Alarms: []control.Alarm{{
			Code: control.AlarmSteppedDown, What: "atm@a1", Detail: "port 80 was unreachable", Advice: "Open it.",
			AffectedNode: "a1",
		}},
		Checks: []checks.Status{{ID: "one", State: checks.Up, Why: "fine"}, {ID: "two", State: checks.Down, Why: "timed out"}},
	}
	e.Service.Roles = map[string]control.Role{}
	add := func(node string, place int, role control.Role, code services.Code, evidence string) {
		e.Service.Roles[node] = role
		reason := services.Reason{Code: code, Evidence: evidence + "; b1 is active", Brief: evidence}
		candidate := services.Candidate{Node: node, Place: place, Reason: reason, InLine: code == services.CodeBetterNode}
		e.Decision.Candidates = append(e.Decision.Candidates, candidate)
	}
	add("b1", 2, control.RoleActive, services.CodeHealthy, "check one is up")
	add("b2", 3, control.RoleStandby, services.CodeBetterNode, "b1 is active")
	add("b3", 4, control.RoleStandby, services.CodeBetterNode, "b1 is active")
	add("a2", 1, control.RoleHeldDown, services.CodeFailback, "ready after 1m")
	add("a1", 0, control.RoleFailed, services.CodeSteppedDown, "port 80 was unreachable")
	const want = `atm is up; b1 is active
Why there: it has failed at its main node, a1.
ALARM stepped-down atm@a1 [warning]: port 80 was unreachable
  Advice: Open it.
Evidence from a, b: the route leads to b1

Nodes, the best first:
  b1: active
  b2, b3: standby
  a2: held down; ready after 1m; rhid failback ends the hold-down
  a1: failed; see the alarm
Health check two is down on this node: timed out
`
	var out strings.Builder
	printExplanation(page{Writer: &out, columns: columns}, e, time.Now())
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	e.Service.State = control.StateDown
	e.Alarms[0].Code = control.AlarmNoHolder
	out.Reset()
	printExplanation(page{Writer: &out, columns: columns}, e, time.Now())
	if strings.Contains(out.String(), "Evidence") {
		t.Errorf("the evidence repeats the alarm of an outage:\n%s", &out)
	}
}

// electAmongFour runs the real election among an active node, a standby, a node in hold-down and one without a router.
func electAmongFour(now time.Time) services.Decision {
	in := services.Inputs{
		Self: "a", Budget: -1, Views: map[string]services.View{},
		Services: []services.Service{{Name: "atm", Order: []string{"a", "b", "c", "d"}, Announcers: 1}},
	}
	for _, node := range in.Services[0].Order {
		tracker := services.NewTracker(services.Rules{Failback: services.FailbackManual})
		tracker.Observe(services.HealthUp, services.Reason{Code: services.CodeHealthy, Evidence: "check one is up"}, now)
		tracker.DecideHoldDown(node == "c")
		if node == "d" {
			tracker.Routed(services.Reason{Code: services.CodeNoRouter, Evidence: "r1 is down; r2 is down"}, now)
		}
		state, _ := tracker.State(now)
		in.Nodes = append(in.Nodes, services.Node{Name: node})
		in.Views[node] = services.View{Alive: true, Services: map[string]services.State{"atm": state}}
	}
	return services.Decide(in).Decisions[0]
}

func TestRewordingKeepsTheFactsOfExplain(t *testing.T) {
	for name, reword := range map[string]func(string) string{
		"as written": func(text string) string { return text },
		"other words": strings.NewReplacer(
			"; ", ", and ", " is up", " passes", " is active", " serves", "waits for", "is up to", " is down", " is active").Replace,
		"more clauses": strings.NewReplacer(" ", "; ").Replace,
	} {
		var got []string
		for _, c := range electAmongFour(time.Now()).Candidates {
			c.Reason.Evidence = reword(c.Reason.Evidence)
			c.Reason.Brief = reword(c.Reason.Brief)
			got = append(got, describeReason(&c))
		}
		want := []string{
			"", "", reword("fail-back waits for an operator") + "; rhid failback ends the hold-down",
			reword("r1 is down; r2 is down") + "; eligible when a router session is re-established",
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestReasonOfAnOlderReleaseIsShownWhole(t *testing.T) {
	c := services.Candidate{Reason: services.Reason{Code: services.CodeDamped, Evidence: "check one is up; flapping"}}
	if got := describeReason(&c); got != c.Reason.Evidence+"; rhid failback ends the hold-down" {
		t.Errorf("got %q", got)
	}
}
