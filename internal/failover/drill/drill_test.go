package drill

import (
	"net/netip"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/view"
	"rhid/services"
)

func TestReporterHasRunThroughoutTheDrill(t *testing.T) {
	began := time.Unix(1e9, 0)
	for name, tt := range map[string]struct {
		origin cluster.NodeView
		want   string
	}{
		"the origin runs":          {cluster.NodeView{Liveness: cluster.Alive}, "origin"},
		"the origin is down":       {cluster.NodeView{Liveness: cluster.Dead}, "self"},
		"the origin was restarted": {cluster.NodeView{Liveness: cluster.Alive, Started: began.Add(time.Second)}, "self"},
	} {
		node := &view.Node{Model: &model.Model{Self: config.Node{Name: "self"}}}
		tt.origin.Name = "origin"
		node.Cluster.Nodes = []cluster.NodeView{tt.origin}
		if got := (&drill{node: node, began: began, intent: cluster.Intent{Node: "origin"}}).reporter(); got != tt.want {
			t.Errorf("%s: %s, want %s", name, got, tt.want)
		}
	}
}

func TestCutOffNodeIsASurvivor(t *testing.T) {
	for code, want := range map[services.Code]bool{services.CodeCutOff: true, services.CodeNoRouter: false} {
		standby := services.Candidate{Node: "b", Alive: true, Fitness: services.Stuck, Reason: services.Reason{Code: code}}
		if got := new(spec).hasSurvivor(&services.Decision{Candidates: []services.Candidate{standby}}); got != want {
			t.Errorf("%s: %t, want %t", code, got, want)
		}
	}
}

func TestSiteHasLostAVIPThatLeadsToNoAnnouncer(t *testing.T) {
	vip := netip.MustParsePrefix("10.255.0.10/32")
	for _, announcing := range []bool{true, false} {
		node := &view.Node{Model: &model.Model{Self: config.Node{Name: "self"}}}
		node.Published.Services = map[string]cluster.ServiceState{"atm": {
			State: services.State{Fitness: services.Ready, Announcing: announcing}, Paths: []cluster.Path{{VIP: vip, Nodes: []string{"self"}}},
		}}
		s := &view.Service{Node: node, Name: "atm", Model: &model.Service{Conf: &config.Service{VIPs: []netip.Prefix{vip}}}}
		site := &siteReach{probed: map[string][]netip.Prefix{"self": {vip}}}
		if lost := (&measurement{drill: new(drill)}).measureSite(s, site, true); lost == announcing {
			t.Errorf("the node that answers announces: %t; lost: %t", announcing, lost)
		}
	}
}
