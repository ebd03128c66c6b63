//go:build integration

package twodc

import (
	"os"
	"strconv"
	"testing"
	"time"
)

// TestFailoverTimes measures cold starts and every kind of failure: the client outage, the router's detection
// time, and the time until it uses the standby.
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

// runs returns the number of repetitions, RHID_RUNS.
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
