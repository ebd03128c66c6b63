package drill

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
)

// runDrill moves atm from a1 to a2, one step a second, and back after a minute.
func runDrill(t *testing.T, observer string) *rig {
	t.Helper()
	r := newRig(t, routed, observer)
	r.says("b1", "atm", probing(standby(), "a1"))
	r.follow(drillOf("atm", "a1"))
	detected, lingering := drilled(), drilled()
	detected.Announcing = true
	detected.Places = 1
	lingering.Left = "router r1"
	for i, step := range []struct {
		node  string
		state cluster.ServiceState
	}{{"a1", active()}, {"a1", detected}, {"a1", lingering}, {"a1", drilled()}, {"a2", active()}, {"b1", probing(standby(), "a2")}} {
		r.says(step.node, "atm", step.state)
		r.measure(time.Duration(i)*time.Second, "atm", elected("a2"))
		r.FinishIfDue()
	}
	r.at(drillLength)
	r.follow()
	r.says("a1", "atm", active())
	r.measure(drillLength+time.Second, "atm", elected("a1"))
	r.FinishIfDue()
	return r
}

func TestReportOfACompletedDrill(t *testing.T) {
	r := runDrill(t, "a1")
	expected := r.node.Config().EstimateOutages(r.services["atm"].Model.Conf, "a1", "a2")
	want := &Record{Clock: 7, Origin: "a1", Report: control.DrillReport{
		ID: "d1", Subject: "service:atm", Who: "alice", Why: "exercise", Observer: "a1", Started: injectedAt(),
		For: *seconds(60), RTO: *seconds(10), Restored: seconds(60), Outcome: "completed", Verdict: "unverified", Victims: []string{"a1"},
		Services: []control.DrillService{{
			Service: "atm", From: []string{"a1"}, TakenOverBy: []string{"a2"}, Standbys: []string{"a2"}, ServedBy: []string{"a2"},
			Detection: seconds(1), Withdrawal: seconds(3), Takeover: seconds(4), Return: seconds(61),
			Expected: &expected, RealDetection: checks.Millis(time.Duration(expected.FailedCheck.DetectionMS) * time.Millisecond),
			Sites: []control.DrillSite{
				{Site: "a", Unverified: true, Detail: "no path probe from this site was answered, before or during the drill"},
				{Site: "b", Reachable: seconds(5), Node: "a2"},
			},
		}},
		Timeline: []control.DrillEvent{
			{Step: "injected", Node: "a1"},
			{At: *seconds(1), Step: "detected", Service: "atm", Node: "a1"},
			{At: *seconds(3), Step: "withdrawn", Service: "atm", Node: "a1"},
			{At: *seconds(4), Step: "taken_over", Service: "atm", Node: "a2"},
			{At: *seconds(5), Step: "reachable", Service: "atm", Node: "a2", Site: "b"},
			{At: *seconds(60), Step: "restored"},
			{At: *seconds(61), Step: "returned", Service: "atm", Node: "a1"},
		},
	}}
	_, got := r.TakeEffects()
	if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(control.DrillReport{}, "Simulated", "Measured")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestOneNodeJournalsTheMeasurements(t *testing.T) {
	all := []string{
		"started d1: for 1m0s, by alice on a1: exercise",
		"restored d1: ran its full time",
		"measured d1: atm from a1 to a2: detection 1s; withdrawal 3s; takeover 4s; " +
			"reachable from a not observed; reachable from b 5s; return 1m1s",
		"completed d1: RTO of 10s unverified",
	}
	for observer, want := range map[string][]string{"a1": all, "b1": slices.Concat(all[:2], all[3:])} {
		r := runDrill(t, observer)
		for _, entry := range r.node.Journal {
			if e := entry.Event; e.Kind != control.EventDrill || e.Subject != "service:atm" || e.Who != "alice" || !e.Drill {
				t.Errorf("not marked as part of the drill: %+v", e)
			}
		}
		if diff := cmp.Diff(want, r.journal()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", observer, diff)
		}
	}
}

func TestTimelineOfAnAbortedDrill(t *testing.T) {
	r := newRig(t, routed, "a1")
	r.follow(drillOf("atm", "a1"))
	r.at(time.Second)
	r.follow(endOf("d1"))
	want := []control.DrillEvent{
		{Step: "injected", Node: "a1"}, {At: *seconds(1), Step: "aborted", Detail: "stopped"}, {At: *seconds(1), Step: "restored"},
	}
	if diff := cmp.Diff(want, r.Report().Report.Timeline); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestNodeDrillStandsForASilentHost(t *testing.T) {
	r := newRig(t, routed, "a1")
	r.follow(replicated(&spec{ID: "d1", Subject: "node:a1", Victims: map[string][]string{"a1": nil}}))
	got := r.measured()
	if time.Duration(got.RealDetection).Milliseconds() != got.Expected.SilentHost.DetectionMS || !got.Assumed {
		t.Errorf("detection %s, assumed %t; expected %+v", got.RealDetection, got.Assumed, got.Expected)
	}
}

func TestNoEstimateAfterAReloadRemovesANode(t *testing.T) {
	for removed, kept := range map[string]string{"a1": "a2", "a2": "a1"} {
		r := newRig(t, routed, "b1")
		r.follow(drillOf("atm", "a1"))
		r.node.Model.Config = parse(t, `
cluster: {insecure: true}
nodes: [{name: b1, address: 10.2.0.1}, {name: `+kept+`, address: 10.1.0.1}]
services: [{name: atm, vips: [10.255.0.10/32], via: [kernel], check: {type: tcp, address: "self:80"}}]
`)
		if got := r.measured(); got.Expected != nil {
			t.Errorf("without %s: %+v", removed, got.Expected)
		}
	}
}
