package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// composedConfig uses one composition in every place. It is written there, or its name is.
const composedConfig = `
checks:
  a: {type: icmp, address: 10.1.0.2}
  b: {type: icmp, address: 10.1.0.3}
  c: {type: interface, device: eth0}
  named: %[1]s
overload: %[2]s
nodes:
  - name: self
    address: 10.1.0.1
    links:
      - {name: own, check: %[2]s}
      - {name: addressed, check: %[2]s, addresses: [10.1.0.8, 10.1.0.9], min_healthy: 2}
groups: [{name: g, services: [atm], check: %[2]s}]
services: [{name: atm, vips: [10.255.0.10/32], via: [kernel], check: %[2]s, preference: {nodes: {}, penalties: {named: 7}}}]
`

func TestCompositionWorksInEveryPlace(t *testing.T) {
	type step struct {
		down string // the checks that are down
		want checks.State
	}
	for composition, steps := range map[string][]step{
		"{any: [a, b]}":                {{"a", checks.Up}, {"ab", checks.Down}, {"b", checks.Up}},
		"{all: [c, {any: [a, b]}]}":    {{"a", checks.Up}, {"c", checks.Down}, {"ab", checks.Down}},
		"{at_least: 2, of: [a, b, c]}": {{"c", checks.Up}, {"ac", checks.Down}},
		"{score: {up: 90, down: 50, of: [{check: a}, {check: b}, {check: c}]}}": {
			{"", checks.Up}, {"a", checks.Up}, {"ab", checks.Down}, {"a", checks.Down}, {"", checks.Up},
		},
	} {
		for _, reference := range []string{composition, "named"} {
			text := fmt.Sprintf(composedConfig, composition, reference)
			v := &view.Service{Node: &view.Node{Clock: timing.At(time.Unix(1e9, 0))}, Name: "atm"}
			f := &fixture{t: t, all: NewChecks(v.Node), v: v}
			f.Evaluator = NewEvaluator(v, f.all)
			for _, s := range steps {
				text = f.reloadText(text) // the state survives a reload, also from the last good copy
				got := f.statesWith(s.down)
				want := map[string]checks.State{}
				for place := range got {
					want[place] = s.want
				}
				expect(t, fmt.Sprintf("%s as %s with %q down", composition, reference, s.down), got, want)
			}
		}
	}
}

// reloadText returns the stored form of the configuration.
func (f *fixture) reloadText(text string) string {
	cfg, err := config.Parse("rhid.yaml", []byte(text), nil)
	if err != nil {
		f.t.Fatal(err)
	}
	m, err := model.New(cfg, "self", model.Extra{})
	if err != nil {
		f.t.Fatal(err)
	}
	f.v.Node.Model = m
	f.v.Model = m.Services[0]
	f.all.Configure()
	f.Configure()
	return config.Text(cfg)
}

// statesWith fails the checks with those one-letter names, and returns the state of each place.
func (f *fixture) statesWith(failing string) map[string]checks.State {
	for _, spec := range f.v.Node.Model.Specs {
		event := up()
		if strings.Contains(failing, spec.Name[len(spec.Name)-1:]) {
			event = down()
		}
		f.apply(spec.ID, event)
	}
	f.all.UpdateLinks(func(string, bool) {})
	f.all.UpdateOverload()
	f.Update()
	states := map[string]checks.State{
		"link": f.all.Links()["own"].State, "link with addresses": f.all.Links()["addressed"].State,
		"overload": f.all.Overload().State, "service": f.Outcome.State, "group": checks.Up, "penalty": checks.Up,
	}
	if f.GroupFaults != nil {
		states["group"] = checks.Down
	}
	if f.Penalty == 7 {
		states["penalty"] = checks.Down
	}
	return states
}
