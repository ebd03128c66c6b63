package failover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/services"
)

const withLinksAndGroup = `
cluster: {insecure: true}
nodes:
  - name: self
    address: 10.1.0.1
    links:
      - {name: backup, check: {type: tcp, address: "10.1.0.253:22"}, effect: standby}
      - {name: core, check: {type: tcp, address: "10.1.0.254:22"}, effect: down}
  - {name: peer, address: 10.1.0.2}
checks: {web: {type: tcp, address: "self:80"}, database: {type: tcp, address: "self:5432"}}
services: [{name: atm, vips: [10.255.0.10/32], order: [self, peer], via: [kernel], check: web}]
groups: [{name: payments, services: [atm], check: database, effect: down}]
`

// startWith returns a driver whose checks all pass.
func startWith(t *testing.T, text string, opts Options) *driver {
	t.Helper()
	d := &driver{Engine: New(newModel(t, text), opts, time.Unix(1e9, 0)), t: t}
	d.feed(d.checksAre("", checks.Up), peerSays(peerState(services.Ready, services.CodeHealthy), true))
	return d
}

// checksAre gives a state to the checks whose ID starts with a prefix.
func (d *driver) checksAre(prefix string, state checks.State) (events ChecksChanged) {
	for _, spec := range d.node.Model.Specs {
		if strings.HasPrefix(spec.ID, prefix) {
			events = append(events, checks.Event{ID: spec.ID, State: state})
		}
	}
	return events
}

func TestForecastRegressions(t *testing.T) {
	for failing, want := range map[string]string{
		"none": "", "link:backup": "", "link:core": "link core is down", "database": "group payments", "web": "refused",
	} {
		d := startWith(t, withLinksAndGroup, Options{})
		probed := map[string]checks.Member{}
		for _, event := range d.checksAre(failing, checks.Down) {
			probed[event.ID] = checks.Member{ID: event.ID, State: checks.Down, Why: "refused"}
		}
		got := d.ForecastRegressions(d.node.Model, probed)
		if (len(got) > 0) != (want != "") || (len(got) > 0 && !strings.Contains(got[0].Reason, want)) {
			t.Errorf("%s fails: got %+v, want %q", failing, got, want)
		}
	}
}

func TestOnlyTheRecoveryOfALinkStartsAHoldDown(t *testing.T) {
	d := startWith(t, withLinksAndGroup, Options{})
	journal := d.feed(d.checksAre("link:backup", checks.Down))
	if !slices.ContainsFunc(journal, func(e status.Entry) bool { return e.Event.Kind == "link" && e.Event.Code == "link-down" }) {
		t.Errorf("journal: %+v", journal)
	}
	d.feed(peerSays(activePeer, true))
	d.expect(time.Hour, services.Withdraw)
	d.feed(d.checksAre("link:backup", checks.Up))
	d.expect(59*time.Second, services.Withdraw)
	d.expect(2*time.Second, services.Announce)
}

const keptWhenDown = `
cluster: {insecure: true}
nodes: [{name: self, address: 10.1.0.1}, {name: peer, address: 10.1.0.2}]
services: [{name: atm, vips: [10.255.0.10/32], order: [self, peer], via: [kernel], all_down: keep, check: {type: tcp, address: "self:80"}}]
`

func TestReloadStoresHoldsOnlyIfOneEnds(t *testing.T) {
	d := startWith(t, keptWhenDown, Options{})
	if holds := d.Step(d.node.Now, Reloaded{newModel(t, keptWhenDown)}).Holds; holds != nil {
		t.Errorf("an unchanged configuration stores %v", holds)
	}
	holds := d.Step(d.node.Now, Reloaded{newModel(t, strings.Replace(keptWhenDown, "keep", "withdraw", 1))}).Holds
	if holds == nil || len(holds) > 0 {
		t.Errorf("without all_down: keep, the stored holds are %#v", holds)
	}
}

