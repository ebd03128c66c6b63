package failover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/failover/status"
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
		d, probed := startWith(t, withLinksAndGroup, Options{}), map[string]checks.Member{}
		for _, event := range d.checksAre(failing, checks.Down) {
			probed[event.ID] = checks.Member{ID: event.ID, State: checks.Down, Why: "refused"}
		}
		got := d.ForecastRegressions(d.node.Model, probed)
		if (len(got) > 0) != (want != "") || len(got) > 0 && !strings.Contains(got[0].Reason, want) {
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
	stored := Options{Holds: map[string]Hold{"atm": {Term: 1, Held: true}}}
	d := &driver{Engine: New(newModel(t, keptWhenDown), stored, time.Unix(1e9, 0)), t: t}
	d.feed(d.checksAre("", checks.Down), peerSays(activePeer, true))
	d.feed(peerSays(failedPeer, true))
	d.expect(time.Second, services.Withdraw)
}

// Two nodes that each said so would each leave the service to the other.
func TestOnlyTheElectedLastResortSaysThatItKeeps(t *testing.T) {
	d, failedToo := startWith(t, keptWhenDown, Options{}), failedPeer
	failedToo.Announcing, failedToo.Places = true, 1
	d.feed(d.checksAre("", checks.Down), peerSays(failedToo, true))
	if d.expect(0, services.Hold); d.node.Published.Services["atm"].Keeps {
		t.Error("it says so while it hands over")
	}
	d.feed(peerSays(failedPeer, true))
	if d.expect(0, services.Announce); !d.node.Published.Services["atm"].Keeps {
		t.Error("it does not say so as the last resort")
	}
}
