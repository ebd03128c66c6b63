//go:build integration && bench

package scale

import (
	"fmt"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/perf/figures"
)

// releaseWithoutStallWatch is 0.10.0. It did not watch for a stalled proxy yet, and its cost at rest is the one to match.
const releaseWithoutStallWatch = "1704f40b"

// TestCostOfManyProxyChecks compares the CPU time at rest of two clusters that run at the same time, with 400 services on each HAProxy.
func TestCostOfManyProxyChecks(t *testing.T) {
	t.Setenv("RHID_LABS", "2")
	clusters := comparedClusters{
		startWithProxies(t, lab.BuildRelease(t, releaseWithoutStallWatch)),
		startWithProxies(t, lab.BuildRhid(t, false)),
	}
	clusters[1].warmUp()
	percent := per(float64(clusters[0].nodes), clusters.percentOfCore(t, func() { <-time.After(idleWindow) }))
	figures.Report(t, "rest-with-400-proxy-checks", fmt.Sprintf(
		"| a node | 0.10.0 | rhid | ratio |\n|---|---|---|---|\n| CPU time, of one core | %.1f %% | %.1f %% | %.2f × |\n",
		percent[0], percent[1], percent[1]/percent[0]))
}
