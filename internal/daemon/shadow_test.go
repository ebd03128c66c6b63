package daemon

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"rhid/internal/api/control"
	"rhid/services"
)

// A single node has other state files than a cluster, and an unnumbered router would be looked for with packets.
func TestSingleShadowKeepsItsDrainToItself(t *testing.T) {
	r := newRig(t)
	stateDir := filepath.Join(r.dir, "state")
	if err := os.Mkdir(stateDir, 0o700); err != nil {
		t.Fatal(err)
	}
	put(t, r.file(), fmt.Sprintf(`
control: {socket: %s/s}
cluster: {state_dir: %s}
bgp: {asn: 65010}
nodes: [{name: lb, address: 127.101.0.2, routers: [{name: tor, interface: absent0, asn: 65000}]}]
services: [{name: web, vips: [10.255.0.10/32], check: {type: interface, device: lo, interval: 100ms, timeout: 90ms}}]
`, r.dir, stateDir))
	stop := make(chan struct{}, 2)
	ended := make(chan error, 1)
	go func() {
		ended <- Run(t.Context(), Options{File: r.file(), Node: "lb", Log: slog.New(slog.DiscardHandler), Stop: stop, Shadow: true})
	}()
	wantEvent := func(what string) {
		r.eventually(what, func() error {
			if len(ended) > 0 {
				t.Fatal(<-ended)
			}
			events, err := r.client.Events(t.Context(), 0, 0)
			if !slices.ContainsFunc(events, func(e control.Event) bool { return e.What == what && e.Shadow }) {
				return fmt.Errorf("events %+v: %w", events, err)
			}
			return nil
		})
	}
	wantEvent("would be announced")
	if status := r.status(); status.Services[0].Verdict != services.Announce || status.Shadow == nil {
		t.Errorf("status: %+v", status)
	}
	if err := r.client.Intend(t.Context(), control.Intent{Kind: "drain", Subject: "node:lb"}); err != nil {
		t.Fatal(err)
	}
	wantEvent("would be withdrawn")
	stop <- struct{}{}
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	for pattern, want := range map[string]int{"*": 1, "shadow/drains.json": 1, "shadow/journal": 1} {
		if found, err := filepath.Glob(filepath.Join(stateDir, pattern)); len(found) != want {
			t.Errorf("%s in the state directory: %v, %v", pattern, found, err)
		}
	}
}
