//go:build integration

package twodc

import (
	"os"
	"strconv"
	"testing"
	"time"
)

// TestFailoverTimes measures every kind of death: how long clients are without the
// service, how soon the router notices, and how soon the next is led to; and cold
// starts.
func TestFailoverTimes(t *testing.T) {
	play(t, scenario{"Death", func(d *dc) {
		d.die(runs(d.t), deaths()...)
		d.sendBack(true)
	}}, scenario{"ColdStart", func(d *dc) { d.coldStarts(runs(d.t)) }})
}

// TestLongPartition cuts gossip for longer than memberlist remembers the dead,
// which is 30 s.
func TestLongPartition(t *testing.T) {
	play(t, scenario{"Partition", func(d *dc) {
		for _, last := range []time.Duration{40 * time.Second, 90 * time.Second} {
			d.partitions(cut{"between the data centres, longer than memberlist remembers", last, "gossip-a", cutBoth})
			d.clear()
		}
	}})
}

// runs is how often a figure is measured: RHID_RUNS times.
func runs(t *testing.T) int {
	t.Helper()
	text := os.Getenv("RHID_RUNS")
	if text == "" {
		text = "1"
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("RHID_RUNS=%q is no number of runs", text)
	}
	return n
}
