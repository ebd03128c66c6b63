package clients

import (
	"testing"
	"time"

	"rhid/internal/observe/clientwatch"
)

func TestFellSilent(t *testing.T) {
	type sockets = clientwatch.Established
	for name, tt := range map[string]struct {
		before  sockets
		heard   map[int]int // by report
		reports int
		sampled bool
		want    bool
	}{
		"all go on":             {before: sockets{All: 6, Active: 6}, heard: map[int]int{1: 6}, reports: 30},
		"one has ended":         {before: sockets{All: 6, Active: 6}, heard: map[int]int{1: 5}, reports: 30},
		"two are silent":        {before: sockets{All: 6, Active: 6}, heard: map[int]int{1: 4}, reports: 7, want: true},
		"too early to tell":     {before: sockets{All: 6, Active: 6}, heard: map[int]int{1: 4}, reports: 6},
		"others still speak":    {before: sockets{All: 6, Active: 6}, heard: map[int]int{1: 3, 5: 1}, reports: 9},
		"they speak again":      {before: sockets{All: 6, Active: 6}, heard: map[int]int{1: 4, 20: 2}, reports: 40},
		"all are silent":        {before: sockets{All: 6, Active: 3}, reports: 6, want: true},
		"most were quiet":       {before: sockets{All: 7, Active: 3}, reports: 30},
		"too few to tell":       {before: sockets{All: 2, Active: 2}, reports: 30},
		"outside of the sample": {before: sockets{All: 6, Active: 6}, reports: 30, sampled: true},
	} {
		w := new(Watch)
		now := time.Unix(1e9, 0)
		port := clientwatch.Port{Number: 443}
		w.Set(clientwatch.Packets, service, now, lossTime)
		changed := false
		for i := range tt.reports {
			r := report(port, counts{Sampled: tt.sampled}, true)
			r.Heard = tt.heard[i]
			if i == 0 {
				r.Before = map[clientwatch.Port]sockets{port: tt.before}
			}
			now = now.Add(clientwatch.Interval)
			changed = w.Observe(address, r, now)
		}
		if w.FellSilent() != tt.want || changed != tt.want {
			t.Errorf("%s: fell silent %t, changed %t, want %t", name, w.FellSilent(), changed, tt.want)
		}
	}
}
