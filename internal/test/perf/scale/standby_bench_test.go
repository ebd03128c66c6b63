//go:build integration && bench

package scale

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"rhid/internal/failover/timing"
	"rhid/internal/sys/probemark"
	"rhid/internal/test/lab"
)

// TestCostOfStandbyProbes compares two clusters that run at the same time, and differ only in cluster.standby_probes.
func TestCostOfStandbyProbes(t *testing.T) {
	t.Setenv("RHID_LABS", "2")
	binary := lab.BuildRhid(t, false)
	t.Run("idle", func(t *testing.T) {
		without := clusterSpec{nodes: nodeCount, services: typicalServices, ownChecks: typicalServices, tcpChecks: true}
		with := without
		without.options = []string{"standby_probes: false"}
		clusters := comparedClusters{startWithPort(t, binary, without), startWithPort(t, binary, with)}
		clusters[1].awaitReadyStandbys()
		clusters[0].warmUp()
		percent := clusters.percentOfCore(t, func() { <-time.After(4 * timing.StandbyInterval) })
		ratio := percent[1] / percent[0]
		t.Logf("an idle node with 20 services: %.2f %% of a core, without standby probes %.2f %%, ratio %.2f",
			percent[1]/nodeCount, percent[0]/nodeCount, ratio)
		if ratio > 1.1 {
			t.Error("standby probes add more than 10 %")
		}
	})
	t.Run("4000 services", func(t *testing.T) {
		const limit = 480 // probes a second, to one node
		c := startWithPort(t, binary, largeSpec(4000, "standby_probes: true"))
		c.awaitReadyStandbys()
		node := c.Node("h0")
		node.Must("nft", fmt.Sprintf(`table inet count { chain in { type filter hook prerouting priority 0;
			tcp sport %d counter limit rate over %d/second burst 100 packets counter; }; }`, probemark.StandbyPort, limit))
		window := 2 * timing.StandbyInterval
		<-time.After(window)
		counters := regexp.MustCompile(`counter packets (\d+)`).FindAllStringSubmatch(node.Must("nft", "list table inet count"), -1)
		all, excess := counters[0][1], counters[1][1]
		t.Logf("a node gets %s standby probes in %v, %s of them above %d a second", all, window, excess, limit)
		if all == "0" || excess != "0" {
			t.Error("want probes, at a bounded rate")
		}
	})
}

// startWithPort starts a cluster whose services all list one port.
func startWithPort(t *testing.T, binary string, spec clusterSpec) *testCluster {
	t.Helper()
	spec.serviceKeys = fmt.Sprintf("ports: [%d], ", checkPort)
	c := prepareCluster(t, binary, spec)
	for i := range c.nodes {
		for port := range c.ownChecks {
			c.Node(c.nodeName(i)).Serve(fmt.Sprint(":", checkPort+port))
		}
		c.startDaemon(i, "/usr/bin/rhid")
	}
	c.awaitRoutes(0)
	return c
}

func (c *testCluster) awaitReadyStandbys() {
	c.WaitFor("ready standbys", deadline, func() bool {
		<-time.After(3 * time.Second)
		status, _ := c.Node("h0").Run("rhid", "status")
		return strings.Contains(status, fmt.Sprintf("standbys: %d of %[1]d ready", 3*c.services))
	})
}
