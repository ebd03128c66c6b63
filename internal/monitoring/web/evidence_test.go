package web

import (
	"net/netip"
	"strings"
	"testing"

	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/services"
)

// The service is the last of more than the page lists, and is announced.
func TestPageShowsUnreachableVIP(t *testing.T) {
	snap := busy(t, 101)
	snap.Services[100].Model.Conf.Ports = nil
	snap.View.Nodes[1].Site = "sh"
	snap.View.Nodes[1].Liveness = cluster.Alive
	snap.View.Nodes[1].State = &cluster.State{Services: map[string]cluster.ServiceState{"s100": {
		State: services.State{Announcing: true}, Handover: cluster.HandoverBackup,
		Paths: []cluster.Path{{VIP: snap.Services[100].Model.Conf.VIPs[0], Unreachable: true}},
	}}}
	for lang, texts := range map[string][]string{
		"en": {`<body class="banner red">`, ">Unreachable: s100<", ">from sh: </b>unreachable; the probes", "the route leads to lb-1"},
		"zh": {">不可达：s100<", ">来自 sh： </b>不可达", "路由到达 lb-1"},
	} {
		var page strings.Builder
		if err := pages()[lang].Execute(&page, newView(snap, "")); err != nil {
			t.Fatal(err)
		}
		for _, text := range texts {
			if !strings.Contains(page.String(), text) {
				t.Errorf("%s: the page lacks %s", lang, text)
			}
		}
	}
}

func TestMapShowsTheEvidenceOfFailingPortsFirst(t *testing.T) {
	vip := netip.MustParsePrefix("10.0.0.1/32")
	var s control.Service
	for port := 1; port <= 5; port++ {
		for _, site := range []string{"bj", "sh"} {
			s.Evidence = append(s.Evidence, control.Evidence{
				VIP: vip, Port: port, Site: site, State: control.StateUp, Basis: control.BasisServiceProbe, Nodes: []string{"lb-2"},
			})
		}
	}
	last := &s.Evidence[len(s.Evidence)-1]
	last.State = control.StateDown
	last.Basis = control.BasisClientsFail
	last.Cause = alarm.CauseNoListener
	wantOnPage(t, "en", viewOf(s), "1 more ports", "10.0.0.1 TCP\u00a05", `colspan="2"`, "a service probe connects at lb-2",
		`colspan="1" class="first is-down"`, "clients fail at lb-2: nothing listens there", "TCP\u00a01", `colspan="3"`)
	wantOnPage(t, "zh", viewOf(s), "服务探测在 lb-2 连接成功", "客户端在 lb-2 失败：该处没有监听")
}
