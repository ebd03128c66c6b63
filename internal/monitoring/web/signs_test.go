package web

import (
	"html"
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/monitoring/report"
	"rhid/services"
)

// twoSites returns a healthy cluster, as a1 sees it. The services atm and pos are active on a1.
func twoSites(t *testing.T) *report.Snapshot {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(`
cluster: {insecure: true}
bgp: {asn: 65010}
sites:
- {name: a, routers: [{name: core-a, address: 10.1.0.1, asn: 65000}]}
- {name: b, routers: [{name: core-b, address: 10.2.0.1, asn: 65000}]}
nodes:
- {name: a1, site: a, address: 10.1.0.11}
- {name: a2, site: a, address: 10.1.0.12}
- {name: b1, site: b, address: 10.2.0.11}
- {name: b2, site: b, address: 10.2.0.12}
checks: {echo: {type: tcp}}
services:
- {name: atm, vips: [10.200.0.1/32], ports: [443], check: echo, servers: {addresses: ["10.9.0.1:80"]}}
- {name: pos, vips: [10.200.0.2/32], ports: [443], check: echo, servers: {addresses: ["10.9.0.2:80"]}}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "a1", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	s := &report.Snapshot{Now: faultTime(), Phase: "running", Model: m, View: &cluster.View{}}
	for _, service := range m.Services {
		s.Services = append(s.Services, report.Service{Model: service, Plan: services.Decision{Service: service.Name, Wanted: 1}})
	}
	for place, n := range cfg.Nodes {
		state := &cluster.State{Services: map[string]cluster.ServiceState{}}
		for i := range s.Services {
			isActive := place == 0
			state.Services[s.Services[i].Model.Name] = cluster.ServiceState{Announcing: isActive}
			s.Services[i].Plan.Candidates = append(s.Services[i].Plan.Candidates, services.Candidate{
				Node: n.Name, Site: n.Site, Place: place, Alive: true, Fitness: services.Ready, Chosen: isActive, Holds: isActive,
			})
		}
		s.View.Nodes = append(s.View.Nodes, cluster.NodeView{
			Name: n.Name, Site: n.Site, Liveness: cluster.Alive, State: state,
		})
	}
	return s
}

// takeOut makes a node unfit for all services, at the time of the snapshot.
func takeOut(s *report.Snapshot, place int, liveness cluster.Liveness, fitness services.Fitness, code services.Code) {
	s.View.Nodes[place].Liveness = liveness
	s.View.Nodes[place].Since = s.Now
	for i := range s.Services {
		c := &s.Services[i].Plan.Candidates[place]
		c.Alive = liveness == cluster.Alive
		c.Fitness = fitness
		c.Reason.Code = code
	}
}

func TestHeadlineShowsAFailedNodeBeforeItsAlarm(t *testing.T) {
	const absent = services.CodeNodeAbsent
	for name, tt := range map[string]struct {
		places                        []int
		liveness                      cluster.Liveness
		fitness                       services.Fitness
		code                          services.Code
		class, english, chinese, role string
	}{
		"a dead node": {[]int{2}, cluster.Dead, services.Out, absent, "banner amber", "b1 is down", "b1 已失联", "failed"},
		"a lost site": {[]int{2, 3}, cluster.Dead, services.Out, absent, "banner amber site-lost", "Site b is lost", "站点 b 已失联", "failed"},
		"a failed check": {
			[]int{1}, cluster.Alive, services.Out, services.CodeCheckDown, "banner amber", "a2 cannot serve atm, pos", "a2 无法提供 atm, pos", "failed",
		},
		"a stopped node": {[]int{1}, cluster.Left, services.Out, absent, "banner amber", "rhid is stopped on a2", "a2 上的 rhid 已停止", "stopped"},
		"a stopping node": {
			[]int{1}, cluster.Alive, services.Drained, services.CodeStopping,
			"banner amber", "rhid is stopping on a2", "a2 上的 rhid 正在停止", "stopping",
		},
		"a node that never came": {
			[]int{3}, cluster.Unknown, services.Out, absent, "alarm amber", "Nothing has been heard from b2", "尚未收到 b2 的消息", "failed",
		},
		"a site that never came": {
			[]int{2, 3}, cluster.Unknown, services.Out, absent, "banner amber site-lost", "Site b does not respond", "站点 b 没有响应", "failed",
		},
		"a drain is no fault": {
			[]int{1}, cluster.Alive, services.Drained, services.CodeDrained, "alarm grey", "Unverified: atm, pos", "未验证：atm, pos", "drained",
		},
		"nor is maintenance": {
			[]int{1}, cluster.Alive, services.Out, services.CodeMaintenance, "alarm grey", "Unverified: atm, pos", "未验证：atm, pos",
			"under maintenance",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := twoSites(t)
			for _, place := range tt.places {
				takeOut(s, place, tt.liveness, tt.fitness, tt.code)
			}
			v := newView(s, "")
			v.groupAlarms()
			if v.Raised > 0 {
				t.Fatalf("the fault has an alarm already: %+v", v.Status.Alarms)
			}
			wantOnPage(t, "en", v, `<body class="`+tt.class+`">`, `role="status">`+tt.english+"<", "</b> "+tt.role+"<",
				`id="why"`, "<td>"+tt.role+"<")
			wantOnPage(t, "zh", v, `role="status">`+tt.chinese+"<")
		})
	}
}

func TestLostSiteLeadsAndIsMarkedInTheMap(t *testing.T) {
	s := twoSites(t)
	takeOut(s, 2, cluster.Dead, services.Out, services.CodeNodeAbsent)
	takeOut(s, 3, cluster.Dead, services.Out, services.CodeNodeAbsent)
	s.Now = s.Now.Add(time.Minute)
	s.Alarms = serviceAlarms(control.AlarmNoStandby, "atm")
	v := newView(s, "")
	v.groupAlarms()
	wantOnPage(t, "en", v, "<title>Site b is lost", "2 of 4 nodes up", "lost: site b", ">site b (b1, b2)<", `id="map"`, "× lost")
	wantOnPage(t, "zh", v, "<title>站点 b 已失联", ">站点 b（b1, b2）<")
}

func TestHeadlineShowsWhatIsRedInTheOtherTables(t *testing.T) {
	reportOfA2 := func(l report.Local) func(*view) {
		return func(v *view) { v.Reports = []host{{Node: "a2", Local: &l}} }
	}
	for want, change := range map[string]func(*view){
		"A router session is down: core-a on a2": reportOfA2(report.Local{Routers: []report.Router{{Name: "core-a", State: "active"}}}),
		"A BFD session is down: core-a on a2": reportOfA2(report.Local{
			Routers: []report.Router{{Name: "core-a", State: report.Established, BFD: "down"}},
		}),
		"The health check echo fails on a2": reportOfA2(report.Local{
			Checks: map[string][]checks.Status{"atm": {{ID: "echo", State: checks.Down}}},
		}),
		"The server atm/web is down": func(v *view) {
			at := []control.ServerAt{{Node: "a1", State: checks.ServerDown}, {Node: "a2", State: checks.ServerDown}}
			v.allServers = []control.Server{{Services: []string{"atm"}, Backend: "atm", Name: "web", Nodes: at}}
		},
	} {
		v := newView(twoSites(t), "a search that hides every service")
		change(v)
		v.groupAlarms()
		wantOnPage(t, "en", v, ` amber">`, `role="status">`+html.EscapeString(want)+"<")
	}
}

func TestRefusedNodeDoesNotJudgeItsPeers(t *testing.T) {
	s := twoSites(t)
	takeOut(s, 0, cluster.Alive, services.Stuck, services.CodeRefused)
	takeOut(s, 2, cluster.Unknown, services.Out, services.CodeNodeAbsent)
	takeOut(s, 3, cluster.Unknown, services.Out, services.CodeNodeAbsent)
	s.Alarms = []control.Alarm{{Code: "wrong-identity", What: "a1"}}
	v := newView(s, "")
	v.groupAlarms()
	wantOnPage(t, "en", v, `role="status">A sender has the wrong identity`)
}
