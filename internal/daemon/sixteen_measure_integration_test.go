//go:build integration

package daemon

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// With sixteen daemons on loopback, this measures the propagation time of an override, the memory of each, and the takeover time.
func TestSixteenDaemons(t *testing.T) {
	srv := listen(t, "")
	var names, text []string
	for _, site := range []string{"a", "b"} {
		for i := range 8 {
			names = append(names, fmt.Sprintf("%s%d", site, i+1))
		}
	}
	for i := range 4 {
		order := slices.Concat(names[i:], names[:i])
		text = append(text,
			fmt.Sprintf(`- {name: s%d, vips: [10.255.0.%d/32], order: [%s], failback: {delay: 1s}, check: echo, servers: {addresses: [%q]}}`,
				i, i+10, strings.Join(order, ", "), srv.Addr()))
	}
	f := newFleet(t, strings.Join(text, "\n  "), names...)
	f.start(names...)
	f.holders("a1", "a2", "a3", "a4")
	f.stays(3*time.Second, "a1", "a2", "a3", "a4")

	var took []time.Duration
	for i := range 30 {
		took = append(took, f.spread(names[i%len(names)], i)...)
	}
	slices.Sort(took)
	t.Logf("an intent set on one of 16 daemons is in the status of each other after p50 %v, p99 %v, at most %v (%d)",
		took[len(took)/2].Round(100*time.Microsecond), took[len(took)*99/100].Round(100*time.Microsecond),
		took[len(took)-1].Round(100*time.Microsecond), len(took))

	largest := 0
	for _, n := range names {
		kib, _ := lab.Uses(f.nodes[n].cmd.Process.Pid)
		largest = max(largest, kib)
	}
	t.Logf("the largest daemon has %.1f MiB", float64(largest)/1024)

	began := time.Now()
	f.nodes["a1"].kill()
	f.holders("a2", "a2", "a3", "a4")
	t.Logf("the holder of one service dies: the next announces it after %v", time.Since(began).Round(time.Millisecond))
	if worst := took[len(took)-1]; worst > 5*time.Second {
		t.Errorf("a change needed %v", worst)
	}
}

// spread sets an override on one daemon, and returns how long each daemon took to show it.
func (f *fleet) spread(from string, round int) []time.Duration {
	f.t.Helper()
	why := fmt.Sprintf("round %d", round)
	began := time.Now()
	if err := f.nodes[from].client.Intend(f.t.Context(), control.Intent{Kind: "freeze", Subject: "cluster", Why: why}); err != nil {
		f.t.Fatal(err)
	}
	results := make(chan time.Duration)
	for _, n := range f.names {
		go func() {
			for time.Since(began) < limit {
				st, err := f.nodes[n].client.Status(f.t.Context())
				if err == nil && st.Cluster != nil && slices.ContainsFunc(st.Cluster.Intents, func(i control.Intent) bool { return i.Why == why }) {
					break
				}
				<-time.After(time.Millisecond)
			}
			results <- time.Since(began)
		}()
	}
	var took []time.Duration
	for range f.names {
		took = append(took, <-results)
	}
	if worst := slices.Max(took); worst >= limit {
		f.t.Fatalf("an intent set on %s is not everywhere after %v", from, worst)
	}
	return took
}
