package web

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
)

// newView returns the page of a node without a journal.
func newView(s *report.Snapshot, find string) *view { return newViewWith(s, history{}, find) }

func serviceAlarms(code string, names ...string) []control.Alarm {
	var alarms []control.Alarm
	for _, name := range names {
		alarms = append(alarms, control.Alarm{Code: code, What: name, Service: name})
	}
	return alarms
}

func TestHeadlineShowsTheWorstCondition(t *testing.T) {
	for _, tt := range []struct {
		alarms                  []control.Alarm
		class, english, chinese string
	}{
		{serviceAlarms(control.AlarmCannotServe, "s1"), "banner amber", "Reduced redundancy: s1", "冗余降低：s1"},
		{serviceAlarms(control.AlarmNoStandby, "s2", "s3"), "banner amber", "No standby: s2, s3", "无备节点：s2, s3"},
		{serviceAlarms(control.AlarmNoStandby, "s0", "s1", "s2", "s3"), "banner amber", "No standby: 4 services", "无备节点：4 个服务"},
		{serviceAlarms(control.AlarmNoHolder, "s3"), "banner red", "Outage: s3", "中断：s3"},
		{serviceAlarms(control.AlarmNoHolder, "s0", "s1", "s2", "s3"), "banner red total", "Total outage", "全部中断"},
	} {
		snap := busy(t, 4)
		snap.Alarms = append(serviceAlarms(control.AlarmCannotServe, "s1"), tt.alarms...)
		v := newView(snap, "a search that hides every service")
		wantOnPage(t, "en", v, `<body class="`+tt.class+`">`, ">"+tt.english+"<")
		wantOnPage(t, "zh", v, ">"+tt.chinese+"<")
	}
}

func TestSearchAndProblemsComeFirst(t *testing.T) {
	snap := busy(t, 200)
	snap.Alarms = append(serviceAlarms(control.AlarmNoStandby, "s150"), serviceAlarms(control.AlarmNoHolder, "s199")...)
	snap.Services[199].Short = snap.Now
	snap.Services[150].Plan.Wanted = 2
	v := newView(snap, "")
	v.groupAlarms()
	wantOnPage(t, "en", v, `id="search"`, ">no-holder<", ">no-standby<", ">wanted-not-actual<", "Likewise: ", ", 95 more<",
		`"service red"`, ">s199</a>", `"service amber"`, ">s150</a>", ">s0</a>", "140 more services")
}

func TestSearch(t *testing.T) {
	snap := busy(t, 200)
	snap.Services[170].Model.Conf.Description = "ATM 自助取款"
	for query, want := range map[string][]string{
		" S199 ": {"s199"}, "取款\u3000atm": {"s170"}, "10.200.0.181": {"s180"}, "atm s199": nil,
	} {
		var got []string
		for _, r := range newView(snap, query).Services {
			got = append(got, r.Service.Name)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%q (-want +got):\n%s", query, diff)
		}
	}
}

func TestDescriptionsAreShownAsWritten(t *testing.T) {
	snap := busy(t, 1)
	snap.View.Nodes[0].Site = "bj"
	snap.Model.Config.Sites[0].Description = "北京机房"
	snap.Model.Config.Nodes[0].Description = "<rack 4>"
	snap.Services[0].Model.Conf.Description = "صراف آلي"
	wantOnPage(t, "zh", newView(snap, ""), ">bj<", ">北京机房<", ">lb-1<", ">&lt;rack 4&gt;<", ">s0<", "<bdi>صراف آلي</bdi>")
}

func TestTimelineHasALegend(t *testing.T) {
	v := newView(busy(t, 1), "")
	v.timeline([]control.Held{{Service: "s0", Node: "lb-1"}})
	wantOnPage(t, "en", v, `class="legend"`, ">announced<", `class="behind"`, "another node ranks higher",
		`class="nobody"`, "clients not served")
}

func TestPeerAlarmIsListedUnderItsNode(t *testing.T) {
	snap := busy(t, 1)
	snap.PeerAlarms = []control.Alarm{{Code: control.AlarmLinkDown, What: "wan", Node: "lb-2", Detail: "40% loss"}}
	v := newView(snap, "")
	v.Reports = []host{{Node: "lb-2", Local: &report.Local{Alarms: snap.PeerAlarms}}}
	v.groupAlarms()
	wantOnPage(t, "en", v, ">wan on lb-2<", "40% loss")
}

func TestCriticalAlarmOutranksAmber(t *testing.T) {
	snap := busy(t, 1)
	snap.VIPs = nil // they raise a critical alarm of their own
	for code, class := range map[string]string{control.AlarmLinkDown: "banner amber", control.AlarmStranger: "banner red"} {
		snap.Alarms = append(serviceAlarms(control.AlarmNoStandby, "s0"), control.Alarm{Code: code})
		v := newView(snap, "")
		v.groupAlarms()
		wantOnPage(t, "en", v, `<body class="`+class+`">`)
	}
}