// After a restart, the last active node may resume a service that is down everywhere only if no other has served it since.
func TestTakeoverEndsTheRightToResume(t *testing.T) {
	stored := Options{Holds: map[string]StoredTerm{"atm": {Term: 1, Held: true}}}
	d := &driver{Engine: New(newModel(t, keptWhenDown), stored, time.Unix(1e9, 0)), t: t}
	d.feed(d.checksAre("", checks.Down), peerSays(activePeer, true))
	d.feed(peerSays(failedPeer, true))
	d.expect(time.Second, services.Withdraw)
}

// Two nodes that each said so would each leave the service to the other.
func TestOnlyTheElectedLastResortSaysThatItKeeps(t *testing.T) {
	d := startWith(t, keptWhenDown, Options{})
	failedToo := failedPeer
	failedToo.Announcing = true
	failedToo.Places = 1
	d.feed(d.checksAre("", checks.Down), peerSays(failedToo, true))
	if d.expect(0, services.Hold); d.node.Published.Services["atm"].Keeps {
		t.Error("it says so while it hands over")
	}
	d.feed(peerSays(failedPeer, true))
	if d.expect(0, services.Announce); !d.node.Published.Services["atm"].Keeps {
		t.Error("it does not say so as the last resort")
	}
}

func TestCheckReload(t *testing.T) {
	for name, tt := range map[string]struct {
		order       string
		active, far cluster.ServiceState
		liveness    cluster.Liveness // of far
		refused     bool
	}{
		"to a healthy node":       {"far", activeIn(1), healthyStandby(), cluster.Alive, false},
		"to an unchecked node":    {"far", activeIn(1), cluster.ServiceState{}, cluster.Alive, false},
		"to a failed node":        {"far", activeIn(1), failedPeer, cluster.Alive, true},
		"to a dead node":          {"far", activeIn(1), healthyStandby(), cluster.Dead, true},
		"to this node":            {"self", activeIn(1), failedPeer, cluster.Alive, false},
		"service is down already": {"far", failedPeer, failedPeer, cluster.Alive, false},
	} {
		r := restingRig(t, threeNodes(atm("peer")), Options{})
		r.send(r.says("peer", "atm", tt.active), r.says("far", "atm", tt.far), r.becomes("far", tt.liveness))
		r.equal(name, r.CheckReload(newModel(t, threeNodes(atm(tt.order)))) != nil, tt.refused)
	}
}

func TestAnnouncedIncludesAGuardedWithdrawal(t *testing.T) {
	want := map[string]bool{"atm": true}
	r := standbyRig(t)
	r.equal("standby", len(r.Announced()), 0)
	r.equal("active", activeRig(t).Announced(), want)
	r.equal("guarded", guardedRig(t).Announced(), want)
	r.equal("retaining", newRetainingDriver(t).Announced(), want)
}

// retire reloads as the daemon does when the order no longer names an announcing node: the service stays local.
func (r *rig) retire() Event {
	m, err := model.New(newModel(r.t, threeNodes(atm("peer"))).Config, "self", model.Extra{Holds: r.Announced()})
	if err != nil {
		r.t.Fatal(err)
	}
	return Reloaded{m}
}

func TestServiceRetiresOnceItsRouteIsGone(t *testing.T) {
	r := activeRig(t)
	r.send(r.retire())
	r.equal("while it announces", r.HasRetiredService(), false)
	r.stalled = true
	r.send(r.says("peer", "atm", activeIn(2)))
	r.wait(time.Minute)
	r.wantRoute("atm", noRoute)
	r.equal("while the router has its route", r.HasRetiredService(), false)
	r.send(hostHasVIP(false))
	r.equal("afterwards", r.HasRetiredService(), true)
	r.equal("a standby", standbyRig(t).HasRetiredService(), false)
}

func TestRetiringNodeCanUndoAGuardedWithdrawal(t *testing.T) {
	r := guardedRig(t)
	r.send(r.retire())
	r.equal("retired", r.HasRetiredService(), false)
	r.send(probesLost())
	r.wait(time.Second)
	r.send(probesReach("self"))
	r.wait(time.Minute)
	r.equal("announcing", r.published("atm").Announcing, true)
}

