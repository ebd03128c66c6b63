package journal

import (
	"fmt"
	"runtime"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// busyJournal writes rounds of 100 seconds. In each, every service has an outage, a failover and a fail-back, and the
// standby restarts. It returns the directory.
func busyJournal(b *testing.B, services, rounds int) string {
	var records []Record
	for round := range rounds {
		add := func(at int, node, kind, what, code string, lastGood int) {
			for i := range services {
				name := fmt.Sprint("s", i)
				r := Record{ID: uint64(len(records) + 1), Event: control.Event{
					Time: second(100*round + at), Node: node, Kind: kind, Subject: name, Service: name, What: what, Code: code,
				}}
				if lastGood > 0 {
					r.LastGood = second(100*round + lastGood)
				}
				records = append(records, r)
			}
		}
		records = append(records, Record{Event: control.Event{Time: second(100 * round), Node: "b", Kind: "daemon", What: control.Started}})
		add(1, "a", "route", "announced", "", 0)
		add(2, "b", "service", "served", "state", 0)
		add(20, "a", "service", "withdraw", "check-down", 18)
		add(20, "a", "route", "withdrawn", "", 0)
		add(21, "b", "route", "announced", "", 0)
		add(50, "a", "service", "announce", "chosen", 0)
		add(50, "a", "route", "announced", "", 0)
		add(51, "b", "service", "hold", "handover", 0)
		add(53, "b", "service", "withdraw", "better-node", 0)
		add(53, "b", "route", "withdrawn", "", 0)
	}
	f := files{dir: b.TempDir(), keep: Keep{Age: time.Hour, Bytes: 1 << 30}}
	defer f.close()
	_, err := f.open()
	for ; err == nil && len(records) > 0; records = records[min(batch, len(records)):] {
		err = f.append(records[:min(batch, len(records))], nil)
	}
	if err != nil {
		b.Fatal(err)
	}
	return f.dir
}

// reportCost returns the CPU time of one report, which other programs disturb less than the elapsed time.
func reportCost(b *testing.B, dir string, rounds int) time.Duration {
	used := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			b.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	runtime.GC()
	before := used()
	reader, err := NewReader(dir, Query{History: true, From: second(0), To: second(100 * rounds)})
	if err != nil {
		b.Fatal(err)
	}
	defer reader.Close()
	all, err := reader.Availability(time.Time{})
	if err != nil || len(all[0].Outages) != rounds || len(all[0].Moves) != rounds {
		b.Fatalf("the report lacks outages or moves: %v", err)
	}
	return used() - before
}

// BenchmarkAvailabilityGrowth reports how many times as much a journal of 100,000 records costs as one of 10,000.
// It should be at most 12.
func BenchmarkAvailabilityGrowth(b *testing.B) {
	type size struct{ services, rounds int }
	for name, sizes := range map[string][2]size{"longer": {{2, 500}, {2, 5000}}, "more services": {{200, 5}, {2000, 5}}} {
		b.Run(name, func(b *testing.B) {
			var dirs [2]string
			for i, s := range sizes {
				dirs[i] = busyJournal(b, s.services, s.rounds)
			}
			var costs [2]time.Duration
			for b.Loop() {
				for i, s := range sizes {
					costs[i] += reportCost(b, dirs[i], s.rounds)
				}
			}
			b.ReportMetric(float64(costs[1])/float64(costs[0]), "ratio")
		})
	}
}
