package shift

import (
	"errors"
	"strings"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/override"
	"rhid/internal/failover/view"
	"rhid/services"
)

func newCluster(t *testing.T) *view.Node {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(`
cluster: {insecure: true}
sites: [{name: a}, {name: b}]
nodes: [{name: a1, site: a, address: 10.1.0.1}, {name: a2, site: a, address: 10.1.0.2}, {name: b1, site: b, address: 10.2.0.1}]
services:
  - {name: web, order: [a1, b1], check: {type: tcp, address: "self:80"}}
  - {name: solo, order: [a1], check: {type: tcp, address: "self:80"}}
  - {name: atm, order: [a1, a2, b1], check: {type: tcp, address: "self:80"}}
  - {name: pos, order: [a1, a2, b1], check: {type: tcp, address: "self:80"}}
  - {name: ospf, vips: [10.255.0.10/32], order: [a1, b1], via: [kernel], check: {type: tcp, address: "self:80"}}
groups: [{name: pay, services: [atm, pos], colocate: site}]
dns:
  zones:
    - zone: example
      nameservers: {ns: [192.0.2.53]}
      names: [{name: www, services: [web, solo, atm, pos], answers: [{address: 192.0.2.1, site: a}, {address: 192.0.2.2, site: b}]}]
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "a1", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	return &view.Node{Model: m}
}

func shiftOf(subject, target string, percent int) control.Intent {
	return control.Intent{Kind: override.Shift, Subject: subject, Arg: target, Percent: &percent}
}

func TestCheckRefusesAShiftThatCannotWork(t *testing.T) {
	node := newCluster(t)
	drained := []services.Intent{{Kind: services.Drain, Node: "b1", Clock: 1}}
	ended := []services.Intent{{Kind: services.Shift, Service: "solo", Node: "b1", Clock: 1}}
	for name, tt := range map[string]struct {
		command control.Intent
		stored  []services.Intent
		refused string
	}{
		"another command":            {control.Intent{Kind: override.Drain, Subject: "site:a"}, nil, ""},
		"steps for another command":  {control.Intent{Kind: override.Drain, Step: 10}, nil, "apply only to starting a shift"},
		"clearing":                   {control.Intent{Kind: override.Shift, Subject: "service:ospf", Clear: true}, nil, ""},
		"a service":                  {shiftOf("service:web", "b1", 30), nil, ""},
		"beside an ended shift":      {shiftOf("service:web", "b1", 30), ended, ""},
		"a whole site":               {shiftOf("site:a", "site:b", 30), nil, "a whole site cannot be shifted"},
		"kernel routes":              {shiftOf("service:ospf", "b1", 30), nil, "ospf cannot be shifted by percent: it needs via: [bgp]"},
		"a drained target":           {shiftOf("service:web", "b1", 30), drained, "web: b1 cannot take traffic"},
		"a part to the only node":    {shiftOf("service:solo", "a1", 30), nil, "solo: no other node can take the remaining 70%"},
		"all to the only node":       {shiftOf("service:solo", "a1", 100), nil, ""},
		"a member out of its site":   {shiftOf("service:atm", "b1", 30), nil, "atm is colocated in site a; shift all of group:pay"},
		"a member within its site":   {shiftOf("service:atm", "a2", 30), nil, ""},
		"none of a member's traffic": {shiftOf("service:atm", "b1", 0), nil, ""},
		"the whole group":            {shiftOf("group:pay", "b1", 30), nil, ""},
	} {
		err := Check(node, tt.command, func() services.Inputs {
			in := services.AllHealthy(node.Model.Nodes, node.Model.Deciding(nil))
			in.Self = node.Self()
			in.Intents = tt.stored
			return services.SteadyState(in)
		})
		if (err != nil) != (tt.refused != "") ||
			(err != nil && (!errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), tt.refused))) {
			t.Errorf("%s: got %v, want %q", name, err, tt.refused)
		}
	}
}
