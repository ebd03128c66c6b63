package health

import (
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/failover/status"
	"rhid/services"
)

const (
	twoServers = `check: port, servers: {addresses: ["10.9.0.1:80", "10.9.0.2:80"], recover_healthy: 2}`
	ownProxy   = `check: port, servers: {addresses: ["self:80"]}`
)

func (f *fixture) setServers(events ...checks.Event) {
	for i, e := range events {
		f.apply(idsOf(f.t, f.v.Node.Model, "port")[i], e)
	}
}

func TestHealthIsTheWorstOfChecksLinksAndGroups(t *testing.T) {
	type events = map[string]checks.Event
	const isUp, limited, isDown, group = services.HealthUp, services.HealthLimited, services.HealthDown, services.CodeGroupCheck
	const appUp = "check app@10.1.0.1:80 is up: why"
	const healthy, checkDown, linkDown = services.CodeHealthy, services.CodeCheckDown, services.CodeLinkDown
	for name, tt := range map[string]struct {
		events   events
		health   services.Health
		code     services.Code
		evidence string
	}{
		"up": {nil, isUp, healthy, appUp},
		"down": {
			events{"app": down(), "uplink": down(), "hard": down()}, isDown, checkDown, "check app@10.1.0.1:80 is down: why",
		},
		"link":                {events{"uplink": down()}, isDown, linkDown, "link uplink is down: why"},
		"link in maintenance": {events{"app": maintenance(), "uplink": down()}, isDown, linkDown, "link uplink is down: why"},
		"other links":         {events{"watched": down(), "bgp-up": down(), "spare": down()}, isUp, healthy, appUp},
		"demoting group":      {events{"soft": down()}, limited, group, "group soft: check soft@10.1.0.1:83 is down: why"},
		"both groups":         {events{"soft": down(), "hard": down()}, isDown, group, "group hard: check hard@10.1.0.1:84 is down: why"},
		"degraded group":      {events{"hard": degraded()}, limited, group, "group hard: check hard@10.1.0.1:84 is degraded: why"},
		"group in maintenance": {
			events{"hard": maintenance()}, limited, group, "group hard: check hard@10.1.0.1:84 is down: under maintenance; why",
		},
	} {
		f := newFixture(t, oneCheck, "")
		f.set("app", up())
		for check, e := range tt.events {
			f.set(check, e)
		}
		r := f.Update()
		expect(t, name, []any{r.Health, r.Reason}, []any{tt.health, services.Reason{Code: tt.code, Evidence: tt.evidence}})
	}
}

func TestStandbyLinkDemotes(t *testing.T) {
	f := newFixture(t, oneCheck, "")
	f.set("uplink", down())
	expect(t, "another link", f.Demotion(), services.Reason{})
	f.set("spare", down())
	expect(t, "that link", f.Demotion(), services.Reason{Code: services.CodeLinkDown, Evidence: "link spare is down: why"})
}

func TestDegradationIsDatedAndMaintenanceIsNoted(t *testing.T) {
	f := newFixture(t, oneCheck, "")
	f.set("app", degraded())
	f.Update()
	expect(t, "degraded", []any{f.DegradedSince, f.UnderMaintenance}, []any{f.now(), false})
	f.set("app", maintenance())
	f.Update()
	expect(t, "maintenance", []any{f.DegradedSince, f.UnderMaintenance}, []any{time.Time{}, true})
}

func TestPoolIsBlamedOnlyIfRemoteServersHaveFailed(t *testing.T) {
	for name, tt := range map[string]struct {
		keys    string
		prepare func(*fixture)
		code    services.Code
		check   string
	}{
		"remote servers": {twoServers, func(f *fixture) { f.setServers(down(), down()) }, services.CodePoolDown, "port"},
		"own proxy":      {ownProxy, func(f *fixture) { f.setServers(down()) }, services.CodeCheckDown, "port"},
		"a check beside them": {
			`check: {all: [app, port]}, servers: {addresses: ["10.9.0.1:80"]}`,
			func(f *fixture) { f.setServers(up()); f.set("app", down()) }, services.CodeCheckDown, "app",
		},
	} {
		f := newFixture(t, tt.keys, "")
		tt.prepare(f)
		got := f.Update().Reason
		expect(t, name, got, services.Reason{Code: tt.code, Evidence: "check " + tt.check + " is down: " + f.Outcome.Detail})
	}
}

func TestReloadKeepsTheHysteresisOfThePool(t *testing.T) {
	f := newFixture(t, twoServers, "")
	f.setServers(down(), down())
	f.Update()
	f.reload(twoServers, "")
	f.setServers(up())
	if r := f.Update(); r.Health != services.HealthDown || !strings.Contains(r.Reason.Evidence, "2 needed to come back") {
		t.Errorf("with one of two servers back: %+v", r)
	}
}

func TestGroupFaultsKeepTheirStartUntilAllRecover(t *testing.T) {
	f := newFixture(t, oneCheck, "")
	recovered := []bool{f.Update().GroupRecovered}
	step := func(check string, e checks.Event) {
		f.set(check, e)
		recovered = append(recovered, f.Update().GroupRecovered)
	}
	step("soft", down())
	step("hard", down())
	expect(t, "faults", f.GroupFaults, []status.GroupFault{
		{Group: "soft", Detail: "group soft: check soft@10.1.0.1:83 is down: why", Since: f.now().Add(-time.Second)},
		{Group: "hard", Detail: "group hard: check hard@10.1.0.1:84 is down: why", Since: f.now()},
	})
	step("soft", up())
	step("hard", up())
	step("hard", up())
	expect(t, "recovered", recovered, []bool{false, false, false, false, true, false})
}

func TestLastGoodIsThatOfTheCheckThatFailedLast(t *testing.T) {
	f := newFixture(t, twoServers, "")
	f.setServers(down(), up())
	f.Update()
	expect(t, "while it serves", f.LastGood(), time.Time{})
	want := f.now()
	f.apply(idsOf(t, f.v.Node.Model, "port")[1], down())
	f.set("soft", up())
	f.Update()
	expect(t, "once it is down", f.LastGood(), want)
}

func TestLastGoodUnderMaintenanceIsThatOfAFailedLink(t *testing.T) {
	f := newFixture(t, oneCheck, "")
	f.set("app", maintenance())
	f.Update()
	expect(t, "maintenance alone", f.LastGood(), time.Time{})
	want := f.now()
	f.set("uplink", down())
	f.Update()
	expect(t, "with the link down", f.LastGood(), want)
}

func TestDegradedSettingAppliesOnlyWhileDegraded(t *testing.T) {
	for setting, want := range map[string]services.Health{"down": services.HealthDown, "standby": services.HealthLimited} {
		f := newFixture(t, oneCheck+", degraded: "+setting, "")
		f.set("app", up())
		expect(t, setting+": up", f.Update().Health, services.HealthUp)
		f.set("app", degraded())
		expect(t, setting+": degraded", f.Update().Health, want)
	}
}
