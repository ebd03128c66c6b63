package health

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

const (
	oneCheck = `check: app`
	overload = `overload: load`

	// The links named bgp-… do not concern atm, which is announced through the kernel.
	testConfig = `
checks:
  app: {type: tcp, address: "self:80"}
  db: {type: tcp, address: "self:81"}
  load: {type: tcp, address: "self:82"}
  soft: {type: tcp, address: "self:83"}
  hard: {type: tcp, address: "self:84"}
  port: {type: tcp}
  reports: {type: report}
nodes:
  - name: self
    address: 10.1.0.1
    links:
      - {name: watched, check: {type: icmp}, addresses: [10.1.0.2], effect: alarm}
      - {name: bgp-up, check: {type: icmp}, addresses: [10.1.0.3], effect: down, backends: [bgp]}
      - {name: spare, check: {type: icmp}, addresses: [10.1.0.4], effect: standby}
      - {name: uplink, check: {type: icmp}, addresses: [10.1.0.5], effect: down}
groups:
  - {name: soft, services: [atm], check: soft, effect: standby}
  - {name: hard, services: [atm], check: hard, effect: down}
services: [{name: atm, vips: [10.255.0.10/32], via: [kernel], %s}]
%s
`
)

// fixture is service atm on a single node.
type fixture struct {
	Evaluator

	t   *testing.T
	all *Checks
	v   *view.Service
}

func newModel(t *testing.T, serviceKeys, topLevelKeys string) *model.Model {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", fmt.Appendf(nil, testConfig, serviceKeys, topLevelKeys), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "self", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func newFixture(t *testing.T, serviceKeys, topLevelKeys string) *fixture {
	t.Helper()
	v := &view.Service{Node: &view.Node{Clock: timing.At(time.Unix(1e9, 0))}, Name: "atm"}
	f := &fixture{t: t, all: NewChecks(v.Node), v: v}
	f.Evaluator = NewEvaluator(v, f.all)
	f.reload(serviceKeys, topLevelKeys)
	return f
}

func (f *fixture) reload(serviceKeys, topLevelKeys string) {
	m := newModel(f.t, serviceKeys, topLevelKeys)
	f.v.Node.Model = m
	f.v.Model = m.Services[0]
	f.all.Configure()
	f.Configure()
}

func (f *fixture) now() time.Time { return f.v.Node.Now }

// idsOf returns the IDs of a check or link, one for each target.
func idsOf(t *testing.T, m *model.Model, name string) (ids []string) {
	t.Helper()
	for i := range m.Specs {
		if spec := &m.Specs[i]; spec.Name == name || spec.Name == "link:"+name {
			ids = append(ids, spec.ID)
		}
	}
	if ids == nil {
		t.Fatalf("no check is named %s", name)
	}
	return ids
}

func (f *fixture) id(name string) string { return idsOf(f.t, f.v.Node.Model, name)[0] }

// apply delivers an event a second after the previous one, which is when the check last passed.
func (f *fixture) apply(id string, e checks.Event) (users []string) {
	e.ID = id
	e.LastGood = f.now()
	e.At = f.now().Add(time.Second)
	e.Why = "why"
	f.v.Node.Clock = timing.At(e.At)
	return f.all.Apply(e)
}

// set changes a check or link, and returns whether each service that a link affects needs a hold-down.
func (f *fixture) set(name string, e checks.Event) (holdDowns []bool) {
	f.apply(f.id(name), e)
	f.all.UpdateLinks(func(_ string, holdDown bool) { holdDowns = append(holdDowns, holdDown) })
	return holdDowns
}

func (f *fixture) journal(kind string) (lines []string) {
	for _, entry := range f.v.Node.Journal {
		if entry.Event.Kind == kind {
			lines = append(lines, entry.Event.Subject+" "+entry.Event.What)
		}
	}
	return lines
}

func up() checks.Event          { return checks.Event{State: checks.Up} }
func down() checks.Event        { return checks.Event{State: checks.Down} }
func degraded() checks.Event    { return checks.Event{State: checks.Up, Degraded: true} }
func maintenance() checks.Event { return checks.Event{State: checks.Up, Maintenance: true} }

