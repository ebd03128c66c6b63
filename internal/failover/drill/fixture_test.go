package drill

import (
	"maps"
	"net/netip"
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/dns"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

const fourNodes = `
cluster: {insecure: true}
sites: [{name: a}, {name: b}]
nodes:
  - {name: a1, site: a, address: 10.1.0.1}
  - {name: a2, site: a, address: 10.1.0.2}
  - {name: b1, site: b, address: 10.2.0.1}
  - {name: b2, site: b, address: 10.2.0.2}
`

// routed has only services with VIPs. Node b2 is active for none.
const routed = fourNodes + `
services:
  - {name: atm, vips: [10.255.0.10/32], order: [a1, a2, b1], via: [kernel], check: {type: tcp, address: "self:80"}}
  - {name: pos, vips: [10.255.0.11/32], order: [a1, a2, b1], via: [kernel], check: {type: tcp, address: "self:80"}}
  - {name: far, vips: [10.255.0.12/32], order: [b1, b2], via: [kernel], check: {type: tcp, address: "self:80"}}
groups: [{name: pay, services: [atm, pos], colocate: site}, {name: loose, services: [atm, far]}]
`

// steered has only services that clients reach by name.
const steered = fourNodes + `
services:
  - {name: web-a, order: [a1], check: {type: tcp, address: "self:80"}}
  - {name: web-b, order: [b1], check: {type: tcp, address: "self:80"}}
  - {name: app, order: [a2, b1, b2], check: {type: tcp, address: "self:80"}}
dns:
  zones:
    - zone: example
      nameservers: {ns: [192.0.2.53]}
      names: [{name: www, services: [web-a, web-b, app], answers: [{address: 192.0.2.1, site: a}, {address: 192.0.2.2, site: b}]}]
`

// The drills of a rig have this length and RTO.
const (
	drillLength = time.Minute
	drillRTO    = 10 * time.Second
)

// rig is one node of a settled cluster whose reports are scripted. Its times count from the injection of the failure.
type rig struct {
	*Runner

	services map[string]*view.Service
	dns      *dns.Steering
}

func injectedAt() time.Time { return time.Unix(1e9, 0) }

func parse(t *testing.T, text string) *config.Config {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// newRig returns a node on which every service is active on the first node of its order.
func newRig(t *testing.T, text, self string) *rig {
	t.Helper()
	m, err := model.New(parse(t, text), self, model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	node := &view.Node{Model: m, Cluster: cluster.View{Self: self, Certainty: cluster.Settled}}
	for _, n := range m.Nodes {
		state := &cluster.State{Services: map[string]cluster.ServiceState{}}
		node.Cluster.Nodes = append(node.Cluster.Nodes,
			cluster.NodeView{Name: n.Name, Site: n.Site, Liveness: cluster.Alive, State: state})
		if n.Name == self {
			node.Published = *state
		}
	}
	r := &rig{services: map[string]*view.Service{}, dns: dns.New(node)}
	r.Runner = NewRunner(node, r.dns.Cover)
	parts := m.Config.Parts()
	for i := range parts {
		conf := &parts[i]
		r.services[conf.Name] = &view.Service{Node: node, Name: conf.Name, Model: &model.Service{Name: conf.Name, Conf: conf}}
		for _, name := range conf.Order {
			r.says(name, conf.Name, standby())
		}
		r.says(conf.Order[0], conf.Name, active())
	}
	r.at(-timing.DrillLead)
	r.dns.Configure()
	r.dns.Summarise(services.AllHealthy(m.Nodes, m.Deciding(nil)))
	r.dns.Update(dns.Health{})
	return r
}

func (r *rig) at(offset time.Duration) {
	r.node.Clock = timing.At(injectedAt().Add(offset))
	for _, s := range r.services {
		s.Clock = r.node.Clock
	}
}

func (r *rig) says(node, service string, state cluster.ServiceState) {
	if node == r.node.Self() {
		r.node.Published.Services[service] = state
		return
	}
	r.node.Peer(node).State.Services[service] = state
}

// follow replaces the replicated intents.
func (r *rig) follow(intents ...cluster.Intent) {
	r.node.Cluster.Intents = intents
	r.Follow(maps.Values(r.services))
}

func (r *rig) measure(offset time.Duration, service string, candidates ...services.Candidate) {
	r.at(offset)
	r.Measure(r.services[service], election(service, candidates...))
}

// journal returns the events since the last call.
func (r *rig) journal() (lines []string) {
	for _, entry := range r.node.Journal {
		lines = append(lines, entry.Event.What+" "+entry.Event.Detail)
	}
	r.node.Journal = nil
	return lines
}

func (r *rig) measured() control.DrillService { return r.Report().Report.Services[0] }

// drillOf returns the fresh intent of a drill d1, started on a1, that fails one service on the victims.
func drillOf(service string, victims ...string) cluster.Intent {
	s := spec{ID: "d1", Subject: "service:" + service, RTO: drillRTO, Victims: map[string][]string{}}
	for _, victim := range victims {
		s.Victims[victim] = []string{service}
	}
	return replicated(&s)
}

func replicated(s *spec) cluster.Intent {
	intent := s.intent("alice", "exercise", timing.DrillLead+drillLength)
	intent.Node = "a1"
	intent.Clock = 7
	intent.Left = intent.For
	intent.Set = injectedAt().Add(-timing.DrillLead)
	return intent
}

func endOf(id string) cluster.Intent { return (&spec{ID: id}).endIntent("bob", "stopped") }

func standby() cluster.ServiceState {
	return cluster.ServiceState{Fitness: services.Ready}
}

func active() cluster.ServiceState {
	return cluster.ServiceState{Fitness: services.Ready, Announcing: true, Places: 1}
}

func drilled() cluster.ServiceState {
	return cluster.ServiceState{Fitness: services.Out, Code: services.CodeDrill}
}

// probing adds the nodes that answer the path probes of atm's VIP.
func probing(state cluster.ServiceState, answering ...string) cluster.ServiceState {
	state.Paths = []cluster.Path{{VIP: netip.MustParsePrefix("10.255.0.10/32"), Nodes: answering}}
	return state
}

func election(service string, candidates ...services.Candidate) *services.Decision {
	return &services.Decision{Service: service, Candidates: candidates}
}

func ready(node string) services.Candidate {
	return services.Candidate{Node: node, Alive: true, Fitness: services.Ready}
}

func elected(node string) services.Candidate {
	return services.Candidate{Node: node, Alive: true, Fitness: services.Ready, Chosen: true, Holds: true}
}

func unfit(node string, fitness services.Fitness, code services.Code) services.Candidate {
	return services.Candidate{Node: node, Alive: true, Fitness: fitness, Reason: services.Reason{Code: code, Evidence: "not fit"}}
}

func seconds(n time.Duration) *checks.Millis { return new(checks.Millis(n * time.Second)) }
