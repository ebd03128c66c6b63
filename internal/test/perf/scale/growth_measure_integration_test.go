//go:build integration

package scale

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/test/lab"
)

const logFile = "/run/rhid.log"

// defaultSpec has the default cluster timers, and two checks in all.
func defaultSpec(nodes, services int) clusterSpec {
	return clusterSpec{nodes: nodes, services: services, ownChecks: 1, checkTimers: "interval: 100ms, timeout: 90ms"}
}

// TestGrowthByServiceCount measures a cold start, an idle node, and the drain of a node with a quarter of the services.
func TestGrowthByServiceCount(t *testing.T) {
	release := lab.BuildRelease(t, lab.OldestRelease)
	current := lab.BuildRhid(t, false)
	for _, router := range []string{"plain", "reflecting"} {
		for _, services := range []int{100, 4000} {
			spec := defaultSpec(nodeCount, services)
			spec.reflect = router == "reflecting"
			t.Run(fmt.Sprintf("%s/%d/release", router, services), func(t *testing.T) { measureGrowth(t, prepareCluster(t, release, spec)) })
			t.Run(fmt.Sprintf("%s/%d/current", router, services), func(t *testing.T) { measureGrowth(t, prepareCluster(t, current, spec)) })
		}
	}
}

func measureGrowth(t *testing.T, c *testCluster) {
	t.Helper()
	routes := c.watchRoutes(t)
	began := time.Now()
	c.startWithLogFiles()
	routes.await(t, c.nextHopsWithout(""))
	t.Logf("cold start to all routes: %.2f s, with %.2f s of CPU time on all nodes", time.Since(began).Seconds(), c.cpuTime(t).Seconds())

	c.warmUp()
	t.Logf("CPU time of all nodes until idle: %.2f s", c.cpuTime(t).Seconds())
	logIdle(t, c.usedCores(t, idleWindow), c.usedCores(t, idleWindow))
	residentKiB := 0
	for _, daemon := range c.daemons {
		kib, _ := lab.Uses(daemon.Pid())
		residentKiB += kib
	}
	t.Logf("resident memory of a node: %d MiB", residentKiB/c.nodes/1024)

	routes.await(t, c.nextHopsWithout(""))
	began = time.Now()
	used := c.cpuTime(t)
	c.Node("h1").Start("drain", "/usr/bin/rhid", "drain", "node:h1")
	routes.await(t, c.nextHopsWithout("h1"))
	t.Logf("drain of %d services, until all routes have moved: %.2f s, with %.2f s of CPU time on all nodes",
		c.services/c.nodes, time.Since(began).Seconds(), (c.cpuTime(t) - used).Seconds())
	t.Logf("nodes wrongly declared dead: %d", len(c.declaredDead(t)))
}

// startWithLogFiles keeps the whole logs, where lab.Proc keeps only their ends.
func (c *testCluster) startWithLogFiles() {
	for i := range c.nodes {
		line := fmt.Sprintf("exec /usr/bin/rhid run --config %s --node %s >%s 2>&1", configFile, c.nodeName(i), logFile)
		c.daemons[i] = c.Node(c.nodeName(i)).Start("rhid", "sh", "-c", line)
	}
}

// declaredDead returns the nodes that have been declared dead by at least one peer.
func (c *testCluster) declaredDead(t *testing.T) map[string]bool {
	t.Helper()
	dead := map[string]bool{}
	for i := range c.nodes {
		log, err := c.Node(c.nodeName(i)).ReadFile(logFile)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(log) {
			if strings.Contains(line, "kind=node") && strings.Contains(line, "what=dead") {
				_, rest, _ := strings.Cut(line, "subject=")
				name, _, _ := strings.Cut(rest, " ")
				dead[name] = true
			}
		}
	}
	return dead
}

// nextHopsWithout returns the next hop of each VIP while the named node, if any, is out of service.
func (c *testCluster) nextHopsWithout(node string) map[string]string {
	nextHops := map[string]string{}
	for i := range c.services {
		nextHops[vip(i)] = c.nodeAddress(i)
		if c.nodeName(i) == node {
			nextHops[vip(i)] = c.nodeAddress(i + 1)
		}
	}
	return nextHops
}

// routeWatch follows the router's FIB. Polling thousands of routes would distort the times.
type routeWatch struct {
	updates  chan netlink.RouteUpdate
	nextHops map[string]string
}

func (c *testCluster) watchRoutes(t *testing.T) *routeWatch {
	t.Helper()
	w := &routeWatch{updates: make(chan netlink.RouteUpdate, 16*c.services), nextHops: map[string]string{}}
	subscribed := make(chan error, 1)
	c.Node("router").Go(func() {
		options := netlink.RouteSubscribeOptions{ReceiveBufferSize: 32 << 20, ReceiveBufferForceSize: true}
		subscribed <- netlink.RouteSubscribeWithOptions(w.updates, t.Context().Done(), options)
	})
	if err := <-subscribed; err != nil {
		t.Fatalf("subscribing to the router's routes: %v", err)
	}
	return w
}

// await returns when every VIP has its wanted next hop.
func (w *routeWatch) await(t *testing.T, want map[string]string) {
	t.Helper()
	wrong := map[string]bool{}
	compare := func(address string) {
		delete(wrong, address)
		if nextHop, ok := want[address]; ok && nextHop != w.nextHops[address] {
			wrong[address] = true
		}
	}
	for address := range want {
		compare(address)
	}
	for timeout := time.After(deadline); len(wrong) > 0 || len(w.updates) > 0; {
		select {
		case update, open := <-w.updates:
			if !open {
				t.Fatal("the subscription to the router's routes has ended")
			}
			address := update.Dst.IP.String()
			w.nextHops[address] = update.Gw.String()
			if update.Type == unix.RTM_DELROUTE {
				delete(w.nextHops, address)
			}
			compare(address)
		case <-timeout:
			t.Fatalf("%d of %d routes are missing or wrong after %v", len(wrong), len(want), deadline)
		}
	}
}
