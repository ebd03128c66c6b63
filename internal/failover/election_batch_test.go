package failover

import (
	"fmt"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/services"
)

// newStandbyDriver makes self the standby of services s0, s1 and so on.
func newStandbyDriver(tb testing.TB, count int, clusterOptions string) *driver {
	tb.Helper()
	text := fmt.Appendf(nil, `
cluster: {insecure: true, %s}
nodes: [{name: self, address: 10.1.0.1}, {name: peer, address: 10.1.0.2}]
checks: {web: {type: tcp, address: "self:80"}}
services:
`, clusterOptions)
	for i := range count {
		text = fmt.Appendf(text, "  - {name: s%d, vips: [10.255.%d.%d/32], order: [peer, self], via: [kernel], check: web}\n", i, i/250, i%250+1)
	}
	cfg, err := config.Parse("rhid.yaml", text, nil)
	if err != nil {
		tb.Fatal(err)
	}
	m, err := model.New(cfg, "self", model.Extra{})
	if err != nil {
		tb.Fatal(err)
	}
	d := &driver{Engine: New(m, Options{}, time.Unix(1e9, 0))}
	d.feed(d.healthy(), d.peerSaysOfAll(activePeer))
	return d
}

func (d *driver) peerSaysOfAll(state cluster.ServiceState) Event {
	event := peerSays(state, true).(ClusterObserved)
	for name := range d.services {
		event.View.Nodes[1].State.Services[name] = state
	}
	return event
}

func TestOneStepFailsOverEveryService(t *testing.T) {
	for _, options := range []string{"", "max_withdrawals: 1"} {
		d := newStandbyDriver(t, 150, options)
		for _, step := range []struct {
			peer cluster.ServiceState
			want services.Verdict
		}{{activePeer, services.Withdraw}, {failedPeer, services.Announce}} {
			d.feed(d.peerSaysOfAll(step.peer))
			for _, s := range d.ordered {
				if s.last.Plan.Verdict != step.want {
					t.Fatalf("with %q, %s: %s, want %s", options, s.view.Name, s.last.Plan.Verdict, step.want)
				}
			}
		}
	}
}

func BenchmarkElect4000Services(b *testing.B) {
	d := newStandbyDriver(b, 4000, "")
	b.ReportAllocs()
	for b.Loop() {
		d.markAllDirty()
		d.feed()
	}
}
