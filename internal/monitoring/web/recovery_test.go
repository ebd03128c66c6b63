package web

import (
	"strings"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/report"
	"rhid/services"
)

func TestAlarmOfAnEndedOutageLeavesTheHeadline(t *testing.T) {
	moved := func(ago int) history {
		return history{held: []control.Held{{Service: "atm", Node: "a1", From: before(ago)}}}
	}
	restored := history{summary: journal.Summary{Outages: []journal.Outage{{Service: "atm", LastGood: before(3), Restored: before(1)}}}}
	for name, tt := range map[string]struct {
		past         history
		fails, isRed bool
	}{
		"it has just moved":              {past: moved(1)},
		"it has recovered in place":      {past: restored},
		"it fails at its successor too":  {past: moved(1), fails: true, isRed: true},
		"the alarm outlasts the refresh": {past: moved(6), isRed: true},
	} {
		for _, code := range []string{control.AlarmUnreachable, control.AlarmClientsFailing, control.AlarmNoHolder} {
			s := twoSites(t)
			s.Alarms = serviceAlarms(code, "atm")
			if tt.fails {
				s.View.Nodes[0].State.Services["atm"] = cluster.ServiceState{}
				s.Services[0].Short = s.Now
			}
			v := newViewWith(s, tt.past, "")
			v.Reports = []host{{Node: "a2", Local: &report.Local{Alarms: serviceAlarms(code, "atm")}}}
			v.groupAlarms()
			if isRed := v.Colour() == "red"; isRed != tt.isRed || (v.Raised > 0) != tt.isRed {
				t.Errorf("%s, %s: the page is %s, with %d alarms", name, code, v.Colour(), v.Raised)
			}
		}
	}
}

func TestHeadlineNamesNoSuccessorThatMayBeLostToo(t *testing.T) {
	for name, change := range map[string]func(*control.Service){
		"only the routers still have its route": func(s *control.Service) { s.Holders = nil },
		"its probes have just been lost": func(s *control.Service) {
			s.State = control.StateUnverified
			s.Delivery = control.DeliveryUnverified
			s.Evidence = []control.Evidence{{State: control.StateUnverified, Basis: control.BasisUnconfirmedLoss}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			v := &view{}
			v.addMoved("atm", "lb-1", "lb-2", time.Second)
			change(&v.Status.Services[0])
			v.Status.Alarms = []control.Alarm{alarmOn("lb-1", "", control.AlarmNodeDead, "")}
			wantHeadline(t, v, "lb-1 is down", "lb-1 已失联")
		})
	}
}

// drainEverywhere drains all services on every node.
func drainEverywhere(s *report.Snapshot) {
	for place := range s.View.Nodes {
		takeOut(s, place, cluster.Alive, services.Out, services.CodeDrained)
		clear(s.View.Nodes[place].State.Services)
	}
	for i := range s.Services {
		s.Services[i].Plan.Wanted = 0
		s.Services[i].Plan.Candidates[0].Chosen = false
	}
}

func TestDrainedServiceHasNoFailedNodes(t *testing.T) {
	s := twoSites(t)
	drainEverywhere(s)
	v := newView(s, "")
	v.groupAlarms()
	wantOnPage(t, "en", v, `role="status">An operator has drained atm, pos`, "rhid undrain", `id="map"`,
		`class="drained first"`, "1</b> drained<", "2</b> drained<", "3</b> drained<", "4</b> drained<")
	wantOnPage(t, "zh", v, `role="status">运维人员已排空 atm, pos`, "rhid undrain", `id="map"`, "4</b> 已排空<")
	if len(v.faults) > 0 {
		t.Errorf("a drain has the faults %+v", v.faults)
	}
}

func TestSuccessorLacksARouterOnlyIfItIsUnfit(t *testing.T) {
	for fitness, want := range map[services.Fitness][2]string{
		services.Ready: {"taking over", "接管中"}, services.Stuck: {"no router", "无路由器"},
	} {
		for _, isElected := range []bool{true, false} { // A standby announces before its election if the active node is silent.
			s := twoSites(t)
			s.View.Nodes[1].State.Services["atm"] = cluster.ServiceState{Announcing: true, Of: 1}
			candidates := s.Services[0].Plan.Candidates
			candidates[0].Chosen = !isElected
			candidates[1].Chosen = isElected
			candidates[1].Fitness = fitness
			v := newView(s, "atm")
			wantOnPage(t, "en", v, `class="`+strings.ReplaceAll(want[0], " ", "-"), "2</b> "+want[0]+"<")
			wantOnPage(t, "zh", v, "2</b> "+want[1]+"<")
		}
	}
}

func TestRouterThatReportsNothingLooksHealthy(t *testing.T) {
	v := newView(twoSites(t), "")
	v.Reports = []host{{Node: "a1", Local: &report.Local{Routers: []report.Router{
		{Name: "silent", State: report.Established, Sent: 1}, {Name: "confirms", State: report.Established, Accepted: 2, Refused: 1},
	}}}}
	wantOnPage(t, "en", v, ">silent<", `"Routes sent">1<`, `"Refused">0</td><td> </td>`,
		">confirms<", `"Routes sent">3<`, `"Refused">1<`, "confirmed by the router: 2")
}
