//go:build integration && bench

package scale

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/perf/figures"
)

// TestCost compares the CPU time of the latest release and this tree. The machine's speed varies, so the two take turns.
func TestCost(t *testing.T) {
	binaries := []string{lab.BuildRelease(t, lab.LatestRelease), lab.BuildRhid(t, false)}
	var table strings.Builder
	table.WriteString("| CPU time of four nodes | latest release | this version | ratio |\n|---|---|---|---|\n")
	row := func(measure string, ms []float64) {
		fmt.Fprintf(&table, "| %s | %.0f ms | %.0f ms | %.2f |\n", measure, ms[0], ms[1], ms[1]/ms[0])
	}
	t.Run("large", func(t *testing.T) {
		var clusters comparedClusters
		for _, binary := range binaries {
			// Four nodes that start on two cores would miss the default timeout by chance, and the moves would double the work.
			clusters = append(clusters, prepareCluster(t, binary, largeSpec(manyServices, "handover_timeout: 60s")))
		}
		row("cold start, 4,000 services", clusters.coldStart(t))
		idle := clusters.cost(t, nil, func() { <-time.After(restWindow) })
		row("a second at rest, 4,000 services", per(restWindow.Seconds(), idle.ms))
		row("one failure, 4,000 services", per(failable, clusters.cost(t, &idle, clusters.failInTurn).ms))
		row("a drain and its end, 4,000 services", clusters.cost(t, &idle, clusters.drainInTurn).ms)
	})
	t.Run("typical", func(t *testing.T) {
		var clusters comparedClusters
		for _, binary := range binaries {
			clusters = append(clusters, startTypical(t, binary))
		}
		clusters[0].warmUp()
		row("a second at rest, 20 services", per(restWindow.Seconds(), clusters.cost(t, nil, func() { <-time.After(restWindow) }).ms))
	})
	figures.Report(t, "cost", table.String())
}

// comparedClusters is a cluster of each version.
type comparedClusters []*testCluster

// spent is the CPU time of each cluster within a time.
type spent struct {
	ms     []float64
	within time.Duration
}

func per(count float64, values []float64) (each []float64) {
	for _, v := range values {
		each = append(each, v/count)
	}
	return each
}

// cost subtracts the idle load, if that is given.
func (clusters comparedClusters) cost(t *testing.T, idle *spent, work func()) (s spent) {
	t.Helper()
	began := time.Now()
	for _, c := range clusters {
		s.ms = append(s.ms, -1000*c.cpuTime(t).Seconds())
	}
	work()
	s.within = time.Since(began)
	for i, c := range clusters {
		s.ms[i] += 1000 * c.cpuTime(t).Seconds()
		if idle != nil {
			s.ms[i] -= idle.ms[i] * s.within.Seconds() / idle.within.Seconds()
		}
	}
	return s
}

// coldStart returns the median of three starts. Each counts a fixed time, which outlasts the start-up timers.
func (clusters comparedClusters) coldStart(t *testing.T) (median []float64) {
	t.Helper()
	const starts, counted = 3, 25 * time.Second
	ms := make([][]float64, len(clusters))
	for start := range starts {
		for i, c := range clusters {
			over := time.After(counted)
			for node := range c.nodes {
				c.startDaemon(node, "/usr/bin/rhid")
			}
			c.awaitRoutes(0)
			<-over
			ms[i] = append(ms[i], 1000*c.cpuTime(t).Seconds())
			for node := 0; node < c.nodes && start < starts-1; node++ {
				c.daemons[node].Kill()
				c.Node(c.nodeName(node)).Must("sh", "-c", "rm -rf /var/lib/rhid/* /run/rhid/*; ip address flush dev lo to 10.200.0.0/16")
			}
		}
	}
	for _, each := range ms {
		t.Logf("cold starts: %.0f ms", each)
		median = append(median, slices.Sorted(slices.Values(each))[starts/2])
	}
	clusters[len(clusters)-1].awaitRest(t)
	return median
}

func (clusters comparedClusters) failInTurn() {
	for service := range failable {
		for _, c := range clusters {
			c.fail(service)
			<-time.After(failureGap / time.Duration(len(clusters)))
		}
	}
	<-time.After(aftermath)
}

func (clusters comparedClusters) drainInTurn() {
	for _, command := range []string{"drain", "undrain"} {
		for _, c := range clusters {
			c.Node("h0").Rhid(command, "node:h0")
			<-time.After(aftermath)
		}
	}
	<-time.After(aftermath)
}

func (clusters comparedClusters) percentOfCore(t *testing.T, work func()) []float64 {
	t.Helper()
	used := clusters.cost(t, nil, work)
	return per(10*used.within.Seconds(), used.ms)
}
