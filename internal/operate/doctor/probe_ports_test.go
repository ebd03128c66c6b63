package doctor

import (
	"net/netip"
	"strings"
	"testing"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
)

func TestCorrectionOpensThePortsWhoseProbesAreDropped(t *testing.T) {
	cfg := &config.Config{Nodes: []config.Node{
		{Address: netip.MustParseAddr("10.1.0.1"), Routers: []config.Router{{Source: netip.MustParseAddr("fd00:1::1")}}},
		{Address: netip.MustParseAddr("10.1.0.2"), Routers: []config.Router{{Source: netip.MustParseAddr("10.1.0.2")}}},
	}}
	cfg.Cluster.ProbePort = 7847
	const insert = "nft insert rule inet filter input "
	const udp = insert + "udp dport 7847 accept"
	const tcp = insert + "ip saddr '{ 10.1.0.1, 10.1.0.2 }' tcp dport '{ 80, 443 }' accept && " +
		insert + "ip6 saddr fd00:1::1 tcp dport '{ 80, 443 }' accept"
	for name, tt := range map[string]struct {
		cause alarm.Cause
		ports []int
		want  string
	}{
		"path probes":    {"", nil, udp},
		"service probes": {alarm.CausePortsLost, []int{80, 443}, tcp},
		"both":           {"", []int{80, 443}, tcp + " && " + udp},
	} {
		group := control.AlarmGroup{Alarm: control.Alarm{
			Code:        control.AlarmProbesFiltered,
			AlarmFields: control.AlarmFields{Cause: tt.cause, Ports: tt.ports},
		}}
		finding := newClusterView(&control.Status{Node: "lb1"}, cfg).alarmFinding(&group)
		if command, _, _ := strings.Cut(finding.Correction, " # "); command != tt.want {
			t.Errorf("%s: want the command %q, got %q", name, tt.want, command)
		}
		if advice := group.Row().English.Advice; !strings.Contains(advice, "rate limit") {
			t.Errorf("%s: the advice names no rate limit: %s", name, advice)
		}
	}
}
