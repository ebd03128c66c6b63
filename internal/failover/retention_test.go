package failover

import (
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/failover/retention"
	"rhid/internal/failover/timing"
	"rhid/services"
)

func newKeepingDriver(t *testing.T, order string, stored retention.Chains) *driver {
	t.Helper()
	d := newDriver(t, order)
	conf := d.node.Model.Services[0].Conf
	conf.KeepConnections = new(true)
	d.node.Model.Services[0].TunnelPeers = []string{"peer"}
	conf.KeepConnectionsFor = time.Hour
	d.Engine = New(d.node.Model, Options{Chains: stored}, d.node.Now)
	return d
}

func hostHasVIP(bound bool) Event {
	return ExportsChanged{atmVIP: {Service: "atm", Action: announce.Withdraw, Local: announce.RouteStatus{Here: bound}}}
}

func counted(connections int, installed ...string) Event {
	return ForwardingObserved{
		Connections: map[netip.Prefix]int{atmVIP: connections}, Installed: map[netip.Prefix][]string{atmVIP: installed}, Proven: []string{"peer"},
	}
}

func peerInChain(state cluster.ServiceState, role cluster.ChainRole, to ...string) ClusterObserved {
	state.Forwarding = cluster.Forwarding{Role: role, To: to}
	return peerSays(state, true).(ClusterObserved)
}

// newRetainingDriver is a node that has restarted with connections, while its peer is active.
func newRetainingDriver(t *testing.T) *driver {
	t.Helper()
	d := newKeepingDriver(t, "peer, self", nil)
	d.feed(d.healthy(), peerInChain(activePeer, cluster.ChainActive, "self"), hostHasVIP(true))
	d.wantRole(cluster.ChainStarting, true)
	d.feed(counted(100, "peer"))
	d.wantRole(cluster.ChainRetaining, true)
	return d
}

func (d *driver) wantRole(role cluster.ChainRole, retainsVIP bool) {
	d.t.Helper()
	if got := d.node.Published.Services["atm"].Forwarding.Role; got != role || d.wanted[0].Retain != retainsVIP {
		d.t.Fatalf("role %s, retains the VIP: %t; want %s, %t", got, d.wanted[0].Retain, role, retainsVIP)
	}
}

func TestNodeLeavesTheChainBeforeRemovingTheVIP(t *testing.T) {
	for name, end := range map[string]func(*driver){
		"last connection closed": func(d *driver) { d.feed(counted(0, "peer")) },
		"time limit":             func(d *driver) { d.expect(time.Minute, services.Withdraw) },
	} {
		t.Run(name, func(t *testing.T) {
			d := newRetainingDriver(t)
			d.expect(59*time.Minute, services.Withdraw)
			d.wantRole(cluster.ChainRetaining, true)
			end(d)
			d.wantRole(cluster.ChainLeaving, true)
			d.feed(peerInChain(activePeer, cluster.ChainActive))
			d.wantRole(cluster.ChainStandby, false)
		})
	}
}

func TestStaleCountOfZeroIsNotTrusted(t *testing.T) {
	for _, tt := range []struct {
		name        string
		connections int
		want        cluster.ChainRole
	}{{"connections arrived", 1000, cluster.ChainRetaining}, {"still none", 0, cluster.ChainLeaving}} {
		t.Run(tt.name, func(t *testing.T) {
			d := newRetainingDriver(t)
			stale := counted(0, "peer").(ForwardingObserved)
			stale.CountedAt = d.node.Now.Add(-time.Second) // before the withdrawal
			if effects := d.Step(d.node.Now, stale); !effects.Recount || d.node.Published.Services["atm"].Left == "" {
				t.Fatalf("recount: %t; a drain is reported as complete: %+v", effects.Recount, d.node.Published.Services["atm"])
			}
			d.feed()
			d.expect(2*timing.MinRetention, services.Withdraw)
			d.wantRole(cluster.ChainRetaining, true)
			d.feed(counted(tt.connections, "peer"))
			d.wantRole(tt.want, true)
			if state := d.node.Published.Services["atm"]; state.Left != "" || state.Forwarding.Connections != tt.connections {
				t.Errorf("after the new count: %+v", state)
			}
		})
	}
}

func TestStopLeavesTheVIPToItsConnections(t *testing.T) {
	d := newRetainingDriver(t)
	d.feed(StopRequested{})
	d.wantRole(cluster.ChainRetaining, true)
	if d.Phase() != Stopped || !d.NeedsForwarding() {
		t.Errorf("phase %s, needs forwarding: %t", d.Phase(), d.NeedsForwarding())
	}
}

func TestConnectionCountsAreRateLimitedInGossip(t *testing.T) {
	d := newRetainingDriver(t)
	for count := 99; count >= 90; count-- {
		if effects := d.Step(d.node.Now, counted(count, "peer")); effects.State != nil {
			t.Fatalf("the count %d was published at once", count)
		}
	}
	d.feed()
	d.expect(timing.CountInterval, services.Withdraw)
	if got := d.node.Published.Services["atm"].Forwarding.Connections; got != 90 {
		t.Errorf("published %d connections, want 90", got)
	}
}