func expect[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestEventIsJournalledAndAffectsTheUsersOfItsCheck(t *testing.T) {
	f := newFixture(t, oneCheck, "")
	expect(t, "users", f.apply(f.id("app"), degraded()), []string{"atm"})
	expect(t, "users of a removed check", f.apply("old", down()), nil)
	expect(t, "journal", f.journal("check"), []string{f.id("app") + " degraded", "old down"})
}

func TestRiseOfACheckIsNotJournalled(t *testing.T) {
	f := newFixture(t, oneCheck, "")
	f.apply(f.id("app"), down())
	rising := down()
	rising.Rising = true
	expect(t, "users", f.apply(f.id("app"), rising), []string{"atm"})
	expect(t, "journal", f.journal("check"), []string{f.id("app") + " down"})
}

func TestReloadKeepsTheStateOfChecksAndLinks(t *testing.T) {
	f := newFixture(t, oneCheck, "")
	f.set("app", up())
	f.set("uplink", down())
	f.reload(`check: {all: [app, db, reports]}`, "")
	all := f.all.Status()
	expect(t, "kept check", all[f.id("app")], status.Check{State: checks.Up, Detail: "why"})
	expect(t, "new check", all[f.id("db")], status.Check{})
	expect(t, "new passive check", all[f.id("reports")], status.Check{State: checks.Abstains, Detail: "no evidence yet"})
	expect(t, "link", f.all.Links()["uplink"], control.Condition{State: checks.Down, Since: f.now(), Detail: "why"})
}

func TestLinkAffectsServicesByItsEffect(t *testing.T) {
	for link, want := range map[string][][]bool{
		"watched": {nil, nil, nil, nil},
		"bgp-up":  {nil, nil, nil, nil},
		"spare":   {{false}, {false}, nil, {true}},
		"uplink":  {{false}, {false}, nil, {false}},
	} {
		f := newFixture(t, oneCheck, "")
		expect(t, link, [][]bool{f.set(link, up()), f.set(link, down()), f.set(link, down()), f.set(link, up())}, want)
		expect(t, link+": journal", f.journal("link"), []string{link + " up", link + " down", link + " up"})
	}
}

func TestOverloadBeginsAndEndsWithItsCheck(t *testing.T) {
	f := newFixture(t, oneCheck, overload)
	var changes []bool
	for _, e := range []checks.Event{up(), down(), down(), up(), up()} {
		f.set("load", e)
		changes = append(changes, f.all.UpdateOverload())
	}
	expect(t, "changes", changes, []bool{false, true, false, true, false})
	expect(t, "journal", f.journal("node"), []string{"self overloaded", "self no longer overloaded"})
	f.reload(oneCheck, overload)
	expect(t, "condition", f.all.Overload(), control.Condition{State: checks.Up, Since: f.now().Add(-time.Second), Detail: "why"})
	f.reload(oneCheck, "")
	expect(t, "changed without a check", f.all.UpdateOverload(), false)
	expect(t, "condition without a check", f.all.Overload(), control.Condition{})
}

func TestForecastSaysWhyANewModelWouldBeDown(t *testing.T) {
	for failing, want := range map[string]string{
		"db":     "check db@10.1.0.1:81 is down: refused",
		"hard":   "group hard: check hard@10.1.0.1:84 is down: refused",
		"uplink": "link uplink is down: refused",
		"soft":   "", "spare": "", "bgp-up": "",
	} {
		f := newFixture(t, oneCheck, "")
		next := newModel(t, `check: db`, "")
		id := idsOf(t, next, failing)[0]
		probed := map[string]checks.Member{id: {ID: id, State: checks.Down, Why: "refused"}}
		expect(t, failing, f.all.Forecast(next, next.Services[0], probed), want)
	}
}

func TestForecastKeepsTheStateOfUnchangedChecks(t *testing.T) {
	f := newFixture(t, oneCheck, "")
	f.set("app", down())
	expect(t, "forecast", f.all.Forecast(f.v.Node.Model, f.v.Model, nil), "check app@10.1.0.1:80 is down: why")
}
