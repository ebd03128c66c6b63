package failover

import (
	"net/netip"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/services"
)

func newModel(t *testing.T, text string) *model.Model {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "self", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// The router reflects the route of pos. The routes of atm go by OSPF, so they never arrive over BGP.
func TestOSPFServiceIsNotJudgedByBGP(t *testing.T) {
	m := newModel(t, `
cluster: {insecure: true}
bgp: {asn: 65010}
sites: [{name: a, routers: [{address: 10.1.0.254, asn: 65001}]}]
nodes: [{name: self, site: a, address: 10.1.0.1}, {name: p1, site: a, address: 10.1.0.2}, {name: p2, site: a, address: 10.1.0.3}]
checks: {web: {type: tcp, address: "self:80"}}
services:
  - {name: atm, vips: [10.255.0.10/32], order: [p1, p2, self], announcers: 2, via: [kernel], check: web}
  - {name: pos, vips: [10.255.0.20/32], order: [p1, p2, self], via: [bgp], check: web}
`)
	d := &driver{Engine: New(m, Options{}, time.Unix(1e9, 0)), t: t}
	peer := func(name string, rank int, pos cluster.ServiceState) cluster.NodeView {
		atm := activePeer
		atm.Rank = rank
		state := &cluster.State{Services: map[string]cluster.ServiceState{"atm": atm, "pos": pos}}
		return cluster.NodeView{Name: name, Site: "a", Liveness: cluster.Alive, Synced: true, State: state}
	}
	d.feed(d.healthy(), ClusterObserved{cluster.View{Self: "self", Certainty: cluster.Settled, Nodes: []cluster.NodeView{
		{Name: "self", Site: "a", Liveness: cluster.Alive},
		peer("p1", 0, activePeer), peer("p2", 1, peerState(services.Ready, services.CodeHealthy)),
	}}})
	d.feed(SessionsObserved{"10.1.0.254": {Established: true, IPv4: true, Since: d.node.Now}},
		ReceivedRoutesChanged{netip.MustParsePrefix("10.255.0.20/32"): {{Router: "10.1.0.254", Node: "p1"}}})
	for range 60 {
		d.expect(time.Second, services.Withdraw)
	}
}
