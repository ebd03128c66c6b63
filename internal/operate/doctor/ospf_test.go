package doctor

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/announce/kernel/readback"
	"rhid/internal/config"
)

func TestOSPFFindings(t *testing.T) {
	lan := func(states ...readback.NeighbourState) readback.Interface {
		link := readback.Interface{Name: "eth1", Dead: 4 * time.Second}
		for _, state := range states {
			link.Neighbours = append(link.Neighbours, readback.Neighbour{ID: netip.MustParseAddr("10.1.0.254"), State: state})
		}
		return link
	}
	shared := lan(readback.StateFull, readback.StateExStart)
	shared.PointToPoint = true
	slow := lan(readback.StateFull)
	slow.Dead = 40 * time.Second
	for _, tt := range []struct {
		link   readback.Interface
		err    error
		rules  firewall
		stated config.OSPF
		want   string
	}{
		{link: lan(readback.StateTwoWay, readback.StateFull)},
		{link: slow, stated: config.OSPF{DeadInterval: slow.Dead}},
		{link: slow, want: "dead interval of 40s on eth1, but rhid times failovers by 4s"},
		{link: lan(readback.StateFull), stated: config.OSPF{BFD: new(config.OSPFBFD)}, want: "no BFD session"},
		{link: lan(), want: "another key"},
		{link: lan(), rules: firewall{closedInput: "filter"}, want: "l4proto 89 accept"},
		{link: lan(), rules: firewall{closedInput: "filter", mentionsOSPF: true}, want: "another key"},
		{link: lan(readback.StateTwoWay), want: "none is the designated router"},
		{link: lan(readback.StateTwoWay, readback.StateInit), want: "is in Init"},
		{link: lan(readback.StateTwoWay, readback.StateExStart), want: "MTUs differ"},
		{link: lan(readback.StateExStart), stated: config.OSPF{PasswordFile: "/key"}, want: "MD5 sequence numbers"},
		{link: shared, want: "needs the network type broadcast"},
		{link: readback.Interface{Name: "eth1", Down: true}, want: "eth1 is down"},
		{link: readback.Interface{Name: "eth1", Passive: true}, want: "no interface takes part"},
		{err: syscall.ENOENT, want: "ospfd is not running"},
		{err: syscall.EACCES, want: "SupplementaryGroups=frrvty"},
	} {
		check := newOSPFCheck(tt.stated)
		check.rules = tt.rules
		check.judge([]readback.Instance{{Daemon: readback.FRR, Name: "ospfd", Err: tt.err, Interfaces: []readback.Interface{tt.link}}})
		got := check.report.findings
		if tt.want == "" && len(got) == 0 {
			continue
		}
		if tt.want == "" || len(got) != 1 || !strings.Contains(got[0].Sentence(), tt.want) {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}

// newOSPFCheck examines the first of two nodes, whose router IDs are 10.1.0.1 and 10.1.0.2.
func newOSPFCheck(stated config.OSPF) *ospfCheck {
	cfg := &config.Config{}
	cfg.Kernel.OSPF = stated
	for name, address := range []string{"10.1.0.1", "10.1.0.2"} {
		id := netip.MustParseAddr(address)
		cfg.Nodes = append(cfg.Nodes, config.Node{Name: fmt.Sprint("lb-", name+1), Address: id, RouterID: id})
	}
	return &ospfCheck{report: new(report), cfg: cfg, self: &cfg.Nodes[0], file: "my.yaml", readsBack: true, inDaemon: true}
}

func TestOSPFIsComparedWithTheFileAndTheLSAs(t *testing.T) {
	id := netip.MustParseAddr
	self, peer, designated, backup := id("10.1.0.1"), id("10.1.0.2"), id("1.1.1.1"), id("2.2.2.2")
	type (
		instance = readback.Instance
		link     = readback.Interface
	)
	for want, change := range map[string]func(*instance, *link){
		"": func(*instance, *link) {},
		"area 0.0.0.0 on eth1, but the file says 0.0.0.10": func(_ *instance, l *link) { l.Area = id("0.0.0.0") },
		"area type normal on eth1, but the file says nssa": func(_ *instance, l *link) { l.AreaType = readback.AreaNormal },
		"interface eth1, but it is passive or missing":     func(_ *instance, l *link) { l.Name = "eth2" },
		"intervals 10s/4s on eth1, but the file says 1s/4s": func(_ *instance, l *link) {
			l.Hello = 10 * time.Second
			l.Neighbours = nil
		},
		"which belongs to node lb-2":              func(in *instance, _ *link) { in.RouterID = peer },
		"ID 9.9.9.9, but the file says 10.1.0.1":  func(in *instance, _ *link) { in.RouterID = id("9.9.9.9") },
		"router ID 10.1.0.1 too":                  func(in *instance, _ *link) { in.Networks[0].Attached[3] = self },
		"router 2.2.2.2 ignores this host":        func(_ *instance, l *link) { l.Neighbours = l.Neighbours[:1] },
		"only that router is left: it is in Init": func(_ *instance, l *link) { l.Neighbours[1].State = readback.StateInit },
		"designated router 1.1.1.1 ignores":       func(_ *instance, l *link) { l.Neighbours = l.Neighbours[1:] },
		"no router's LSA leads back":              func(in *instance, _ *link) { in.Networks = nil },
		"point-to-point, and this host broadcast": func(in *instance, l *link) {
			in.Networks = nil
			l.Neighbours[0].PointToPoint = true
		},
		"broadcast, and this host point-to-point": func(_ *instance, l *link) { l.Broadcast, l.PointToPoint = false, true },
	} {
		in := instance{
			Daemon: readback.FRR, Name: "ospfd", RouterID: self,
			Networks: []readback.Network{{DesignatedRouter: designated, Attached: []netip.Addr{designated, backup, self, peer}}},
			Interfaces: []link{{
				Name: "eth1", Broadcast: true, Area: id("0.0.0.10"), AreaType: readback.AreaNSSA, Hello: time.Second, Dead: 4 * time.Second,
				Neighbours: []readback.Neighbour{{ID: designated, State: readback.StateFull}, {ID: backup, State: readback.StateFull}},
			}},
		}
		change(&in, &in.Interfaces[0])
		stated := config.OSPF{DeadInterval: 4 * time.Second,
			OSPFLink: config.OSPFLink{Area: "10", AreaType: config.AreaNSSA, Network: config.NetworkBroadcast, Interface: "eth1"}}
		check := newOSPFCheck(stated)
		check.judge([]instance{in})
		got := check.report.findings
		if slices.ContainsFunc(got, func(f Finding) bool { return strings.Contains(f.Evidence, want) }) != (want != "") {
			t.Errorf("want %q, got %+v", want, got)
		}
	}
}
