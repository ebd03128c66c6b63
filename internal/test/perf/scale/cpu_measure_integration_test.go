//go:build integration

package scale

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

const (
	idleWindow = 30 * time.Second // a multiple of every periodic job, with several garbage collections
	// quietCores is the load of a node below which its start is over.
	quietCores = 0.2
	// failureGap keeps failovers from sharing work, and is out of step with the periodic jobs.
	failureGap = 1700 * time.Millisecond
	aftermath  = 6 * time.Second // for the timers of the last failover
)

// TestCPUByServiceCount measures the idle load, and the CPU time that one failing service costs all nodes together.
func TestCPUByServiceCount(t *testing.T) {
	t.Setenv("RHID_LABS", "2") // for the two versions
	release := lab.BuildRelease(t, lab.LatestRelease)
	current := lab.BuildRhid(t, false)
	for _, services := range []int{100, 1000, 4000} {
		t.Run(fmt.Sprintf("%d/failures", services), func(t *testing.T) {
			old := startCluster(t, release, services, "")
			old.awaitRest(t)
			now := startCluster(t, current, services, "")
			now.awaitRest(t)
			measureFailures(t, [2]*testCluster{old, now})
		})
		t.Run(fmt.Sprintf("%d/no-probes", services), func(t *testing.T) {
			c := startCluster(t, current, services, "path_probes: false")
			c.awaitRest(t)
			logIdle(t, c.usedCores(t, idleWindow), c.usedCores(t, idleWindow))
		})
	}
}

// measureFailures runs the release and this version side by side, because the machine's speed varies.
func measureFailures(t *testing.T, clusters [2]*testCluster) {
	t.Helper()
	coresDuring := func(work func()) (cores [2]float64) {
		began := time.Now()
		used := [2]time.Duration{clusters[0].cpuTime(t), clusters[1].cpuTime(t)}
		work()
		for i, c := range clusters {
			cores[i] = (c.cpuTime(t) - used[i]).Seconds() / time.Since(began).Seconds()
		}
		return cores
	}
	idle := func() { <-time.After(idleWindow) }
	before := coresDuring(idle)
	began := time.Now()
	busy := coresDuring(func() {
		for turn := range 2 * failable {
			clusters[turn%2].fail(turn / 2)
			<-time.After(time.Until(began.Add(time.Duration(turn+1) * failureGap / 2)))
		}
		<-time.After(aftermath)
	})
	elapsed := time.Since(began)
	after := coresDuring(idle)
	for i, version := range []string{"release", "current"} {
		clusters[i].awaitRoutes(failable)
		cost := func(idle float64) float64 { return 1000 * (busy[i] - idle) * elapsed.Seconds() / failable }
		t.Logf("%s: CPU time of one failure: %.0f ms (%.0f and %.0f by either idle window)",
			version, cost((before[i]+after[i])/2), cost(before[i]), cost(after[i]))
		logIdle(t, before[i], after[i])
	}
}

// warmUp outlasts the start-up timers, and the copying of the journals' first records.
func (c *testCluster) warmUp() {
	<-time.After(15*time.Second + time.Duration(c.services)*3*time.Millisecond)
}

// awaitRest also outlasts a start that a late BGP session has prolonged.
func (c *testCluster) awaitRest(t *testing.T) {
	t.Helper()
	c.warmUp()
	for began := time.Now(); c.usedCores(t, aftermath) > quietCores*nodeCount; {
		if time.Since(began) > deadline {
			t.Fatal("the nodes do not come to rest")
		}
	}
}

func logIdle(t *testing.T, first, second float64) {
	t.Helper()
	const percentPerNode = 100.0 / nodeCount
	t.Logf("idle load of a node: %.2f %% of a core (%.2f and %.2f)",
		(first+second)/2*percentPerNode, first*percentPerNode, second*percentPerNode)
}

// usedCores returns how many cores the daemons use together.
func (c *testCluster) usedCores(t *testing.T, window time.Duration) float64 {
	t.Helper()
	began := time.Now()
	used := c.cpuTime(t)
	<-time.After(window)
	return (c.cpuTime(t) - used).Seconds() / time.Since(began).Seconds()
}

// cpuTime sums the scheduler's run time over all threads, which is finer than the ticks of /proc/PID/stat.
func (c *testCluster) cpuTime(t *testing.T) (sum time.Duration) {
	t.Helper()
	for _, daemon := range c.daemons {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", daemon.Pid()))
		if err != nil || len(threads) == 0 {
			t.Fatalf("no scheduler statistics for a daemon (%v):\n%s", err, daemon.Output())
		}
		for _, file := range threads {
			var ran time.Duration
			text, err := os.ReadFile(file)
			if err == nil {
				_, err = fmt.Sscan(string(text), &ran)
			}
			if err != nil {
				t.Fatalf("reading %s: %v", file, err)
			}
			sum += ran
		}
	}
	return sum
}
