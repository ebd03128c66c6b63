package batch

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestDumpsAreBoundedAndFresh(t *testing.T) {
	type dump struct {
		at      time.Time
		table   int
		queries []int
	}
	const ms, seconds = time.Millisecond, 3
	for _, tt := range []struct {
		name             string
		checks, tables   int
		timeout, maxWait time.Duration
		dumpsPerSecond   int64
	}{
		{"few checks", 5, 1, 800 * ms, 0, 5},
		{"200 checks", 200, 1, 800 * ms, 100 * ms, 20},
		{"1000 checks", 1000, 1, 800 * ms, 100 * ms, 20},
		{"two tables", 200, 2, 800 * ms, 100 * ms, 40},
		{"short timeout", 200, 1, 400 * ms, 50 * ms, 40},
		{"no time to wait", 200, 1, 50 * ms, 0, 200},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var group Group[int, int, dump]
				var dumps atomic.Int64
				var running sync.WaitGroup
				for check := range tt.checks {
					running.Go(func() {
						time.Sleep(time.Second * time.Duration(check) / time.Duration(tt.checks)) //nolint:forbidigo // virtual time
						var last time.Time
						for range seconds {
							began := time.Now()
							table := check % tt.tables
							got := group.Do(table, tt.timeout, check, func(queries []int) dump {
								dumps.Add(1)
								return dump{time.Now(), table, queries}
							})
							if got.table != table || !slices.Contains(got.queries, check) {
								t.Errorf("check %d got %+v", check, got)
							}
							if age, wait := time.Since(got.at), time.Since(began); age != 0 || wait > tt.maxWait {
								t.Errorf("check %d waited %s for a dump aged %s", check, wait, age)
							}
							if !last.IsZero() && got.at.Sub(last) != time.Second {
								t.Errorf("check %d has a period of %s", check, got.at.Sub(last))
							}
							last = got.at
							time.Sleep(time.Second - time.Since(began)) //nolint:forbidigo // virtual time
						}
					})
				}
				running.Wait()
				if got, want := dumps.Load(), seconds*tt.dumpsPerSecond; got != want {
					t.Errorf("%d dumps, want %d", got, want)
				}
			})
		})
	}
}
