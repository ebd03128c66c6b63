//go:build integration && bench

package scale

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/perf/figures"
)

// TestDeploymentAtRest runs the reference deployment with OSPF. With 40 services, this tree should use at most twice
// its CPU time with four, and clients should wait no longer.
// docs/reference/figures.md describes the method.
func TestDeploymentAtRest(t *testing.T) {
	current := variant{rhid: lab.BuildRhid(t, false)}
	t.Run("40-services", func(t *testing.T) {
		pair := startDeployments(t, banklab.OSPF, [2]variant{current, {rhid: current.rhid, largeBank: true}})
		headings := [2]string{"rhid with 4 services", "rhid with 40 services"}
		figures.Report(t, "rest-with-40-services", cpuTable(headings, pair.measureCosts(t)))
		figures.Report(t, "waits-with-40-services", pair.faultTable(t, headings, []deploymentFault{
			{"a dead proxy", func(r *trial) time.Duration { return r.timeTakeover(r.killProxy) }},
			{"refusing servers, until the backups serve", (*trial).timeBackupServers},
			{"refusing servers, until the service has moved", (*trial).timeRefusingServers},
		}))
	})
}

func cpuTable(headings [2]string, costs [2]cost) string {
	var table strings.Builder
	fmt.Fprintf(&table, "| a node | %s | %s | ratio |\n|---|---|---|---|\n", headings[0], headings[1])
	row := func(measure, format string, first, second float64) {
		fmt.Fprintf(&table, "| %s | %s | %s | %.2f × |\n", measure, fmt.Sprintf(format, first), fmt.Sprintf(format, second), second/first)
	}
	row("rhid's CPU time, of one core", "%.2f %%", 100*costs[0].rhid.cpu, 100*costs[1].rhid.cpu)
	row("HAProxy's CPU time, of one core", "%.2f %%", 100*costs[0].haproxy.cpu, 100*costs[1].haproxy.cpu)
	row("rhid's wake-ups a second", "%.0f", costs[0].rhid.wakeUps, costs[1].rhid.wakeUps)
	row("packets a second on the uplink", "%.0f", costs[0].packets, costs[1].packets)
	return table.String()
}
