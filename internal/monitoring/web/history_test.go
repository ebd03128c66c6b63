package web

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/services"
)

func before(seconds int) time.Time { return faultTime().Add(-time.Duration(seconds) * time.Second) }

func TestOutagesHaveTheirLength(t *testing.T) {
	v := newView(twoSites(t), "")
	ended := func(service string, ago int, seconds float64) journal.Outage {
		restored := before(ago).Add(time.Duration(seconds * float64(time.Second)))
		return journal.Outage{Service: service, LastGood: before(ago), Restored: restored, Seconds: seconds}
	}
	v.summary.Outages = []journal.Outage{
		ended("atm", 500, 0.04), ended("atm", 400, 2.3), ended("atm", 300, 75),
		{Service: "pos", LastGood: before(600), Seconds: 600, Ongoing: true},
	}
	v.Status.Services[1].State = control.StateDown
	v.Status.Services[1].Delivery = control.DeliveryFailed
	v.summary.Outages[1].Blame = control.Blame{Cause: control.OutageOfSite, Site: "a"}
	v.summary.Outages[2].Cause = "words of an earlier release"
	v.summary.Outages[3].Blame = control.Blame{Cause: control.OutageOfProxy, Node: "a1"}
	v.listOutages()
	v.events(nil)
	v.timeline(nil)
	wantOnPage(t, "en", v, "pos down for 10m00s:", "Cause: the proxy on a1 failed", `id="held"`, "outage: 1m17s",
		`id="outages"`, "10m00s so far", ">1m15s<", ">2.3s<", ">0.04s<",
		`id="events"`, "Clients of atm were not served for 1m15s", "for 2.3s: site a was lost", "for 0.04s")
	wantOnPage(t, "zh", v, "pos 中断，已持续 10分00秒", "原因：a1 上的代理故障", `id="held"`, "站点 a 失联或被隔离",
		`id="outages"`, "a1 上的代理故障", `class="quote" translate="no">words of an earlier release`, ">2.3秒<", "站点 a 失联或被隔离",
		"atm 的客户端中断了 2.3秒：站点 a 失联或被隔离")

	for ago := range maxOutages {
		v.summary.Outages = append(v.summary.Outages, ended("atm", 100-2*ago, 1))
	}
	v.listOutages()
	wantOnPage(t, "en", v, "10m00s so far", "Earlier outages that are not listed: 4.")
}

func TestRouteIsABackupOnlyBesideABetterOne(t *testing.T) {
	for name, tt := range map[string]struct {
		held []control.Held
		want []string
	}{
		"the journal lacks the change of its rank": {
			[]control.Held{{Node: "a1", Rank: 4, From: before(100)}}, []string{"a1 0+100"},
		},
		"it outlasts the better route": {
			[]control.Held{{Node: "a2", From: before(100), To: before(60)}, {Node: "b2", Rank: 4, From: before(80), To: before(10)}},
			[]string{"a2 0+40", "b2 20+20 behind", "b2 40+50"},
		},
		"a better route comes and goes": {
			[]control.Held{{Node: "a2", Rank: 1, From: before(100), To: before(10)}, {Node: "b2", From: before(80), To: before(60)}},
			[]string{"a2 0+20", "a2 20+20 behind", "a2 40+50", "b2 20+20"},
		},
		"the journal lacks the end of a dead node's route": {
			[]control.Held{{Node: "b1", From: before(100)}, {Node: "a1", Rank: 4, From: before(50)}}, []string{"a1 50+50", "b1 0+50"},
		},
	} {
		s := twoSites(t)
		takeOut(s, 2, cluster.Dead, services.Out, services.CodeNodeAbsent)
		s.View.Nodes[2].Since = before(50)
		v := newView(s, "atm")
		for i := range tt.held {
			tt.held[i].Service = "atm"
		}
		v.timeline(v.reconcile(tt.held))
		var got []string
		for _, each := range v.Tracks {
			for _, b := range each.Bars {
				line := fmt.Sprintf("%s %.0f+%.0f", each.Node, b.X, b.Width)
				if b.Behind {
					line += " behind"
				}
				got = append(got, line)
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestTimelineSaysWhatItLacks(t *testing.T) {
	s := twoSites(t)
	s.Started = before(20)
	v := newView(s, "atm")
	v.summary.Unobserved = []journal.Period{{From: s.Now.Add(-timelineWindow), To: before(100)}, {From: before(50), To: before(20)}}
	v.timeline([]control.Held{{Service: "atm", Node: "a1"}})
	if !v.Ticks[0].Equal(before(100)) {
		t.Errorf("the timeline begins at %v, want at the first record", v.Ticks[0])
	}
	wantOnPage(t, "en", v, "records are missing", "rhid on a1 has run only since", `x="50%" width="30%" height="100%" class="gap"`)
	wantOnPage(t, "zh", v, "可能缺少此前的历史")

	if v.Started = s.Now.Add(-timelineWindow); v.HasShortHistory() {
		t.Error("a node that has run for the whole timeline says that it lacks history")
	}
}

func TestRestartedNodeShowsNoOutageFromMissingRecords(t *testing.T) {
	ownRecord := control.Event{Node: "a1", Time: before(300)}
	peerRecord := control.Event{Node: "a2", Time: before(500)}
	for name, tt := range map[string]struct {
		recorded []control.Event
		b1       cluster.Liveness
		want     []float64
	}{
		"it has all records":        {[]control.Event{ownRecord, peerRecord}, cluster.Alive, []float64{1, 2, 30, 4}},
		"it has lost its journal":   {[]control.Event{peerRecord}, cluster.Alive, []float64{10, 4}},
		"a peer cannot give it any": {[]control.Event{ownRecord, peerRecord}, cluster.Dead, []float64{1, 10, 4}},
	} {
		s := twoSites(t)
		s.Started = before(100)
		s.View.Nodes[2].Liveness = tt.b1
		v := newView(s, "")
		v.summary.Outages = []journal.Outage{
			{LastGood: before(400), Seconds: 1}, {LastGood: before(200), Seconds: 2},
			{LastGood: before(120), Seconds: 30}, {LastGood: before(50), Seconds: 4},
		}
		v.distrustBlindTime(tt.recorded)
		var got []float64
		for _, o := range v.summary.Outages {
			got = append(got, o.Seconds)
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: the outages' lengths (-want +got):\n%s", name, diff)
		}
	}
}
