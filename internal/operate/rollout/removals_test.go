package rollout

import (
	"os"
	"strings"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

// A rollout that restarts the nodes confirms its file for each start, and ends a removed service's override at its commit.
func TestRemovalWithARestart(t *testing.T) {
	p := startPair(t)
	path := p.fetch(p.a, 0)
	first := readText(t, path)
	withPOS := strings.Replace(first, "services: [atm]", "services: [atm, pos]", 1) +
		"  - {name: pos, order: [a, b], check: {type: file, path: \"${dir}/ready\", interval: 200ms, timeout: 150ms, rise: 1}}\n"
	write(t, path, withPOS)
	must(t, p.rollOut(Rollout{File: path}))
	must(t, p.a.client.Intend(t.Context(), control.Intent{Kind: "pin", Subject: "service:pos", Arg: "b"}))

	for _, h := range p.hosts() {
		stop := h.stopDaemon
		h.stopDaemon = func() {
			stop()
			cfg, err := config.LoadAlone(h.file(), h.name)
			if err != nil {
				t.Error(err)
			} else if confirmation, ok := cfg.ReadConfirmation(); !ok || confirmation.UndoableUntil.IsZero() {
				t.Errorf("%s is restarted with the confirmation %+v", h.name, confirmation)
			}
		}
	}
	write(t, path, first)
	r := Rollout{File: path, Restart: true}
	p.equip(&r)
	defer r.Close()
	_, err := r.Prepare()
	must(t, err)
	must(t, r.Run(t.Context()))
	p.wantEvent("pin cleared", "what it names has left the configuration")
	for _, h := range p.hosts() {
		if _, err := os.Stat(h.dir + "/state/confirmed.json"); err == nil {
			t.Errorf("%s has kept the confirmation", h.name)
		}
	}
}
