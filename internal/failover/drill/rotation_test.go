package drill

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/services"
)

func started(t *testing.T, p *Planner, subject string) spec {
	t.Helper()
	intent, _, err := p.Start(request(subject))
	if err != nil {
		t.Fatal(err)
	}
	s, _ := find([]cluster.Intent{intent})
	return s
}

// runAndStore plans a drill, and stores its report, in which the standby of one service fails unless that is "".
func runAndStore(t *testing.T, p *Planner, subject, failing string) string {
	t.Helper()
	s := started(t, p, subject)
	record := Record{Standby: s.Standby, Retry: s.Retry, Report: control.DrillReport{Subject: s.Subject, Outcome: control.DrillCompleted}}
	var moves []string
	for _, name := range slices.Sorted(maps.Keys(s.Successors)) {
		service := control.DrillService{Service: name, Standbys: s.Successors[name].Standbys, Return: seconds(61)}
		if name == failing {
			service.StandbyFault = "it gave up"
			record.Report.Verdict = control.DrillRTOMissed
		}
		record.Report.Services = append(record.Report.Services, service)
		moves = append(moves, name+" to "+service.Standbys[0])
	}
	p.History = Append(p.History, &record)
	return fmt.Sprint(moves, s.Untested, " open: ", len(OpenFailures(p.History, p.Node.Config())))
}

func TestRotationGoesOnAfterAFailureUntilItIsRetried(t *testing.T) {
	p := newPlanner(t, routed)
	got := []string{
		runAndStore(t, p, control.DrillNext, "pos"),
		runAndStore(t, p, control.DrillNext, ""),
		runAndStore(t, p, control.DrillRetry, "pos"),
		runAndStore(t, p, control.DrillRetry, ""),
		runAndStore(t, p, control.DrillNext, ""),
		runAndStore(t, p, "service:far", "far"),
		runAndStore(t, p, control.DrillNext, ""),
		runAndStore(t, p, control.DrillNext, ""),
	}
	want := []string{
		"[atm to a2 pos to a2] [] open: 1",
		"[far to b2] [] open: 1",
		"[atm to a2 pos to a2] [] open: 1",
		"[atm to a2 pos to a2] [] open: 0",
		"[atm to b1 pos to b1] [] open: 0",
		"[far to b2] [] open: 1",
		"[atm to a2 pos to a2] [] open: 1",
		"[far to b2] [] open: 0",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("drills (-want +got):\n%s", diff)
	}
	_, _, err := p.Start(request(control.DrillRetry))
	expectRefusal(t, "nothing has failed", err, "no failed drill")
}

func TestRotationKeepsItsPositionBehindOtherDrills(t *testing.T) {
	p := newPlanner(t, routed)
	runAndStore(t, p, control.DrillNext, "")
	for range 2 * maxRecords {
		runAndStore(t, p, "service:far", "")
	}
	if next := started(t, p, control.DrillNext); next.Subject != "node:b1" || len(p.History) != maxRecords {
		t.Errorf("%s is next, after %d reports", next.Subject, len(p.History))
	}
}

// changeStandby changes what a2 reports about every service, or that it runs.
func changeStandby(p *Planner, isAlive bool, state services.State) {
	p.Inputs.Views["a2"] = services.View{Alive: isAlive, Services: map[string]services.State{"atm": state, "pos": state}}
	for _, d := range services.Decide(p.Inputs).Decisions {
		p.Services[d.Service].Plan = d
	}
}

func TestRotationNamesTheStandbysThatItCannotTest(t *testing.T) {
	healthy := services.State{Fitness: services.Ready}
	for reason, change := range map[string]func(*Planner){
		"down":    func(p *Planner) { changeStandby(p, false, healthy) },
		"blocked": func(p *Planner) { changeStandby(p, true, services.State{Fitness: services.Ready, Blocked: true}) },
		"stepped-down": func(p *Planner) {
			changeStandby(p, true, services.State{Fitness: services.Stuck, Code: services.CodeSteppedDown})
		},
		"drained": func(p *Planner) {
			p.Inputs.Intents = []services.Intent{{Kind: services.Drain, Node: "a2", Clock: 1}}
			changeStandby(p, true, healthy)
		},
	} {
		p := newPlanner(t, routed)
		runAndStore(t, p, control.DrillNext, "atm")
		change(p)
		_, _, err := p.Start(request(control.DrillRetry))
		expectRefusal(t, reason, err, "it would not test a2 for atm ("+reason+")")
		got := []string{
			runAndStore(t, p, control.DrillNext, ""), runAndStore(t, p, control.DrillNext, ""), runAndStore(t, p, control.DrillNext, ""),
		}
		want := []string{
			"[far to b2] [] open: 1",
			"[atm to b1 pos to b1] [] open: 1",
			fmt.Sprintf("[far to b2] [a2 for atm (%s) a2 for pos (%[1]s)] open: 1", reason),
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", reason, diff)
		}
	}
}

func TestRotationTestsAStandbyInItsHoldDown(t *testing.T) {
	p := newPlanner(t, routed)
	changeStandby(p, true, services.State{Fitness: services.Trial, Code: services.CodeFailback})
	if got := runAndStore(t, p, control.DrillNext, ""); got != "[atm to a2 pos to a2] [] open: 0" {
		t.Error(got)
	}
}

func TestRotationRefusals(t *testing.T) {
	const alone = fourNodes + `
services:
  - {name: atm, vips: [10.255.0.10/32], order: [a1], via: [kernel], check: {type: tcp, address: "self:80"}}
`
	_, _, err := newPlanner(t, alone).Start(request(control.DrillNext))
	expectRefusal(t, "no standby", err, "no node can be drilled")
	_, _, err = newPlanner(t, routed, services.Intent{Kind: services.Freeze}).Start(request(control.DrillNext))
	expectRefusal(t, "freeze", err, "frozen")
}
