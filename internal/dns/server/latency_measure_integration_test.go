//go:build integration

package server

import (
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"

	"github.com/miekg/dns"
)

// writeLatencyQueries gives the queries a cookie and no client subnet, which costs the most with latency on.
func writeLatencyQueries(t *testing.T, random *rand.Rand) (path string) {
	var queries []byte
	for range benchPrefixes {
		query := benchQuery(random)
		query.IsEdns0().Option = []dns.EDNS0{cookieOption(clientCookie)}
		packet := must(query.Pack())
		queries = append(binary.BigEndian.AppendUint16(queries, uint16(len(packet))), packet...)
	}
	path = filepath.Join(t.TempDir(), "queries")
	writeFile(t, path, queries)
	return path
}

func TestDNSEfficiencyWithLatency(t *testing.T) {
	const offAddress, onAddress = rhidAddress, "127.0.0.3"
	snapshot := preferLatency(benchSnapshot())
	plan := latencyPlan(addr("127.0.0.1"), addr(onAddress))
	snapshot.Settings.Listen = []netip.AddrPort{netip.AddrPortFrom(addr(onAddress), 53)}
	for i := range plan.Settings.MaxResolvers - 1 {
		prefix, _ := benchClient(i)
		plan.Targets = append(plan.Targets, latencyPlan(prefix.Addr()).Targets...)
	}
	off, on := startServer(t, benchSnapshot()), startServer(t, snapshot)
	on.publisher.PublishLatency(plan)
	waitFor(t, "it measures", func() bool { return on.publisher.Status().Latency != nil })
	random := rand.New(rand.NewPCG(1, 2))
	for kind, queries := range map[string]string{"client subnet": writeQueries(t, random), "cookie": writeLatencyQueries(t, random)} {
		var ratios []float64
		for range benchRounds {
			ratios = append(ratios, queriesPerCPUSecond(t, onAddress, on.pid, queries)/queriesPerCPUSecond(t, offAddress, off.pid, queries))
		}
		slices.Sort(ratios)
		t.Logf("queries with a %s: latency keeps %.0f%% of the rate", kind, 100*ratios[benchRounds/2])
		if ratios[benchRounds/2] < 0.9 {
			t.Error("want at least 90%")
		}
	}
	if on.publisher.Status().Counters.Reasons["latency"] == 0 {
		t.Error("latency chose no answer")
	}
}
