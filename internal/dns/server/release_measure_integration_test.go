//go:build integration

package server

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"rhid/internal/test/lab"
)

func TestDNSEfficiencyBesideRelease(t *testing.T) {
	const releaseAddress, rounds = "127.0.0.3", 9
	current := startServer(t, benchSnapshot())
	snapshot := benchSnapshot()
	snapshot.Settings.Listen = []netip.AddrPort{netip.AddrPortFrom(addr(releaseAddress), 53)}
	t.Setenv("RHID_BIN", lab.BuildRelease(t, lab.LatestRelease))
	release := startServer(t, snapshot)
	queries := writeQueries(t, rand.New(rand.NewPCG(1, 2)))
	var ratios []float64
	for range rounds {
		rate := queriesPerCPUSecond(t, rhidAddress, current.pid, queries)
		ratios = append(ratios, rate/queriesPerCPUSecond(t, releaseAddress, release.pid, queries))
	}
	slices.Sort(ratios)
	t.Logf("this tree has %.2f times the query rate of the release (%.2f to %.2f)", ratios[rounds/2], ratios[0], ratios[rounds-1])
	if ratios[rounds/2] < 0.95 {
		t.Error("want at least 0.95")
	}
}
