//go:build integration && bench

package scale

import (
	"fmt"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/perf/figures"
)

// TestCostOfManyProxyChecks compares the CPU time at rest of two clusters that run at the same time, with 400 services on each HAProxy.
func TestCostOfManyProxyChecks(t *testing.T) {
	t.Setenv("RHID_LABS", "2")
	clusters := comparedClusters{
		startWithProxies(t, lab.BuildRelease(t, lab.LatestRelease)),
		startWithProxies(t, lab.BuildRhid(t, false)),
	}
	clusters[1].warmUp()
	percent := per(float64(clusters[0].nodes), clusters.percentOfCore(t, func() { <-time.After(idleWindow) }))
	figures.Report(t, "rest-with-400-proxy-checks", fmt.Sprintf(
		"| a node | latest release | rhid | ratio |\n|---|---|---|---|\n| CPU time, of one core | %.1f %% | %.1f %% | %.2f × |\n",
		percent[0], percent[1], percent[1]/percent[0]))
}
