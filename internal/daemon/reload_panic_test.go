package daemon

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/failover"
)

// faults makes one stage of the next reload panic.
type faults struct{ stage atomic.Value }

func (f *faults) due(stage string) bool { return f.stage.CompareAndSwap(stage, "") }

type faultySystem struct {
	system
	*faults
}

func (s faultySystem) probeChangedChecks(ctx context.Context, from, next *model.Model) map[string]checks.Member {
	if s.due("reading") {
		panic("a bug")
	}
	if s.due("forecast") {
		next.Services = append(next.Services, nil)
	}
	return nil
}

type faultyRunner struct {
	Checks
	*faults
}

func (r faultyRunner) Update(specs []checks.Spec) error {
	err := r.Checks.Update(specs)
	if r.due("backends") {
		panic("a bug")
	}
	return err
}

// startFaulty runs the rig's daemon in this process, so that a panic that escapes ends the test.
func (r *rig) startFaulty() *faults {
	r.t.Helper()
	d, err := New(r.t.Context(), Options{File: r.file(), Node: "lb", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		r.t.Fatal(err)
	}
	f := new(faults)
	apply := d.reloader.applyModel
	d.reloader.system = faultySystem{d.system, f}
	d.reloader.runner = faultyRunner{d.runner, f}
	d.reloader.applyModel = func(m *model.Model, handOver ...failover.Regression) error {
		switch {
		case f.due("engine, at its beginning"):
			m.Links = append(m.Links, nil)
		case f.due("engine, between two services"):
			broken := *m.Services[0]
			broken.Name = "broken"
			broken.Conf = nil
			m.Services = slices.Insert(m.Services, 0, &broken)
		case f.due("engine, at its end"):
			handOver = []failover.Regression{{}}
		}
		return apply(m, handOver...)
	}
	ended := make(chan error)
	go func() { ended <- d.Run(r.t.Context()) }()
	r.t.Cleanup(func() {
		if err := <-ended; err != nil {
			r.t.Log("the daemon ended with:", err)
		}
	})
	return f
}

func TestPanicInReloadKeepsConfigurationAndRoutes(t *testing.T) {
	r := newRig(t)
	server := listen(t, "").Addr().String()
	const vipKept, vipRemoved, vipAdded = "10.255.0.1/32", "10.255.0.2/32", "10.255.0.3/32"
	r.write(svc("kept", vipKept, server), svc("removed", vipRemoved, listen(t, "").Addr().String()))
	faults := r.startFaulty()
	r.routes(vipKept, vipRemoved)
	r.write(svc("added", vipAdded, server), svc("kept", vipKept, server))
	stages := []string{"reading", "forecast", "backends", "engine, at its beginning", "engine, between two services", "engine, at its end"}
	for _, stage := range stages {
		faults.stage.Store(stage)
		if err := reloadVia(t.Context(), r.client); err == nil || !strings.Contains(err.Error(), "internal error") {
			t.Fatalf("a panic in %s: the reload returned %v", stage, err)
		}
		r.exportable(vipKept, vipRemoved)
		r.eventually("the services are announced after a panic in "+stage, func() error {
			var announced []string
			for _, s := range r.status().Services {
				announced = append(announced, s.Name+" "+s.Verdict.String())
			}
			return same(announced, []string{"kept announce", "removed announce"})
		})
		r.routes(vipKept, vipRemoved)
		events, err := r.client.Events(t.Context(), 0, 0)
		withdrawn := func(e control.Event) bool { return e.Kind == "route" && e.What == "withdrawn" && e.Service != "added" }
		if err != nil || slices.ContainsFunc(events, withdrawn) {
			t.Fatalf("a panic in %s withdrew a route: %+v, %v", stage, events, err)
		}
	}
	if err := reloadVia(t.Context(), r.client); err != nil {
		t.Fatal(err)
	}
	r.routes(vipKept, vipAdded)
}