func TestExpectedRegressionIsHandedOver(t *testing.T) {
	r := activeRig(t)
	servable := func(node string) bool { return len(r.ServableKeys(node, services.Trial)) > 0 }
	r.equal("servable here, at the peer, outside the order", []bool{servable("self"), servable("peer"), servable("far")},
		[]bool{true, true, false})
	r.send(RegressionsApplied{{r.node.Model.Services[0], "refused"}})
	r.equal("handover", r.published("atm").Handover, cluster.HandoverAwaitingSuccessor)
	r.wantCode("atm", services.CodeCheckDown)
	r.equal("servable here, at the peer", []bool{len(r.ServableKeys("self", services.Stuck)) > 0, servable("peer")}, []bool{false, true})
	r.send(r.becomes("peer", cluster.Dead))
	r.equal("servable at a dead peer", servable("peer"), false)
}

func TestServiceThatIsDownCannotRegress(t *testing.T) {
	r := restingRig(t, threeNodes(atm("self, peer"), pos("self, peer")), Options{})
	r.send(r.checksAre("web", checks.Down))
	id := r.checksAre("app", checks.Down)[0].ID
	var got []string
	for _, each := range r.ForecastRegressions(r.node.Model, map[string]checks.Member{id: {ID: id, State: checks.Down, Why: "refused"}}) {
		got = append(got, each.Service.Name)
	}
	r.equal("regressions", got, []string{"pos"})
}

func TestAddedServiceUsesTheKnownChecksSessionsAndOverrides(t *testing.T) {
	r := activeRig(t)
	r.send(r.command(cluster.Intent{Kind: "pin", Subject: "service:pos", Arg: "self"}), r.says("peer", "pos", healthyStandby()))
	r.send(r.reload(threeNodes(atm("self, peer"), strings.Replace(pos("peer, self"), "app", "web", 1))))
	r.wantRoute("pos", bestRoute)
	r.wantCode("pos", services.CodeHealthy)
}

func TestRemovedServiceLeavesNoTimer(t *testing.T) {
	r := standbyRig(t)
	r.send(Stalled{time.Minute})
	r.send(r.checksAre("", checks.Up), r.reload(threeNodes(pos("peer"))), r.checksAre("", checks.Up))
	r.wait(30 * time.Second)
	r.equal("next wake-up", r.wake, time.Time{})
	if r.Service("atm") != nil || r.Service("pos") != nil {
		t.Error("a removed or remote service is reported as local")
	}
}

func TestRouteStaysExportedWhileItsUpdateIsReadBack(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*rig) Event
		want   bool
	}{
		"reload":    {func(r *rig) Event { return Reloaded{r.node.Model} }, true},
		"no update": {func(*rig) Event { return session(true) }, false},
		"new rank": {func(r *rig) Event {
			r.send(r.command(drainSelf()))
			return r.says("peer", "atm", activeIn(2))
		}, true},
	} {
		r := activeRig(t)
		r.send(tt.change(r))
		r.routers = announce.Pending
		r.send(ExportsChanged{atmVIP: r.readBack(new(r.routes["atm"]))})
		r.equal(name, r.Service("atm").Exported.All, tt.want)
	}
}

// The nodes count the wait for a new service from the first reload, but a reload of long ago cannot have added that service.
func TestNewServiceWaitsFromARecentReloadOnly(t *testing.T) {
	for age, want := range map[time.Duration]time.Duration{timing.ReloadWait / 2: timing.ReloadWait / 2, time.Hour: timing.ReloadWait} {
		r := activeRig(t)
		r.send(r.changes("peer", func(n *cluster.NodeView) { n.State.Digest = "reloaded" }))
		r.wait(age)
		r.send(r.says("peer", "pos", peerState(services.Unknown, services.CodeSettling)))
		r.send(r.reload(threeNodes(atm("self, peer"), pos("far, self, peer"))))
		r.send(r.checksAre("", checks.Up))
		r.wait(want - time.Second)
		r.wantRoute("pos", noRoute)
		r.wait(2 * time.Second)
		r.wantRoute("pos", bestRoute)
	}
}
