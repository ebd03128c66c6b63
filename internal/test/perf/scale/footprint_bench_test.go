//go:build integration && bench

package scale

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/perf/figures"
)

const (
	typicalServices = 20
	manyServices    = 4000
	restWindow      = 20 * time.Second
)

// usage is the average over some processes.
type usage struct {
	cpu, wakeUps         float64 // seconds; voluntary context switches
	residentMiB, peakMiB float64
	anonymousMiB         float64 // the part of residentMiB that is not mapped from files
}

// ratesSince returns u with its CPU time and wake-ups for each of the seconds since an earlier reading.
func (u usage) ratesSince(before usage, seconds float64) usage {
	u.cpu = (u.cpu - before.cpu) / seconds
	u.wakeUps = (u.wakeUps - before.wakeUps) / seconds
	return u
}

func readUsage(t *testing.T, nodes int, pids ...int) (u usage) {
	t.Helper()
	number := func(file, label string) float64 {
		text, err := os.ReadFile(file)
		match := regexp.MustCompile(`(?m)^` + label + `\s*(\d+)`).FindSubmatch(text)
		if match == nil {
			t.Fatalf("%s has no %q: %v", file, label, err)
		}
		n, _ := strconv.ParseFloat(string(match[1]), 64)
		return n / float64(nodes)
	}
	for _, pid := range pids {
		dir := fmt.Sprint("/proc/", pid)
		u.residentMiB += number(dir+"/status", "VmRSS:") / 1024
		u.anonymousMiB += number(dir+"/status", "RssAnon:") / 1024
		u.peakMiB += number(dir+"/status", "VmHWM:") / 1024
		threads, _ := filepath.Glob(dir + "/task/*")
		for _, thread := range threads {
			u.cpu += number(thread+"/schedstat", "") / 1e9
			u.wakeUps += number(thread+"/status", "voluntary_ctxt_switches:")
		}
	}
	return u
}

func (c *testCluster) usage(t *testing.T) usage {
	t.Helper()
	var pids []int
	for _, daemon := range c.daemons {
		pids = append(pids, daemon.Pid())
	}
	return readUsage(t, c.nodes, pids...)
}

func startTypical(t *testing.T, binary string) *testCluster {
	t.Helper()
	c := prepareCluster(t, binary, clusterSpec{nodes: nodeCount, services: typicalServices, ownChecks: typicalServices, tcpChecks: true})
	for i := range c.nodes {
		for port := range c.services {
			c.Node(c.nodeName(i)).Serve(fmt.Sprint(":", checkPort+port))
		}
		c.startDaemon(i, "/usr/bin/rhid")
	}
	c.awaitRoutes(0)
	return c
}

// measureLargeStart returns the CPU time until the cluster is quiet, and the memory some time after that.
func measureLargeStart(t *testing.T, binary string) usage {
	t.Helper()
	c := prepareCluster(t, binary, defaultSpec(nodeCount, manyServices))
	routes := c.watchRoutes(t)
	c.startWithLogFiles()
	routes.await(t, c.nextHopsWithout(""))
	const window, windows = time.Second, 8 // longer than the pauses between the steps of a start
	history := []float64{c.usage(t).cpu}
	for quiet := 0; quiet < windows; quiet++ {
		<-time.After(window)
		history = append(history, c.usage(t).cpu)
		if last := len(history) - 1; history[last]-history[last-1] > quietCores*window.Seconds() {
			quiet = -1
		}
		if len(history) > int(deadline/window) {
			t.Fatalf("the nodes do not come to rest; their CPU times: %.1f", history)
		}
	}
	<-time.After(restWindow)
	u := c.usage(t)
	u.cpu = history[len(history)-1-windows]
	t.Logf("%+v; CPU times %.2f; declared dead: %v", u, history, c.declaredDead(t))
	return u
}

// TestFootprint measures a cluster with 4,000 services. TestDeployment measures the usual size.
func TestFootprint(t *testing.T) {
	var old, now usage
	t.Run("release", func(t *testing.T) { old = measureLargeStart(t, lab.BuildRelease(t, lab.LatestRelease)) })
	t.Run("current", func(t *testing.T) { now = measureLargeStart(t, lab.BuildRhid(t, false)) })
	var b strings.Builder
	b.WriteString("| a node of four, with 4,000 services | latest release | rhid | ratio |\n|---|---|---|---|\n")
	row := func(measure, format string, release, current float64) {
		fmt.Fprintf(&b, "| %s | %s | %s | %.2f × |\n", measure, fmt.Sprintf(format, release), fmt.Sprintf(format, current), current/release)
	}
	row("memory at rest", "%.0f MiB", old.residentMiB, now.residentMiB)
	row("memory at its peak", "%.0f MiB", old.peakMiB, now.peakMiB)
	row("CPU time from a cold start until quiet", "%.1f s", old.cpu, now.cpu)
	figures.Report(t, "footprint", b.String())
}
