package report

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/announce/forward"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
)

// forwardingSnapshot is the view of node a, a minute after the forwarder's status began. Node b is on its LAN, and c in another site.
func forwardingSnapshot(t *testing.T, key string, status forward.Status, peer cluster.Forwarding) *Snapshot {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", fmt.Appendf(nil, `cluster: {insecure: true}
bgp: {asn: 65010}
sites: [{name: x}, {name: y}]
nodes:
  - {name: a, site: x, address: 192.0.2.1, routers: [{name: r, address: 192.0.2.9, asn: 65000}]}
  - {name: b, site: x, address: 192.0.2.2, routers: [{name: r, address: 192.0.2.9, asn: 65000}]}
  - {name: c, site: y, address: 198.51.100.1, routers: [{name: s, address: 198.51.100.9, asn: 65000}]}
services:
  - {name: atm, vips: [10.255.0.10/32], %s check: {type: interface, device: lo}}
`, key), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "a", model.Extra{Lacking: true, LAN: netip.MustParsePrefix("192.0.2.0/24")})
	if err != nil {
		t.Fatal(err)
	}
	began := time.Unix(1e9, 0)
	node := func(name string, state cluster.Forwarding) cluster.NodeView {
		services := map[string]cluster.ServiceState{"atm": {Forwarding: state}}
		return cluster.NodeView{Name: name, Liveness: cluster.Alive, Since: began, Started: began, State: &cluster.State{Services: services}}
	}
	return &Snapshot{
		Now: began.Add(time.Minute), Model: m, Forwarding: Forwarding{}.Next(status, began),
		View: &cluster.View{Nodes: []cluster.NodeView{node("b", peer), node("c", cluster.Forwarding{})}},
	}
}

func describeFaults(faults []control.Alarm) (text string) {
	for _, a := range faults {
		text += fmt.Sprintf("%s/%s %s;", a.Code, a.Cause, a.AffectedNode)
	}
	return text
}

func TestForwardingRaisesAlarmsOnlyIfTheFileAsks(t *testing.T) {
	standby := cluster.Forwarding{Role: cluster.ChainStandby}
	silent := forward.Status{Peers: map[string]forward.PeerStatus{"b": {Probed: true}}}
	narrow := forward.Status{Peers: map[string]forward.PeerStatus{"b": {Answers: true}}, NarrowPaths: []forward.NarrowPath{{Peer: "b"}}}
	for name, tt := range map[string]struct {
		status          forward.Status
		peer            cluster.Forwarding
		alarm, obstacle string
	}{
		"healthy":         {forward.Status{}, standby, "", ""},
		"kernel":          {forward.Status{Err: errors.New("no VXLAN")}, standby, "forwarding/ a;", "forwarding/no-tunnel a;"},
		"notice":          {forward.Status{Notices: []string{"mark"}}, standby, "forwarding/notice a;", "forwarding/notice a;"},
		"narrow link":     {narrow, standby, "mtu/narrow-link ;", "mtu/narrow-link ;"},
		"closed port":     {silent, standby, "forwarding/tunnel-silent b;", "forwarding/tunnel-silent b;"},
		"older peer":      {silent, cluster.Forwarding{}, "forwarding/tunnel-silent b;", "forwarding/peer-without-tunnel b;"},
		"starting peer":   {silent, cluster.Forwarding{Role: cluster.ChainStarting}, "", ""},
		"peer's own host": {silent, cluster.Forwarding{Role: cluster.ChainStandby, CannotForward: true}, "forwarding/tunnel-silent b;", ""},
		"output chain": {
			forward.Status{Warnings: []string{"drops"}, OutputBlocked: true}, standby, "forwarding/output-chain a;", "forwarding/output-chain a;",
		},
	} {
		asked := forwardingSnapshot(t, "keep_connections: true,", tt.status, tt.peer)
		byDefault := forwardingSnapshot(t, "", tt.status, tt.peer)
		got := []string{
			describeFaults(asked.forwardingAlarms()), describeFaults(asked.ForwardingObstacles()),
			describeFaults(byDefault.forwardingAlarms()), describeFaults(byDefault.ForwardingObstacles()),
		}
		if diff := cmp.Diff([]string{tt.alarm, "", "", tt.obstacle}, got); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
	}
}

func TestRestartedPeerIsNoObstacle(t *testing.T) {
	s := forwardingSnapshot(t, "", forward.Status{Peers: map[string]forward.PeerStatus{"b": {Probed: true}}}, cluster.Forwarding{})
	s.View.Nodes[0].Started = s.Now.Add(-time.Second)
	if got := describeFaults(s.ForwardingObstacles()); got != "" {
		t.Error(got)
	}
}

func TestBoundListenerRaisesAnAlarm(t *testing.T) {
	s := forwardingSnapshot(t, "keep_connections: true,", forward.Status{}, cluster.Forwarding{Role: cluster.ChainStandby})
	s.Forwarding.BoundListeners = control.Condition{Since: s.Now, Detail: "atm port 8001"}
	if got := describeFaults(s.forwardingAlarms()); got != "forwarding/bound-listener a;" {
		t.Error(got)
	}
}
