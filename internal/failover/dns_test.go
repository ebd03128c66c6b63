package failover

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/dns/policy"
	"rhid/internal/failover/timing"
)

func newDNSEngine(t *testing.T) *Engine {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(`
cluster: {insecure: true}
sites: [{name: a}, {name: b}]
nodes: [{name: self, site: a, address: 10.1.0.1}, {name: peer, site: b, address: 10.1.0.2}]
services:
  - {name: atm, failback: {mode: never}, check: {type: tcp, address: "self:80"}}
  - {name: app, order: [self], check: {type: tcp, address: "self:81"}}
dns:
  zones:
    - zone: example
      nameservers: {ns: [192.0.2.53]}
      names:
        - {name: www, services: [atm], optional_services: [app], answers: [{address: 192.0.2.1, site: a}, {address: 192.0.2.2, site: b}]}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "self", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	return New(m, Options{}, time.Unix(1e9, 0))
}

func checkResults(e *Engine, atm, app checks.State) Event {
	return ChecksChanged{{ID: e.node.Model.Specs[0].ID, State: atm}, {ID: e.node.Model.Specs[1].ID, State: app}}
}

func TestNoDNSTableUntilSettled(t *testing.T) {
	settled := peerSays(activePeer, true)
	healthy := checkResults(newDNSEngine(t), checks.Up, checks.Up)
	settling := settled.(ClusterObserved)
	settling.View.Certainty = cluster.Settling
	for name, tt := range map[string]struct {
		before, after []Event
		wait          time.Duration
	}{
		"gossip is late":      {[]Event{healthy, settling}, []Event{settled}, 0},
		"checks are late":     {[]Event{settled}, []Event{healthy}, 0},
		"checks never finish": {[]Event{settled}, nil, timing.Ready},
	} {
		e := newDNSEngine(t)
		if table := e.Step(e.node.Now, tt.before...).DNSTable; table != nil {
			t.Errorf("%s: premature table %+v", name, table)
		}
		if e.Step(e.node.Now.Add(tt.wait), tt.after...).DNSTable == nil {
			t.Errorf("%s: no table", name)
		}
		if e.Step(e.node.Now.Add(time.Hour), settled).DNSTable != nil {
			t.Errorf("%s: an unchanged table was published again", name)
		}
	}
}

func TestOptionalServiceLowersOnlyTheScore(t *testing.T) {
	e := newDNSEngine(t)
	for _, tt := range []struct {
		atm, app checks.State
		want     policy.Health
	}{
		{checks.Up, checks.Up, policy.Health{State: policy.Normal, Score: 100}},
		{checks.Up, checks.Down, policy.Health{State: policy.Normal, Score: 50, Reason: "app (optional): check-down"}},
		{checks.Down, checks.Up, policy.Health{State: policy.Down, Score: 50, Reason: "atm: check-down"}},
	} {
		table := e.Step(e.node.Now, peerSays(activePeer, true), checkResults(e, tt.atm, tt.app)).DNSTable
		want := map[string]policy.Health{"a": tt.want, "b": {State: policy.Normal, Score: 100}}
		if diff := cmp.Diff(want, table.Zones[0].Names[0].Sites); diff != "" {
			t.Error(diff)
		}
	}
}

func TestNoDNSStateWithoutTheSection(t *testing.T) {
	d := newDriver(t, "self, peer")
	if effects := d.Step(d.node.Now, d.healthy(), peerSays(activePeer, true)); effects.DNSTable != nil || effects.State.DNS != nil {
		t.Errorf("effects: %+v", effects)
	}
}
