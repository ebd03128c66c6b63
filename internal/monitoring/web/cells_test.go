package web

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
	"rhid/services"
)

// viewOf returns the page of one service. Its takeover order is lb-2, lb-3, lb-1; lb-2 is active, and lb-1 has failed.
func viewOf(s control.Service) *view {
	s.Name = "atm"
	s.Holders = append(s.Holders, control.Holder{Node: "lb-2"})
	s.Roles = map[string]control.Role{"lb-1": control.RoleFailed, "lb-2": control.RoleActive, "lb-3": control.RoleStandby}
	e := control.Explanation{Service: s, Decision: services.Decision{Candidates: []services.Candidate{
		{Node: "lb-2", Place: 0, Alive: true, Fitness: services.Ready, Chosen: true},
		{Node: "lb-3", Place: 1, Alive: true, Fitness: services.Ready},
		{Node: "lb-1", Place: 2, Alive: true, Fitness: services.Out},
	}}}
	v := &view{Known: true, Status: control.Status{Node: "lb-1", Services: []control.Service{s}}}
	v.columns([]control.Node{{Name: "lb-1", Site: "bj"}, {Name: "lb-2", Site: "bj"}, {Name: "lb-3", Site: "sh"}})
	v.assessServices()
	v.Services = []row{{Explanation: e, Cells: v.cells(&e, false), Evidence: v.evidenceRows(&s)}}
	return v
}

func TestMapHasTheTakeoverOrderAndALegend(t *testing.T) {
	v := viewOf(control.Service{State: control.StateUp})
	wantOnPage(t, "en", v, ">3</b> failed", ">1</b> active", ">2</b> standby<small>takes over next",
		`id="map-legend"`, "place in the takeover order", "active, serving", "active, clients fail", "cannot take over")
	wantOnPage(t, "zh", v, ">3</b> 故障", ">1</b> 主节点", ">2</b> 备节点<small>下一个接管", `id="map-legend"`, "接管次序")
}

func TestOnlyTheNodeWhoseClientsFailIsMarked(t *testing.T) {
	at := func(state control.ServiceState, nodes ...string) control.Evidence {
		return control.Evidence{State: state, Nodes: nodes}
	}
	const up, down = control.StateUp, control.StateDown
	for name, tt := range map[string]struct {
		delivery control.Delivery
		evidence []control.Evidence
		want     string
	}{
		"served":                 {control.DeliveryServed, []control.Evidence{at(up, "lb-2")}, "served"},
		"no evidence":            {control.DeliveryUnverified, nil, "unverified"},
		"its clients fail":       {control.DeliveryFailed, []control.Evidence{at(down, "lb-2")}, "failed"},
		"the probes are lost":    {control.DeliveryFailed, []control.Evidence{at(down)}, "failed"},
		"one of two ports fails": {control.DeliveryPartial, []control.Evidence{at(up, "lb-2"), at(down, "lb-2")}, "partial"},
		"another node fails":     {control.DeliveryPartial, []control.Evidence{at(up, "lb-2"), at(down, "lb-9")}, "served"},
	} {
		var got []string
		for _, c := range viewOf(control.Service{Delivery: tt.delivery, Evidence: tt.evidence}).Services[0].Cells {
			got = append(got, c.Class())
		}
		if diff := cmp.Diff([]string{"out", "holder clients-" + tt.want, "next"}, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	v := viewOf(control.Service{State: down, Delivery: control.DeliveryFailed})
	wantOnPage(t, "en", v, `active<small class="verdict">× clients fail here`)
	wantOnPage(t, "zh", v, `主节点<small class="verdict">× 客户端在此失败`)
}

// Gossip has only this node's count and the retained connections, which must not hide the active node's.
func TestMapCountsTheConnectionsOfEveryNode(t *testing.T) {
	v := viewOf(control.Service{
		State: control.StateUp, Delivery: control.DeliveryServed,
		Connections: []control.Connections{{Node: "lb-1", Count: 3}, {Node: "lb-3", Count: 7, Retained: true}},
	})
	counting := func(node string, count int) host {
		return host{Node: node, Local: &report.Local{Connections: map[string]int{"atm": count}}}
	}
	v.Reports = []host{counting("lb-1", 3), counting("lb-2", 621), counting("lb-3", 7)}
	v.countConnections()
	wantOnPage(t, "en", v, ">connections: 3<", ">connections: 621<", ">retained connections: 7<")
	wantOnPage(t, "zh", v, ">连接：3<", ">连接：621<", ">保留的连接：7<")

	v.Reports[1] = host{Node: "lb-2", Local: &report.Local{}, Missing: "does not answer"}
	v.countConnections()
	wantOnPage(t, "en", v, "active<small>connections not counted<")
}

// The service is active on lb-2 and lb-3, and the evidence shows that lb-2 serves port 443.
func TestEachCellIsJudgedByItsOwnEvidence(t *testing.T) {
	const served, unverified, failed = control.DeliveryServed, control.DeliveryUnverified, control.DeliveryFailed
	for name, tt := range map[string]struct {
		delivery control.Delivery
		other    control.Evidence
		want     [2]control.Delivery
	}{
		"nobody probes the other site": {
			unverified, control.Evidence{Port: 443, State: control.StateUnverified}, [2]control.Delivery{served, unverified},
		},
		"nobody probes another port": {
			unverified, control.Evidence{Port: 53, State: control.StateUnverified}, [2]control.Delivery{unverified, unverified},
		},
		"the other site's probes are lost": {
			control.DeliveryPartial, control.Evidence{Port: 443, State: control.StateDown}, [2]control.Delivery{served, failed},
		},
		"both sites reach lb-2": {
			served, control.Evidence{Port: 443, State: control.StateUp, Nodes: []string{"lb-2"}}, [2]control.Delivery{served, unverified},
		},
	} {
		cells := map[string]*cell{"lb-2": {Word: "holder"}, "lb-3": {Word: "holder"}}
		markClients(cells, &control.Service{
			Delivery: tt.delivery, Holders: []control.Holder{{Node: "lb-2"}, {Node: "lb-3"}},
			Evidence: []control.Evidence{{Port: 443, State: control.StateUp, Nodes: []string{"lb-2"}}, tt.other},
		})
		if got := [2]control.Delivery{cells["lb-2"].Clients, cells["lb-3"].Clients}; got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}

func TestStandbyThatWouldDropClientsIsNotNext(t *testing.T) {
	for name, tt := range map[string]struct {
		standby control.ReadinessState
		clients control.ServiceState
		want    string
	}{
		"it is blocked": {
			control.StandbyBlocked, control.StateUp, `standby<small class="standby-blocked" title="">× port blocked`,
		},
		"clients fail at that port": {
			control.StandbyUntested, control.StateDown, `standby<small class="standby-blocked" title="">× probe dropped`,
		},
		"an allow list may explain it": {control.StandbyUntested, control.StateUp, "standby<small>takes over next"},
	} {
		t.Run(name, func(t *testing.T) {
			ports := []control.PortReadiness{{Port: 443, State: tt.standby, Reason: string(cluster.StandbyDrops)}}
			wantOnPage(t, "en", viewOf(control.Service{
				Evidence:  []control.Evidence{{Port: 443, State: tt.clients}},
				Readiness: []control.Readiness{{Node: "lb-3", State: tt.standby, Ports: ports}},
			}), tt.want)
		})
	}
}
