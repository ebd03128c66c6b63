package daemon

import (
	"testing"
	"time"

	"rhid/internal/config"
)

func TestNodesShareTheLatencyProbeRate(t *testing.T) {
	name := config.DNSName{Prefer: []string{"region"}, Answers: []config.DNSAnswer{{Site: "bj"}, {Site: "sh"}}}
	cfg := &config.Config{
		Nodes: []config.Node{{Site: "bj"}, {Site: "bj"}, {Site: "sh"}, {Site: "witness"}},
		DNS:   &config.DNS{Latency: config.DNSLatency{Rate: 100}, Zones: []config.DNSZone{{Names: []config.DNSName{name}}}},
	}
	if got := latencySettings(cfg, &cfg.Nodes[0]); got != nil {
		t.Errorf("settings %+v without a name that prefers latency", got)
	}
	name.Prefer[0] = "latency"
	for i, sources := range []int{1, 1, 1, 0} {
		if got := latencySettings(cfg, &cfg.Nodes[i]); got.Gap != 30*time.Millisecond || len(got.Sources) != sources {
			t.Errorf("node %d: %+v, want %d sources and a third of the rate", i, got, sources)
		}
	}
}
