package rollout

import (
	"os"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/async"
	"rhid/services"
)

func TestRestartedNodeThatCannotTakeOver(t *testing.T) {
	p := startPair(t)
	must(t, os.Remove(p.b.dir+"/ready"))
	for began := time.Now(); async.Sleep(t.Context(), 50*time.Millisecond); {
		if s, err := p.a.client.Status(t.Context()); err == nil && len(s.Obstacles) > 0 {
			break
		} else if time.Since(began) > time.Minute {
			t.Fatalf("a sees no obstacle: %v, %+v", err, s)
		}
	}
	file := p.fetch(p.a, 0)
	edit(t, file, "alice0", "alice1")
	var reports strings.Builder
	rollOut := func(r Rollout) error {
		p.equip(&r)
		r.Wait = 3 * time.Second
		r.Report = func(node, text string) { reports.WriteString(node + ": " + text + "\n") }
		defer r.Close()
		_, err := r.Prepare()
		must(t, err)
		began := time.Now()
		err = r.Run(t.Context())
		if outages := r.Outages(began); outages == nil || len(outages) > 0 {
			t.Errorf("want an account without outages, got %#v", outages)
		}
		return err
	}
	must(t, rollOut(Rollout{File: file}))
	if !strings.Contains(reports.String(), "b: reloaded, but not verified: b cannot take over atm: ") {
		t.Errorf("after a reload:\n%s", &reports)
	}

	edit(t, file, "alice1", "alice2")
	err := rollOut(Rollout{File: file, Restart: true, Skip: []string{"a"}})
	wantError(t, err, "not every node is verified")
	wantError(t, err, "/b/ready is not there")
	if !strings.Contains(readText(t, p.b.file()), "alice2") {
		t.Error("the change was rolled back")
	}

	must(t, p.b.client.Intend(t.Context(), control.Intent{Kind: "drain", Subject: "node:b"}))
	must(t, rollOut(Rollout{File: file, Restart: true, Skip: []string{"a"}}))
}

func TestBlockOutlastsARestartUntilTheNextTest(t *testing.T) {
	blocked := healthy()
	blocked.Obstacles = []control.Obstacle{{Service: "atm", Node: "a", Reason: services.Reason{Code: services.CodeBlocked}}}
	for name, c := range map[string]struct {
		before   *control.Status
		state    control.ReadinessState
		verified bool
	}{
		"untested":            {healthy(), control.StandbyUntested, true},
		"blocked before":      {blocked, control.StandbyUntested, false},
		"repaired and tested": {blocked, control.StandbyReady, true},
	} {
		now := healthy()
		now.Started = time.Now()
		now.Obstacles = []control.Obstacle{{Service: "atm", Node: "another"}}
		now.Services[0].Readiness = []control.Readiness{{Node: "a", State: c.state}}
		want := expectation{before: c.before, cluster: c.before}
		if got := want.shortfall(now); got.isEmpty() != c.verified {
			t.Errorf("%s: %q", name, got.sentences())
		}
	}
}

func TestFailureSaysWhoseViewItIs(t *testing.T) {
	p := startPair(t)
	r := Rollout{File: p.fetch(p.a, 0)}
	p.equip(&r)
	defer r.Close()
	_, err := r.Prepare()
	must(t, err)
	cutOff := healthy().Services[0]
	cutOff.Holders = nil
	cutOff.Reason = services.Reason{Code: services.CodeBetterNode, Evidence: "about another node"}
	err = r.failedStep(r.nodes[0], []string{findOutage(&cutOff)})
	wantError(t, err, "atm: this node hears of no node that announces it\nthat is the view of b; a sees no outage\nrun rhid doctor on b")
}