func TestPeerWithoutDaemonStaysInTheChainUntilTheLimit(t *testing.T) {
	stopped := peerInChain(failedPeer, cluster.ChainRetaining)
	neverSeen := peerInChain(failedPeer, "")
	neverSeen.View.Nodes[1].State = nil
	for name, tt := range map[string]struct {
		peer   ClusterObserved
		stored retention.Chains
	}{"by its last state": {stopped, nil}, "by the stored chain": {neverSeen, retention.Chains{"atm": {"peer"}}}} {
		t.Run(name, func(t *testing.T) {
			d := newKeepingDriver(t, "self, peer", tt.stored)
			tt.peer.View.Nodes[1].Liveness = cluster.Dead
			d.feed(d.healthy(), tt.peer, exportedAs(announce.Present))
			for _, want := range [][]string{{"peer"}, nil} {
				d.expect(59*time.Minute, services.Announce)
				if diff := cmp.Diff(want, d.Service("atm").Chain); diff != "" {
					t.Errorf("chain (-want +got):\n%s", diff)
				}
			}
		})
	}
}

// With OSPF, clients use a route for a second or more before its node has read it back.
func TestPlannedAnnouncementWaitsForAPeerWhoseRouteIsUnconfirmed(t *testing.T) {
	drained := cluster.ServiceState{Fitness: services.Drained, Announcing: true}
	d := newKeepingDriver(t, "peer, self", nil)
	d.feed(d.healthy(), peerInChain(drained, cluster.ChainActive), hostHasVIP(true), counted(0, "peer"))
	if vip := d.wanted[0]; vip.Action != announce.Withdraw {
		t.Errorf("announced before the peer forwards: %+v", vip)
	}
}

func TestPlannedAnnouncementWaitsForTheChain(t *testing.T) {
	drained := activePeer
	drained.Fitness = services.Drained
	for name, release := range map[string]func(*driver){
		"the peer forwards": func(d *driver) { d.feed(peerInChain(drained, cluster.ChainActive, "self")) },
		"the peer fails":    func(d *driver) { d.feed(peerInChain(failedPeer, cluster.ChainActive)) },
		"timeout":           func(d *driver) { d.expect(timing.ChainJoin, services.Announce) },
	} {
		t.Run(name, func(t *testing.T) {
			d := newKeepingDriver(t, "peer, self", nil)
			d.feed(d.healthy(), peerInChain(drained, cluster.ChainActive), hostHasVIP(true), counted(0, "peer"))
			if vip := d.wanted[0]; vip.Action != announce.Withdraw || vip.Bind != announce.BindAlways {
				t.Fatalf("before the peer forwards: %+v", vip)
			}
			if release(d); d.wanted[0].Action != announce.Announce {
				t.Errorf("still not announced: %+v", d.wanted[0])
			}
		})
	}
}

func TestReturningSiteAwaitsTheConnectionsOfAnotherSite(t *testing.T) {
	d := startWith(t, `
cluster: {insecure: true}
bgp: {asn: 65010}
sites: [{name: a, routers: [{address: 10.1.0.254, asn: 65001}]}, {name: b, routers: [{address: 10.2.0.254, asn: 65002}]}]
nodes: [{name: self, site: a, address: 10.1.0.1}, {name: peer, site: b, address: 10.2.0.1}]
services: [{name: atm, vips: [10.255.0.10/32], scope: site, keep_connections: true, check: {type: tcp, address: "self:80"}}]
`, Options{})
	var awaited []string
	advance := func(duration time.Duration, events ...Event) {
		end := d.node.Now.Add(duration)
		for now := d.node.Now; !now.IsZero() && !now.After(end); events = nil {
			effects := d.Step(now, events...)
			if effects.Chains != nil {
				awaited = effects.Awaited
			}
			now = effects.NextWake
		}
		d.node.Now = end
	}
	peerIs := func(liveness cluster.Liveness) Event {
		observed := peerInChain(activePeer, cluster.ChainActive)
		peer := &observed.View.Nodes[1]
		peer.Site, peer.Liveness, peer.Since = "b", liveness, d.node.Now
		return observed
	}
	session := func(isUp bool) Event { return SessionsObserved{"10.1.0.254": {Established: isUp, IPv4: isUp}} }

	advance(time.Minute, d.healthy(), peerIs(cluster.Alive), session(true))
	advance(time.Minute, peerIs(cluster.Dead), session(false))
	advance(30*time.Second, session(true))
	if diff := cmp.Diff([]string{"peer"}, awaited); diff != "" {
		t.Errorf("awaited peers while the WAN may be converging (-want +got):\n%s", diff)
	}
	advance(10 * time.Second)
	if len(awaited) > 0 {
		t.Errorf("%v is still awaited after convergence_time", awaited)
	}
}
