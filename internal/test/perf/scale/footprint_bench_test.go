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

// startKeepalived runs the same number of VIPs with VRRP beside rhid, with its default advertisements and no checks.
func (c *testCluster) startKeepalived() {
	for i := range c.nodes {
		text := "global_defs {\n vrrp_version 3\n}\n"
		for service := range c.services {
			text += fmt.Sprintf("vrrp_instance s%d {\n interface eth1\n virtual_router_id %d\n priority %d\n"+
				" virtual_ipaddress {\n 10.201.0.%[2]d/32\n }\n}\n",
				service, service+1, 200-(i+c.nodes-service%c.nodes)%c.nodes)
		}
		node := c.Node(c.nodeName(i))
		node.WriteFile("/etc/keepalived.conf", text)
		node.Start("keepalived", "keepalived", "--vrrp", "--dont-fork", "--log-console", "--no-syslog", "--use-file", "/etc/keepalived.conf")
	}
}

func (c *testCluster) keepalivedUsage(t *testing.T) usage {
	t.Helper()
	var pids []int
	for i := range c.nodes {
		pids = append(pids, c.Node(c.nodeName(i)).Pids("keepalived")...)
	}
	if len(pids) < c.nodes {
		t.Fatal("keepalived does not run")
	}
	return readUsage(t, c.nodes, pids...)
}

// measureRest runs all programs side by side, because the machine's speed varies. It returns rates per second.
func measureRest(t *testing.T, release, current string) (rates [4]usage) {
	t.Helper()
	old, now := startTypical(t, release), startTypical(t, current)
	old.startKeepalived()
	read := func() [4]usage {
		return [4]usage{old.usage(t), now.usage(t), old.keepalivedUsage(t), readUsage(t, 1, now.Node("router").Pids("bird")...)}
	}
	now.warmUp()
	before := read()
	<-time.After(restWindow)
	rates = read()
	for i := range rates {
		rates[i].cpu = (rates[i].cpu - before[i].cpu) / restWindow.Seconds()
		rates[i].wakeUps = (rates[i].wakeUps - before[i].wakeUps) / restWindow.Seconds()
	}
	return rates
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

// TestFootprint is part of `make bench-peers`. docs/reference/figures.md describes the method.
func TestFootprint(t *testing.T) {
	release := lab.BuildRelease(t, lab.LatestRelease)
	current := lab.BuildRhid(t, false)
	var b strings.Builder
	b.WriteString("| a node of four | latest release | rhid | ratio | keepalived | BIRD |\n|---|---|---|---|---|---|\n")
	row := func(measure, format string, of func(usage) float64, programs ...usage) {
		cells := []string{"–", "–", "–", "–"}
		for i, u := range programs {
			cells[i] = fmt.Sprintf(format, of(u))
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %.2f × | %s | %s |\n", measure, cells[0], cells[1], of(programs[1])/of(programs[0]), cells[2], cells[3])
	}
	resident := func(u usage) float64 { return u.residentMiB }
	t.Run("rest", func(t *testing.T) {
		rates := measureRest(t, release, current)
		row("20 services at rest: CPU, of one core", "%.2f %%", func(u usage) float64 { return 100 * u.cpu }, rates[:]...)
		row("wake-ups a second", "%.0f", func(u usage) float64 { return u.wakeUps }, rates[:]...)
		row("memory", "%.0f MiB", resident, rates[:]...)
	})
	t.Run("large", func(t *testing.T) {
		var old, now usage
		t.Run("release", func(t *testing.T) { old = measureLargeStart(t, release) })
		t.Run("current", func(t *testing.T) { now = measureLargeStart(t, current) })
		row("4,000 services: memory at rest", "%.0f MiB", resident, old, now)
		row("memory at its peak", "%.0f MiB", func(u usage) float64 { return u.peakMiB }, old, now)
		row("CPU time from a cold start until quiet", "%.1f s", func(u usage) float64 { return u.cpu }, old, now)
	})
	figures.Report(t, "footprint", b.String())
}
