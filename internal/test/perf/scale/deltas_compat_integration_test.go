//go:build integration

package scale

import (
	"testing"

	"rhid/internal/test/lab"
)

// TestRolledBackNodeFollowsLargeStates rolls one node back. It must learn of a failure that was gossiped
// as a delta before it started, and of those that follow.
func TestRolledBackNodeFollowsLargeStates(t *testing.T) {
	c := startCluster(t, lab.BuildRhid(t, false), 100, "")
	release := c.Node("h1").InstallRelease(lab.LatestRelease)
	c.Node("h1").StopRhid(c.daemons[1], deadline)
	c.fail(0)
	c.WaitFor("s0 on h2", deadline, func() bool {
		routes := c.Node("router").Kernel(vip(0) + "/32")
		return len(routes) == 1 && routes[0].Via.String() == c.nodeAddress(2)
	})
	c.startDaemon(1, release)
	c.awaitRoutes(1)
	for service := 1; service <= nodeCount; service++ {
		c.fail(service)
	}
	c.awaitRoutes(1 + nodeCount)
}
