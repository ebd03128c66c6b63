package steering

import (
	"net/netip"
	"strings"
	"testing"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/dns/policy"
	"rhid/services"
)

const threeSites = `
cluster: {insecure: true}
sites: [{name: a}, {name: b}, {name: c}]
nodes: [{name: a1, site: a, address: 10.1.0.1}, {name: b1, site: b, address: 10.2.0.1}, {name: c1, site: c, address: 10.3.0.1}]
services: [{name: web, check: {type: tcp}, servers: {addresses: ["self:443", "self:8080"]}}]
dns:
  zones:
    - zone: example
      nameservers: {ns: [192.0.2.53]}
      names: [{name: www, services: [web], answers: [{address: 192.0.2.1, site: a}, {address: 192.0.2.2, site: b}]}]
`

func TestStartingSiteOutranksUnreachableOne(t *testing.T) {
	cfg, in := allWell(t)
	in.Views["b1"].Services["web"] = services.State{}
	accused := map[netip.AddrPort]cluster.AddressState{netip.MustParseAddrPort("192.0.2.1:80"): cluster.AddressDown}
	compiled, err := policy.Compile(Plan(cfg, in, Reports{"b1": {Addresses: accused}}))
	if err != nil {
		t.Fatal(err)
	}
	if sites := strings.Join(compiled.Offer("both.example.").Sites(), " "); sites != "b" {
		t.Errorf("the name is answered with %q, want b", sites)
	}
}

func TestReportsOnAnAddressAreCombined(t *testing.T) {
	cfg, err := config.Parse("rhid.yaml", []byte(threeSites), nil)
	if err != nil {
		t.Fatal(err)
	}
	in := services.SteadyState(services.AllHealthy(cfg.DecisionNodes(), cfg.DecisionServices()))
	report := func(address string, state cluster.AddressState) cluster.DNSState {
		return cluster.DNSState{Addresses: map[netip.AddrPort]cluster.AddressState{netip.MustParseAddrPort(address + ":443"): state}}
	}
	ofA := func(state cluster.AddressState) cluster.DNSState { return report("192.0.2.1", state) }
	up, down := ofA(cluster.AddressUp), ofA(cluster.AddressDown)
	for name, tt := range map[string]struct {
		reports Reports
		state   policy.AddressState // of site a's address
		sites   string
	}{
		"nobody probes":                {nil, policy.AddressUnverified, "a b"},
		"one of two guessed ports":     {Reports{"b1": up}, policy.AddressUp, "a b"},
		"its own site does not count":  {Reports{"a1": up}, policy.AddressUnverified, "a b"},
		"a third site has no result":   {Reports{"b1": down, "c1": {}}, policy.AddressDown, "b"},
		"a third site connects":        {Reports{"b1": down, "c1": up}, policy.AddressUp, "a b"},
		"a site without a way out":     {Reports{"b1": ofA(cluster.AddressNoWayOut)}, policy.AddressUnverified, "a b"},
		"beside one that has a way":    {Reports{"b1": ofA(cluster.AddressNoWayOut), "c1": down}, policy.AddressDown, "b"},
		"it has just recovered":        {Reports{"b1": ofA(cluster.AddressHoldDown), "c1": down}, policy.AddressHoldDown, "b"},
		"every address is unreachable": {Reports{"b1": down, "a1": report("192.0.2.2", cluster.AddressDown)}, policy.AddressDown, "a b"},
	} {
		table := Plan(cfg, in, tt.reports)
		compiled, err := policy.Compile(table)
		if err != nil {
			t.Fatal(err)
		}
		state := table.Zones[0].Names[0].Tests[0].State()
		if sites := strings.Join(compiled.Offer("www.example.").Sites(), " "); state != tt.state || sites != tt.sites {
			t.Errorf("%s: %s in sites %q, want %s in %q", name, state, sites, tt.state, tt.sites)
		}
	}
}
