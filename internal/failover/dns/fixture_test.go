package dns

import (
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// twoSites has a name that requires a service of each site, and one that requires a service of both.
// No answer depends on the link spare, and no name lists the service unlisted.
const twoSites = `
cluster: {insecure: true}
sites:
  - name: a
    links:
      - {name: isp-a, check: {type: icmp}, addresses: [203.0.113.1], effect: alarm}
      - {name: spare, check: {type: icmp}, addresses: [203.0.113.2], effect: alarm}
  - name: b
    links: [{name: isp-b, check: {type: icmp}, addresses: [198.51.100.1], effect: alarm}]
nodes: [{name: self, site: a, address: 10.1.0.1}, {name: peer, site: b, address: 10.2.0.1}]
services:
  - {name: web-a, order: [self], check: {type: tcp, address: "self:80"}}
  - {name: web-b, order: [peer], check: {type: tcp, address: "self:80"}}
  - {name: both, order: [self, peer], check: {type: tcp, address: "self:80"}}
  - {name: extra, order: [self], check: {type: tcp, address: "self:80"}}
  - {name: unlisted, vips: [10.255.0.10/32], order: [self], via: [kernel], check: {type: tcp, address: "self:80"}}
dns:
  link_hold_down: 1m
  shed: {step: 20%, every: 30s, max: 50%}
  zones:
    - zone: example
      nameservers: {ns: [192.0.2.53]}
      names:
        - {name: api, services: [both], answers: [{address: 192.0.2.3, site: a}, {address: 192.0.2.4, site: b}]}
        - name: www
          services: [web-a, web-b]
          optional_services: [extra]
          answers: [{address: 192.0.2.1, site: a, link: isp-a}, {address: 192.0.2.2, site: b, link: isp-b}]
`

// newSteering returns that of a settled node of twoSites on which all services are ready.
func newSteering(t *testing.T) *Steering {
	t.Helper()
	return newSteeringOf(t, twoSites)
}

// newSteeringOf is like newSteering, for another configuration whose first node is self.
func newSteeringOf(t *testing.T, text string) *Steering {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "self", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	node := &view.Node{Clock: timing.At(time.Unix(1e9, 0)), Model: m}
	node.Cluster.Certainty = cluster.Settled
	node.Published.Services = map[string]cluster.ServiceState{}
	for _, peer := range cfg.Nodes[1:] {
		node.Cluster.Nodes = append(node.Cluster.Nodes, cluster.NodeView{Name: peer.Name, Site: peer.Site, Liveness: cluster.Alive})
	}
	for _, each := range m.Services {
		node.Published.Services[each.Name] = cluster.ServiceState{Fitness: services.Ready}
	}
	s := New(node)
	s.Configure()
	s.Summarise(allWell(s))
	return s
}

func allWell(s *Steering) services.Inputs {
	return services.AllHealthy(s.node.Model.Nodes, s.node.Model.Deciding(nil))
}

// failing returns election inputs in which one service is down on one node.
func failing(s *Steering, service, node string) services.Inputs {
	return services.Simulate(allWell(s), services.Failure{Kind: "service", Name: service, Node: node})
}

func linkUp() Health {
	return Health{Links: map[string]control.Condition{"isp-a": {State: checks.Up}}}
}
