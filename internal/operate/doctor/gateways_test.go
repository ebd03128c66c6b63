package doctor

import (
	"net/netip"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/hostnet"
)

func TestJudgeGateways(t *testing.T) {
	first, second := netip.MustParseAddr("10.1.1.2"), netip.MustParseAddr("10.1.2.2")
	router := func(a netip.Addr) hostnet.NextHop { return hostnet.NextHop{Gateway: a, Router: a} }
	vrrp := hostnet.NextHop{Gateway: netip.MustParseAddr("10.1.1.254")}
	routed := uplinks{1001: {first}, 1002: {second}}
	lan := uplinks{1001: {first, second}}
	for _, c := range []struct {
		name      string
		hops      []hostnet.NextHop
		via       uplinks
		isTracked bool
		want      string // a part of the only finding, or empty for none
	}{
		{"multipath", []hostnet.NextHop{router(first), router(second)}, routed, false, "after removing track_gateways"},
		{"tracked multipath", []hostnet.NextHop{router(first), router(second)}, routed, true, ""},
		{"a next hop without a session", []hostnet.NextHop{router(first), vrrp}, routed, true, "would keep 10.1.1.254"},
		{"one of two uplinks", []hostnet.NextHop{router(first)}, routed, true, "nexthop via 10.1.2.2"},
		{"VRRP", []hostnet.NextHop{vrrp}, lan, false, ""},
		{"one router", []hostnet.NextHop{router(first)}, uplinks{1001: {first}}, false, ""},
	} {
		var r report
		routes := []hostnet.StaticRoute{{NextHops: c.hops}}
		judgeGateways(&r, hostnet.Destination{Table: unix.RT_TABLE_MAIN, Prefix: netip.MustParsePrefix("0.0.0.0/0"), Routes: routes},
			c.via, c.isTracked)
		expectOnlyFinding(t, c.name, &r, c.want)
	}
}

func TestJudgeConntrack(t *testing.T) {
	for used, want := range map[int]string{799: "", 800: "80 % full (800 of 1000 entries)", 1000: "nf_conntrack_max=2000"} {
		var r report
		judgeConntrack(&r, used, 1000)
		expectOnlyFinding(t, "conntrack", &r, want)
	}
}

func expectOnlyFinding(t *testing.T, name string, r *report, want string) {
	t.Helper()
	if want == "" && r.findings == nil {
		return
	}
	if want == "" || len(r.findings) != 1 || !strings.Contains(r.findings[0].Sentence(), want) {
		t.Errorf("%s: findings %+v, want %q", name, r.findings, want)
	}
}
