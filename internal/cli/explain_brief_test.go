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
			Code: control.AlarmSteppedDown, What: "atm@a1", AffectedNode: "a1", Detail: "port 80 was unreachable", Advice: "Open it.",
		}},
		Checks: []checks.Status{{ID: "one", State: checks.Up, Why: "fine"}, {ID: "two", State: checks.Down, Why: "timed out"}},
	}
	e.Service.Roles = map[string]control.Role{}
	add := func(node string, place int, role control.Role, code services.Code, evidence string) {
		e.Service.Roles[node] = role
		reason := services.Reason{Code: code, Evidence: evidence}
		e.Decision.Candidates = append(e.Decision.Candidates, services.Candidate{Node: node, Place: place, Reason: reason})
	}
	add("b1", 2, control.RoleActive, services.CodeHealthy, "check one is up")
	add("b2", 3, control.RoleStandby, services.CodeBetterNode, "b1 is active")
	add("b3", 4, control.RoleStandby, services.CodeBetterNode, "b1 is active")
	add("a2", 1, control.RoleHeldDown, services.CodeFailback, "check one is up; ready after 1m; b1 is active")
	add("a1", 0, control.RoleFailed, services.CodeSteppedDown, "port 80 was unreachable; check one is up; b1 is active")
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
