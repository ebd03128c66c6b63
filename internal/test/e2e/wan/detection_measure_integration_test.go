//go:build integration

package wan

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// overloadPeriod is how long an overloaded daemon is stopped, and then how long it runs.
const overloadPeriod = 60 * time.Millisecond

// TestDetectionAgainstRelease compares how soon an overloaded standby detects each kind of failure of the
// active node, and how long the branch gets no answer. Without reflected routes, only gossip reveals the failure.
func TestDetectionAgainstRelease(t *testing.T) {
	runs, err := strconv.Atoi(cmp.Or(os.Getenv("RHID_RUNS"), "10"))
	if err != nil {
		t.Fatalf("RHID_RUNS: %v", err)
	}
	failures := map[string]func(*network){
		"killed":         func(n *network) { n.daemons["a1"].Kill() },
		"frozen":         func(n *network) { n.daemons["a1"].Stop() },
		"cannot receive": func(n *network) { n.dropPackets([]string{"a1"}, "input", "iifname eth9") },
	}
	var mu sync.Mutex
	samples := map[string][]time.Duration{}
	t.Run("runs", func(t *testing.T) { // returns when its parallel subtests have
		for name, fail := range failures {
			for run := range runs {
				variants := map[string]string{fmt.Sprint(name, "/release/", run): "a2", fmt.Sprint(name, "/current/", run): ""}
				runVariants(t, variants, func(t *testing.T, releasedNode string) {
					detection, outage := measureDetection(t, releasedNode, fail)
					row := name + ", " + map[string]string{"a2": "release", "": "current"}[releasedNode]
					mu.Lock()
					defer mu.Unlock()
					samples[row+", detection"] = append(samples[row+", detection"], detection)
					samples[row+", outage"] = append(samples[row+", outage"], outage)
				})
			}
		}
	})
	var rows []string
	for row, times := range samples {
		slices.Sort(times)
		rows = append(rows, fmt.Sprintf("%s: median %.2f s, worst %.2f s", row, times[len(times)/2].Seconds(), slices.Max(times).Seconds()))
	}
	slices.Sort(rows)
	t.Log("\n" + strings.Join(rows, "\n"))
}

func measureDetection(t *testing.T, releasedNode string, fail func(*network)) (detection, outage time.Duration) {
	t.Helper()
	n := startServing(t, &design{OnlyDaemon: bird, NoReflection: true, DefaultTimers: true, ReleasedNode: releasedNode})
	defer n.daemons["a1"].Kill() // a frozen one would hold up the end of the test
	standby := n.daemons["a2"]
	defer overload(t.Context(), standby)()
	n.observe(time.Second)
	detections := func() int { return strings.Count(standby.Output(), `msg="cluster node is gone" node=a1`) }
	before := detections()
	fail(n)
	detection, ok := lab.Poll(waitLimit(), func() bool { return detections() > before })
	if !ok {
		t.Fatal("the standby did not detect the failure")
	}
	n.observe(time.Second)
	n.awaitServedByOneOf(hosts())
	for _, p := range n.outages(vip4) {
		outage += p.to.Sub(p.from)
	}
	return detection, outage
}

// overload lets a daemon run for half of the time, until stop is called.
func overload(ctx context.Context, daemon *lab.Proc) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(overloadPeriod); ctx.Err() == nil; <-tick {
			daemon.Stop()
			<-tick
			daemon.Cont()
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
