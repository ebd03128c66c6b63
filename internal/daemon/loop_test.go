package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"
)

// runInProcess starts a daemon and returns it, for tests that reach into its loop.
func runInProcess(t *testing.T, file, node string) *Daemon {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	d, err := New(ctx, Options{File: file, Node: node, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	go func() { done <- d.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return d
}

func TestSlowCommandIsNotAStall(t *testing.T) {
	r := newRig(t)
	r.write(svc("a", vipA, listen(t, "").Addr().String()))
	d := runInProcess(t, r.file(), "lb")
	r.routes(vipA)
	err := d.inLoop(t.Context(), func(l *loop) error {
		<-time.After(stallAfter + tick)
		l.step()
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range d.journal.after(t.Context(), 0) {
		if e.What == "stood still" {
			t.Errorf("a busy loop was taken for a suspended process: %+v", e)
		}
	}
}

func TestFailedReloadKeepsTheNodes(t *testing.T) {
	const service = `- {name: atm, vips: [%s], order: [a1, a2], check: echo, servers: {addresses: ["%s"]}}`
	f := newFleet(t, fmt.Sprintf(service, vipA, listen(t, "").Addr()), "a1", "a2", "b1")
	d := runInProcess(t, f.config("a1"), "a1")
	err := d.inLoop(t.Context(), func(l *loop) error {
		next := *l.m
		cfg := *l.m.Config
		cfg.Nodes = cfg.Nodes[:2]
		next.Config = &cfg
		next.Specs = slices.Concat(next.Specs, next.Specs) // the checks are refused after the nodes are set
		return l.applyModel(&next)
	})
	if err == nil || !strings.Contains(err.Error(), "changing the checks") {
		t.Fatalf("the reload did not fail at the checks: %v", err)
	}
	if nodes := d.cluster.View().Nodes; len(nodes) != 3 {
		t.Errorf("gossip has %d nodes, want the running configuration's 3", len(nodes))
	}
}
