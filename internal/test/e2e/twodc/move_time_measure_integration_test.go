//go:build integration

package twodc

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// TestMoveTimeAgainstRelease measures planned moves with the shipped configuration, in this tree
// and in the oldest release. Verifying a move with path probes may cost at most a second.
func TestMoveTimeAgainstRelease(t *testing.T) {
	var released, current map[string]spread
	play(t, scenario{"Release", func(d *dc) {
		released = d.measureMoves(func(n *lab.Node) string { return n.InstallRelease(lab.OldestRelease) })
	}}, scenario{"Current", func(d *dc) {
		current = d.measureMoves(func(*lab.Node) string { return "/usr/bin/rhid" })
	}})
	for _, move := range plannedMoves() {
		before := released[move.command]
		after := current[move.command]
		if len(before) == 0 || len(after) == 0 {
			t.Fatalf("%s was not measured in both versions", move.command)
		}
		figures := fmt.Sprintf("%s: %v; in %s %v", move.command, after, lab.OldestRelease, before)
		if t.Log(figures); after.median() > before.median()+time.Second {
			t.Errorf("%s takes over a second longer than in the release", move.command)
		}
	}
}

// plannedMove is a command that moves atm to a host.
type plannedMove struct{ command, to string }

func plannedMoves() []plannedMove {
	return []plannedMove{
		{"drain node:a1", "a2"}, {"undrain node:a1", "a1"},
		{"drain site:a", "b1"}, {"undrain site:a", "a1"},
		{"switch atm --to b2", "b2"}, {"switch atm --auto", "a1"},
	}
}

// measureMoves times each move from the command until only the new host announces.
func (d *dc) measureMoves(binary func(*lab.Node) string) map[string]spread {
	const ospfRest = 6 * time.Second // longer than MinLSInterval
	binaries := map[string]string{}
	for _, h := range dcHosts() {
		binaries[h.name] = binary(d.Node(h.name))
		d.Node(h.name).WriteFile(dcConfig, withoutPorts(d.config(settings{})))
	}
	for name, path := range binaries {
		d.proc[name] = d.Node(name).Start("rhid", path, "run", "--config", dcConfig)
	}
	d.waitActive("atm", "a1")
	d.calm(2 * ospfRest) // and longer than the hold-down
	times := map[string]spread{}
	for range min(runs(d.t), 3) { // a round takes nearly a minute
		for _, move := range plannedMoves() {
			began := time.Now()
			d.Node("b2").Must(append([]string{binaries["b2"]}, strings.Fields(move.command)...)...)
			d.waitWire("atm", move.to)
			d.waitActive("atm", move.to)
			times[move.command] = append(times[move.command], time.Since(began))
			d.calm(ospfRest)
		}
	}
	return times
}
