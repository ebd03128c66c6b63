package cli

import (
	"context"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/services"
)

func TestStatusNamesADampedNodeOnce(t *testing.T) {
	s := fourByFour(map[string]string{"a2": "held down"})
	for _, service := range []string{"atm", "pos"} {
		why := services.Reason{Code: services.CodeDamped, Evidence: "flapping, damped until 10:20:00 +0800"}
		s.HeldDown = append(s.HeldDown, control.Obstacle{Service: service, Node: "a2", Reason: why})
	}
	for section, want := range map[string]string{
		"":         "a2 is held down for atm, pos: flapping, damped until 10:20:00 +0800; rhid failback ends that\n",
		"standbys": "pos      a2       ready      held down: flapping, damped until 10:20:00 +0800\n",
	} {
		var out strings.Builder
		printStatus(page{Writer: &out}, *s, strings.Fields(section), time.Now())
		if strings.Count(out.String(), want) != 1 {
			t.Errorf("want %q once in:\n%s", want, &out)
		}
	}
}

func TestStandbysAreNeverAllReadyBesideCannotServe(t *testing.T) {
	for name, tt := range map[string]struct {
		node    string
		prepare func(atm *control.Service)
		want    string
	}{
		"it awaits another attempt": {"a2", func(atm *control.Service) { atm.Roles["a2"] = control.RoleHeldDown }, "11 of 12 ready; failed: a2"},
		"it tries again":            {"a1", func(*control.Service) {}, "11 of 12 ready; failed: a1"},
		"no successor announces":    {"a1", func(atm *control.Service) { atm.Roles["a1"] = control.RoleFailed }, "11 of 12 ready; failed: a1"},
		"the service is not probed": {"a2", func(atm *control.Service) { atm.StandbysProbed = false }, "9 of 10 ready; failed: a2"},
	} {
		s := fourByFour(nil)
		tt.prepare(&s.Services[0])
		s.Alarms = []control.Alarm{{Code: control.AlarmCannotServe, Service: "atm", Detail: "no route", AffectedNode: tt.node}}
		if got := countStandbys(s, isProbed); got.String() != "standbys: "+tt.want {
			t.Errorf("%s: got %q, want %q", name, &got, tt.want)
		}
	}
}

func TestExplainCallsOnlyADrainedNodeDrained(t *testing.T) {
	for code, want := range map[services.Code]string{
		services.CodeNodeAbsent: "stopped", services.CodeStopping: "stopping", services.CodeMaintenance: "under maintenance",
		services.CodeDrained: "drained",
	} {
		e := control.Explanation{Service: activeOn("b1", control.PathReached, "b1")}
		e.Service.Roles = map[string]control.Role{"a1": control.RoleDrained, "b1": control.RoleActive}
		e.Service.StandbysProbed = true
		e.Decision.Candidates = []services.Candidate{
			{Node: "b1", Place: 1, Reason: services.Reason{Code: services.CodeChosen}}, {Node: "a1", Reason: services.Reason{Code: code}},
		}
		for _, width := range []int{columns, 0} {
			var out strings.Builder
			printExplanation(page{Writer: &out, columns: width}, e, time.Now())
			isDrained := code == services.CodeDrained
			if !strings.Contains(out.String(), "its main node, a1, is "+want+".") || strings.Contains(out.String(), "drained") != isDrained {
				t.Errorf("want a1 to be %s:\n%s", want, &out)
			}
		}
	}
}

// pairWithHeldDown is a fakePair that always reports some nodes as held down.
type pairWithHeldDown struct {
	*fakePair

	heldDown []control.Obstacle
}

func (p pairWithHeldDown) Status(ctx context.Context) (control.Status, error) {
	s, err := p.fakePair.Status(ctx)
	s.HeldDown = p.heldDown
	return s, err
}

func TestCommandsSayWhyANodeIsSkipped(t *testing.T) {
	lostSocket := services.Reason{Code: services.CodeDegraded, Evidence: "its proxy has lost rhid's socket"}
	socket := serving(t, pairWithHeldDown{&fakePair{}, []control.Obstacle{
		{Service: "atm", Node: "b", Reason: lostSocket, Preferred: true},
		{Service: "atm", Node: "c", Reason: lostSocket},
		{Service: "atm", Node: "d", Reason: services.Reason{Code: services.CodeDamped}, Preferred: true},
	}})
	const warning = "warning: b does not get atm back yet: its proxy has lost rhid's socket\n"
	for _, tt := range []struct {
		line  string
		warns bool
	}{{"failback", true}, {"failback atm --wait 300ms", true}, {"failback pos", false}, {"drain node:b", false}, {"undrain node:b", true}} {
		var out, errs strings.Builder
		code := run(append(strings.Fields(tt.line), "--socket", socket), &out, &errs)
		if code != 0 || strings.Contains(errs.String(), warning) != tt.warns || strings.Count(errs.String(), "does not get") > 1 {
			t.Errorf("rhid %s: exit status %d, and %q", tt.line, code, &errs)
		}
	}
}
