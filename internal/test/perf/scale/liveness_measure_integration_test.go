//go:build integration

package scale

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// TestNodesWronglyDeclaredDead counts false failure detections among 16 nodes that share this machine,
// through a cold start, a drain and the loss of a node.
func TestNodesWronglyDeclaredDead(t *testing.T) {
	runs, err := strconv.Atoi(cmp.Or(os.Getenv("RHID_RUNS"), "10"))
	if err != nil {
		t.Fatalf("RHID_RUNS: %v", err)
	}
	binaries := map[string]string{"release": lab.BuildRelease(t, lab.LatestRelease), "current": lab.BuildRhid(t, false)}
	counts := map[string][]int{}
	for run := range runs {
		for _, version := range []string{"release", "current"} {
			t.Run(fmt.Sprintf("%d/%s", run+1, version), func(t *testing.T) {
				counts[version] = append(counts[version], countFalseDeaths(t, prepareCluster(t, binaries[version], largeClusterSpec())))
			})
		}
	}
	t.Logf("nodes wrongly declared dead in each run: release %v, current %v", counts["release"], counts["current"])
}

// largeClusterSpec has the default check timers. A faster check would time out on the saturated machine.
func largeClusterSpec() clusterSpec {
	spec := defaultSpec(16, 100)
	spec.checkTimers = "interval: 1s, timeout: 900ms"
	return spec
}

func countFalseDeaths(t *testing.T, c *testCluster) int {
	t.Helper()
	routes := c.watchRoutes(t)
	c.startWithLogFiles()
	routes.await(t, c.nextHopsWithout(""))
	c.warmUp()
	c.Node("h1").Rhid("drain", "node:h1")
	routes.await(t, c.nextHopsWithout("h1"))
	<-time.After(aftermath)

	// A real death also shows that the logs are read correctly.
	beforeKill := c.declaredDead(t)
	c.daemons[c.nodes-1].Kill()
	killed := c.nodeName(c.nodes - 1)
	<-time.After(aftermath)
	c.WaitFor(killed+" declared dead", deadline, func() bool { return c.declaredDead(t)[killed] })
	dead := c.declaredDead(t)
	if !beforeKill[killed] {
		delete(dead, killed)
	}
	if len(dead) > 0 {
		c.logFailureDetections(t)
	}
	return len(dead)
}

func (c *testCluster) logFailureDetections(t *testing.T) {
	t.Helper()
	for i := range c.nodes {
		log, err := c.Node(c.nodeName(i)).ReadFile(logFile)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(log) {
			if strings.Contains(line, "what=started") || strings.Contains(line, "cluster node is gone") {
				t.Logf("%s: %s", c.nodeName(i), strings.TrimSpace(line))
			}
		}
	}
}
