package report

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"rhid/announce/kernel/readback"
	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
)

const originsConfig = `
cluster: {insecure: true}
kernel: {readback: {from: [frr]}}
nodes:
  - {name: self, address: 10.1.0.11}
  - {name: peer, address: 10.1.0.12, router_id: 1.0.0.12}
services:
  - {name: atm, vips: [10.255.0.10/32], via: [kernel], order: [self, peer], check: {type: tcp, address: "self:8001"}}
`

// originPhase is a period in which nothing changes.
type originPhase struct {
	seconds int
	state   string // any of the words announces and dead, which are about the peer, and lost, which is about the path probes
	origins []readback.Origin
}

// judgePhases reads the origins once a second. It returns after how many seconds the alarm began, or -1, and its last detail.
func judgePhases(t *testing.T, phases []originPhase) (began int, detail string) {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(originsConfig), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "self", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	start := time.Unix(1000, 0)
	c := OriginContext{Now: start, Model: m, Service: m.Services[0], VIP: cfg.Services[0].VIPs[0]}
	node := func(name string, state cluster.ServiceState) cluster.NodeView {
		services := map[string]cluster.ServiceState{"atm": state}
		return cluster.NodeView{Name: name, Liveness: cluster.Alive, Since: c.Now, State: &cluster.State{Services: services}}
	}
	var origins VIPOrigins
	began = -1
	for _, phase := range phases {
		var own, theirs cluster.ServiceState
		own.Paths = []cluster.Path{{VIP: c.VIP, Nodes: []string{"peer"}}}
		if strings.Contains(phase.state, "lost") {
			own.Paths[0].Nodes = nil
		}
		theirs.Announcing = strings.Contains(phase.state, "announces")
		c.Nodes = []cluster.NodeView{node("self", own), node("peer", theirs)}
		if strings.Contains(phase.state, "dead") {
			c.Nodes[1].Liveness = cluster.Dead
		}
		for range phase.seconds {
			origins.Update(&c, phase.origins)
			alarms := ForeignRoutes{}
			origins.AddAlarm(alarms, c.VIP)
			detail = alarms[ForeignRoute{Prefix: c.VIP}].Detail
			if detail != "" && began < 0 {
				began = int(c.Now.Sub(start).Seconds())
			}
			c.Now = c.Now.Add(time.Second)
		}
	}
	return began, detail
}

func TestOSPFStrangers(t *testing.T) {
	from := func(pathType readback.PathType, router string) []readback.Origin {
		return []readback.Origin{{Type: pathType, Router: netip.MustParseAddr(router), Metric: 20}}
	}
	peer, unknown := from(readback.External1, "1.0.0.12"), from(readback.External1, "9.9.9.9")
	loopback, summary := from(readback.IntraArea, "9.9.9.9"), from(readback.InterArea, "10.1.0.2")
	translated := from(readback.External1, "10.1.0.2")
	translated[0].ForwardTo = netip.MustParseAddr("10.1.0.12")
	const external = "OSPF router 9.9.9.9 advertises this VIP as an external route of type 1 with metric 20:"
	for _, tt := range []struct {
		name   string
		phases []originPhase
		began  int
		detail string // its beginning, at the end of the last phase
	}{
		{"a loopback", []originPhase{{9, "lost", loopback}}, 2, "OSPF router 9.9.9.9 advertises this VIP from one of its interfaces:"},
		{"a summary", []originPhase{{9, "announces lost", summary}}, 2, "OSPF router 10.1.0.2 advertises this VIP for a router in another"},
		{"it is removed", []originPhase{{9, "lost", loopback}, {1, "", nil}}, 2, ""},
		{"an external route that draws the clients", []originPhase{{9, "lost", unknown}}, 2, external},
		{"one that draws none", []originPhase{{20, "", unknown}}, 15, external},
		{"beside the peer's", []originPhase{{9, "announces lost", append(unknown, peer...)}}, 2, external},
		{"BIRD shows it in place of the peer's", []originPhase{{5, "announces", peer}, {9, "announces lost", unknown}}, 7, external},
		{"the peer begins to announce later", []originPhase{{5, "lost", unknown}, {9, "announces lost", unknown}}, 2, external},
		{"while a standby is dead", []originPhase{{1, "dead", unknown}, {9, "dead lost", unknown}}, 3, external},

		{"the peer's, whatever its gossip says", []originPhase{{99, "lost", peer}}, -1, ""},
		{"its address as the router ID", []originPhase{{99, "lost", from(readback.External1, "10.1.0.12")}}, -1, ""},
		{"its translated type 7", []originPhase{{99, "lost", translated}}, -1, ""},
		{"an ID that the file lacks", []originPhase{{99, "announces lost", unknown}}, -1, ""},
		{"its gossip is late", []originPhase{{2, "lost", unknown}, {99, "announces", unknown}}, -1, ""},
		{"its host has died", []originPhase{{45, "announces dead lost", unknown}}, -1, ""},
		{"it took over in a partition", []originPhase{{99, "dead", unknown}}, -1, ""},
		{"a new ID after a restart", []originPhase{{5, "announces", peer}, {5, "", nil}, {99, "announces", unknown}}, -1, ""},
		{"a former node's route lingers", []originPhase{{5, "announces", unknown}, {45, "lost", unknown}}, -1, ""},
		{"it stays for good", []originPhase{{5, "announces", unknown}, {99, "lost", unknown}}, 65, external},
	} {
		began, detail := judgePhases(t, tt.phases)
		if began != tt.began || !strings.HasPrefix(detail, tt.detail) || (detail == "") != (tt.detail == "") {
			t.Errorf("%s: got %q after %d s, want %q after %d s", tt.name, detail, began, tt.detail, tt.began)
		}
	}
}
