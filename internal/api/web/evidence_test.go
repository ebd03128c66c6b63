package web

import (
	"strings"
	"testing"

	"rhid/cluster"
	"rhid/services"
)

// The service is the last of more than the page lists, and is announced.
func TestPageShowsUnreachableVIP(t *testing.T) {
	snap := busy(t, 101)
	snap.View.Nodes[1].Site = "sh"
	snap.View.Nodes[1].Liveness = cluster.Alive
	snap.View.Nodes[1].State = &cluster.State{Services: map[string]cluster.ServiceState{"s100": {
		State: services.State{Announcing: true}, Handover: cluster.HandoverBackup,
		Paths: []cluster.Path{{VIP: snap.Services[100].Model.Conf.VIPs[0], Unreachable: true}},
	}}}
	for lang, texts := range map[string][]string{
		"en": {`<body class="banner red">`, ">Unreachable: s100<", ">unreachable from lb-2<",
			">reached at lb-1<", ">unverified<", ">backup</span>"},
		"zh": {">不可达：s100<", ">从 lb-2 不可达<", ">到达 lb-1<", ">未验证<", ">备份路由</span>"},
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

// lb-1 is alone in its site, so the service probes of lb-2 count for both.
func TestPageTellsVerifiedServiceFromVerifiedRoute(t *testing.T) {
	for result, want := range map[cluster.ServiceProbe]int{cluster.ServiceVerified: 2, cluster.ServiceAnswers: 0, "": 0} {
		snap := busy(t, 1)
		snap.View.Nodes[1].Site = "sh"
		snap.View.Nodes[1].Liveness = cluster.Alive
		snap.View.Nodes[1].State = &cluster.State{Services: map[string]cluster.ServiceState{"s0": {
			Paths: []cluster.Path{{VIP: snap.Services[0].Model.Conf.VIPs[0], Nodes: []string{"lb-1"}, Service: result}},
		}}}
		var page strings.Builder
		if err := pages()["en"].Execute(&page, newView(snap, "")); err != nil {
			t.Fatal(err)
		}
		got := strings.Count(page.String(), ">service verified at lb-1<")
		if got != want || !strings.Contains(page.String(), "1 with the route verified") {
			t.Errorf("service probes %q: %d sites have verified the service, want %d, and the route", result, got, want)
		}
	}
}
