package steering

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/config"
	"rhid/internal/dns/policy"
	"rhid/services"
)

const twoSites = `
cluster: {insecure: true}
sites: [{name: a}, {name: b}]
nodes: [{name: a1, site: a, address: 10.1.0.1}, {name: a2, site: a, address: 10.1.0.2}, {name: b1, site: b, address: 10.2.0.1}]
services: [{name: web, order: [a1, a2, b1], check: {type: tcp, address: "self:80"}}]
dns:
  zones:
    - zone: example
      nameservers: {ns: [192.0.2.53]}
      names:
        - {name: both, services: [web], answers: [{address: 192.0.2.1, site: a}, {address: 192.0.2.2, site: b}]}
        - {name: standby, services: [web], answers: [{address: 192.0.2.1, site: a, weight: 1}, {address: 192.0.2.2, site: b, weight: 0}]}
        - name: dual
          services: [web]
          answers: [{address: 192.0.2.1, site: a}, {address: 192.0.2.2, site: b}, {address: "2001:db8::1", site: a}]
`

func allWell(t *testing.T) (*config.Config, services.Inputs) {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(twoSites), nil)
	if err != nil {
		t.Fatal(err)
	}
	return cfg, services.SteadyState(services.AllHealthy(cfg.DecisionNodes(), cfg.DecisionServices()))
}

func TestMinorityKeepsItsRole(t *testing.T) {
	cfg, in := allWell(t)
	in.Quorum = true
	table := Plan(cfg, services.Simulate(in, services.Failure{Kind: "site", Name: "a"}), nil)
	compiled, err := policy.Compile(table)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string][]string{"both.example.": {"b"}, "standby.example.": {"a"}} {
		if got := compiled.Offer(name).Sites(); !cmp.Equal(got, want) {
			t.Errorf("%s is answered with %v, want %v", name, got, want)
		}
	}
	for _, name := range table.Zones[0].Names {
		if name.Active != "" {
			t.Errorf("%s has the active site %s", name.Name, name.Active)
		}
	}
}

func TestDrilledSiteOutranksSilentOne(t *testing.T) {
	cfg, in := allWell(t)
	in = services.Simulate(in, services.Failure{Kind: "site", Name: "a"})
	for code, want := range map[services.Code]bool{services.CodeCheckDown: true, services.CodeDrill: false} {
		in.Views["b1"].Services["web"] = services.State{Fitness: services.Out, Code: code}
		if name := Plan(cfg, in, nil).Zones[0].Names[0]; name.Sites["a"].OutOfContact != want || (name.Active == "b") == want {
			t.Errorf("%s: %+v", code, name)
		}
	}
}

func TestForecastNamesStrandedFamilies(t *testing.T) {
	aaaa := []services.StrandedFamily{{Type: "AAAA", Sites: []string{"a"}}}
	drainA := []services.Intent{{Kind: services.Drain, Site: "a", Clock: 1}}
	for name, tt := range map[string]struct {
		intents []services.Intent
		fail    string
		want    []services.StrandedFamily
		lost    bool
	}{
		"its site fails":                    {nil, "a", aaaa, true},
		"the other site fails":              {nil, "b", nil, false},
		"its site is drained":               {drainA, "", aaaa, false},
		"the drained site is a last resort": {drainA, "b", aaaa, false},
		"the whole service is drained":      {[]services.Intent{{Kind: services.Drain, Service: "web", Clock: 1}}, "", nil, false},
	} {
		cfg, in := allWell(t)
		in.Intents = tt.intents
		effects, err := Forecast(cfg, in, services.Simulate(in, services.Failure{Kind: "site", Name: tt.fail}), nil)
		if err != nil {
			t.Fatal(err)
		}
		if dual := effects[2]; !cmp.Equal(dual.Stranded, tt.want) || dual.Lost != tt.lost || effects[0].Stranded != nil {
			t.Errorf("%s: %+v", name, effects)
		}
	}
}

func TestStartingSiteOutranksFailedOne(t *testing.T) {
	down := services.State{Fitness: services.Out, Code: services.CodeCheckDown}
	for want, a2 := range map[string]services.State{"a": {}, "": down} {
		cfg, in := allWell(t)
		in.Views["a1"].Services["web"] = services.State{}
		in.Views["a2"].Services["web"] = a2
		in.Views["b1"].Services["web"] = down
		if name := Plan(cfg, in, nil).Zones[0].Names[0]; name.Active != want {
			t.Errorf("want the active site %q: %+v", want, name)
		}
	}
}

func TestSiteHealthHasItsCausesInFields(t *testing.T) {
	for code, want := range map[services.Code]policy.Health{
		services.CodeCheckDown: {},
		services.CodeDrill:     {OnlyDrilled: true},
		services.CodeDrained:   {DrainedServices: []string{"web"}},
	} {
		cfg, in := allWell(t)
		in.Views["b1"].Services["web"] = services.State{Fitness: services.Out, Code: code}
		site := Plan(cfg, in, nil).Zones[0].Names[0].Sites["b"]
		if diff := cmp.Diff(want, policy.Health{OnlyDrilled: site.OnlyDrilled, DrainedServices: site.DrainedServices}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", code, diff)
		}
	}
}

func TestBlockedStandbyMovesNoClients(t *testing.T) {
	cfg, in := allWell(t)
	standby := in.Views["b1"].Services["web"]
	standby.Blocked = true
	in.Views["b1"].Services["web"] = standby
	if site := Plan(cfg, in, nil).Zones[0].Names[0].Sites["b"]; site.State != policy.Normal {
		t.Errorf("the site of a blocked standby is %+v", site)
	}
}
