package report

import (
	"testing"

	"rhid/announce/bgp"
	"rhid/internal/config"
	"rhid/internal/config/model"
)

func TestFloodAlarmIgnoresClusterVIPs(t *testing.T) {
	m := &model.Model{Routers: []*model.Router{{Place: "10.1.0.1", Conf: config.Router{WarnPrefixes: 1000}}}}
	for others, want := range map[int]bool{0: false, 1000: false, 1001: true} {
		got := floodAlarm(m, bgp.NeighbourStatus{Address: "10.1.0.1", State: Established, Received: 4096 + others, ReceivedVIPs: 4096})
		if len(got) > 0 != want {
			t.Errorf("4,096 VIPs and %d other prefixes: %v", others, got)
		}
	}
}
