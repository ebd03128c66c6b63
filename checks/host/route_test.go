package host

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/checks"
)

// hopVia returns a next hop on eth1.
func hopVia(text string) *netlink.NexthopInfo {
	return &netlink.NexthopInfo{Gw: net.ParseIP(text), LinkIndex: 1}
}

func TestRouteEvaluation(t *testing.T) {
	one := func(h ...*netlink.NexthopInfo) netlink.Route {
		return netlink.Route{Type: unix.RTN_UNICAST, Protocol: 188, MultiPath: h}
	}
	worse := func(r netlink.Route, metric int) netlink.Route { r.Priority = metric; return r }
	dead := hopVia("10.1.0.1")
	dead.Flags = unix.RTNH_F_DEAD
	via := []netip.Addr{netip.MustParseAddr("10.1.0.1"), netip.MustParseAddr("10.1.0.2")}
	tests := []struct {
		name   string
		opts   routeOptions
		routes []netlink.Route
		want   outcome
	}{
		{"any", routeOptions{}, []netlink.Route{one(hopVia("10.1.0.9"))}, outcome{true, checks.CauseNone, "in the table, via 10.1.0.9 dev eth1"}},
		{"on the link", routeOptions{}, []netlink.Route{{Type: unix.RTN_UNICAST, Protocol: 188, LinkIndex: 2}},
			outcome{true, checks.CauseNone, "in the table, dev eth2"}},
		{"wanted neighbour", routeOptions{Via: via}, []netlink.Route{one(hopVia("10.1.0.2"))},
			outcome{true, checks.CauseNone, "in the table, via 10.1.0.2 dev eth1"}},
		{"one of several", routeOptions{Via: via}, []netlink.Route{one(hopVia("10.1.0.9"), hopVia("10.1.0.1"))},
			outcome{true, checks.CauseNone, "in the table, via 10.1.0.9 dev eth1 and via 10.1.0.1 dev eth1"}},
		{"IPv6 writes one route for each", routeOptions{Via: via}, []netlink.Route{one(hopVia("10.1.0.9")), one(hopVia("10.1.0.1"))},
			outcome{true, checks.CauseNone, "in the table, via 10.1.0.9 dev eth1 and via 10.1.0.1 dev eth1"}},
		{"none", routeOptions{}, nil, outcome{false, checks.CauseAnswer, "no route for 10.0.0.0/8 in table 254"}},
		{"another neighbour", routeOptions{Via: via, Device: "eth1"}, []netlink.Route{one(hopVia("10.1.0.9"))},
			outcome{false, checks.CauseAnswer, "the route for 10.0.0.0/8 goes via 10.1.0.9 dev eth1, wanted via 10.1.0.1 or 10.1.0.2 dev eth1"}},
		{"another interface", routeOptions{Device: "eth2"}, []netlink.Route{one(hopVia("10.1.0.1"))},
			outcome{false, checks.CauseAnswer, "the route for 10.0.0.0/8 goes via 10.1.0.1 dev eth1, wanted dev eth2"}},
		{"the wanted one is a reserve", routeOptions{Via: via},
			[]netlink.Route{worse(one(hopVia("10.1.0.1")), 20), worse(one(hopVia("10.1.0.9")), 10)},
			outcome{false, checks.CauseAnswer, "the route for 10.0.0.0/8 goes via 10.1.0.9 dev eth1, wanted via 10.1.0.1 or 10.1.0.2"}},
		{"dead", routeOptions{Via: via}, []netlink.Route{one(dead)},
			outcome{false, checks.CauseAnswer, "the route for 10.0.0.0/8 has no next hop that is alive: via 10.1.0.1 dev eth1 (dead)"}},
		{"the wanted one is dead", routeOptions{Via: via}, []netlink.Route{one(dead, hopVia("10.1.0.9"))},
			outcome{false, checks.CauseAnswer,
				"the route for 10.0.0.0/8 goes via 10.1.0.1 dev eth1 (dead) and via 10.1.0.9 dev eth1, wanted via 10.1.0.1 or 10.1.0.2"}},
		{"blackhole", routeOptions{}, []netlink.Route{{Type: unix.RTN_BLACKHOLE}},
			outcome{false, checks.CauseAnswer, "the route for 10.0.0.0/8 is of type blackhole: it leads nowhere"}},
		{"protocol", routeOptions{Protocol: 188}, []netlink.Route{one(hopVia("10.1.0.1"))},
			outcome{true, checks.CauseNone, "in the table, via 10.1.0.1 dev eth1"}},
		{"another protocol", routeOptions{Protocol: 12}, []netlink.Route{one(hopVia("10.1.0.1"))},
			outcome{false, checks.CauseAnswer, "the route for 10.0.0.0/8 is of protocol 188, wanted protocol 12"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.opts.Prefix = netip.MustParsePrefix("10.0.0.0/8")
			tt.opts.Table = unix.RT_TABLE_MAIN
			p := &routeProbe{routeOptions: tt.opts}
			hops, f := p.evaluate(tt.routes, map[int]string{1: "eth1", 2: "eth2"})
			wantOutcome(t, f.Result("in the table, "+hops), tt.want)
		})
	}
}

// Every host has lo, and reading it needs no privilege.
func TestInterfaceOfThisHost(t *testing.T) {
	to := checks.Target{Limit: probeLimit}
	res := probeOnce(t, &interfaceOptions{Device: "lo"}, to)
	if res.Cause == checks.CauseInternal {
		t.Errorf("%+v", res)
	}
	wantOutcome(t, probeOnce(t, &interfaceOptions{Device: "nosuch0"}, to),
		outcome{false, checks.CauseInternal, "interface nosuch0 does not exist on this host"})
	wantOutcome(t, probeOnce(t, &routeOptions{Prefix: netip.MustParsePrefix("198.51.100.0/24")}, checks.Target{Limit: time.Second}),
		outcome{false, checks.CauseAnswer, "no route for 198.51.100.0/24 in table 254"})
}
