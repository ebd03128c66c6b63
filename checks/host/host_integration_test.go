//go:build integration

package host

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/test/lab"
)

// hostState is a state of this host, and the expected result of a check.
type hostState struct {
	name string
	make string // setup commands, separated by semicolons
	opts checks.Options
	want outcome
}

// wantHostStates sets up the states in order, each on top of the last. It polls for each result, because
// the kernel is slow to notice a lost carrier, and logs a table row.
func wantHostStates(t *testing.T, typ string, all []hostState) {
	t.Helper()
	for _, s := range all {
		for line := range strings.SplitSeq(s.make, ";") {
			if line = strings.TrimSpace(line); line != "" {
				lab.Command(t, line)
			}
		}
		var res checks.Result
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Millisecond) {
			if res = probeOnce(t, s.opts, here(time.Second)); s.want == (outcome{res.OK, res.Cause, res.Detail}) {
				break
			}
		}
		t.Logf("%-9s | %-28s | %-8s | %s", typ, s.name, cmp.Or(string(res.Cause), "ok"), res.Detail)
		wantOutcome(t, res, s.want)
	}
}

// Covers each failure that an interface check detects.
func TestInterfaceCheckFailures(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		lab.Command(t, "ip link add name near type veth peer name distant")
		lab.Command(t, "ip link set dev near up")
		lab.Command(t, "ip link set dev distant up")
		lab.Command(t, "ip address add 10.1.1.1/24 dev near")
		lab.Command(t, "ip address add 10.9.9.1 peer 10.9.9.2 dev near")
		lab.Command(t, "ip address add fd00:1::1/64 dev near nodad")
		lab.Command(t, "sysctl -q net.ipv6.conf.near.dad_transmits=100") // one neighbour solicitation a second
		near := &interfaceOptions{Device: "near"}
		with := func(addrs ...string) checks.Options { return &interfaceOptions{Device: "near", Addresses: addrs} }
		good := outcome{true, checks.CauseNone, "up, with carrier, all wanted addresses present"}
		bad := func(text string) outcome { return outcome{false, checks.CauseAnswer, text} }
		wantHostStates(t, "interface", []hostState{
			{"healthy", "", near, outcome{true, checks.CauseNone, "up, with carrier"}},
			{"healthy, with addresses", "", with("10.1.1.1", "10.1.1.1/24", "fd00:1::1", "10.9.9.1"), good},
			{"another prefix length", "", with("10.1.1.1/25"), bad("address 10.1.1.1/25 is not on near")},
			{"address removed", "ip address del fd00:1::1/64 dev near", with("10.1.1.1", "fd00:1::1"), bad("address fd00:1::1 is not on near")},
			{"address not verified yet", "ip address add fd00:1::2/64 dev near", with("fd00:1::2"),
				bad("address fd00:1::2 is on near, but still tentative")},
			{"far end switched off", "ip link set dev distant down", near, bad("interface near has no carrier")},
			{"switched off", "ip link set dev near down", near, bad("interface near is switched off (administratively down)")},
			{"repaired", "ip link set dev distant up; ip link set dev near up", near, outcome{true, checks.CauseNone, "up, with carrier"}},
			{"pulled out", "ip link del near", near, outcome{false, checks.CauseInternal, "interface near does not exist on this host"}},
		})
	})
}

// Duplicate address detection takes a second, and its failure has its own message.
func TestInterfaceDuplicate(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		lab.Command(t, "ip link add name near type veth peer name distant")
		lab.Command(t, "ip link set dev near up")
		lab.Command(t, "ip link set dev distant up")
		lab.Command(t, "ip address add fd00:1::2/64 dev distant nodad")
		lab.Command(t, "ip address add fd00:1::2/64 dev near")
		wantHostStates(t, "interface", []hostState{{
			"duplicate address, found", "", &interfaceOptions{Device: "near", Addresses: []string{"fd00:1::2"}},
			outcome{false, checks.CauseAnswer, "address fd00:1::2 is on near, but another host has it too (duplicate address detection failed)"},
		}})
	})
}

// Covers each failure that a route check detects.
func TestRouteCheckFailures(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		for i := range 2 {
			lab.Command(t, fmt.Sprintf("ip link add name near%d type veth peer name distant%d", i, i))
			lab.Command(t, fmt.Sprintf("ip link set dev near%d up", i))
			lab.Command(t, fmt.Sprintf("ip link set dev distant%d up", i))
			lab.Command(t, fmt.Sprintf("ip address add 10.1.%d.1/24 dev near%d", i, i))
			lab.Command(t, fmt.Sprintf("ip address add fd00:%d::1/64 dev near%d nodad", i, i))
		}
		v4 := &routeOptions{Prefix: netip.MustParsePrefix("10.0.0.0/8"), Via: []netip.Addr{netip.MustParseAddr("10.1.0.2")}}
		v6 := &routeOptions{Prefix: netip.MustParsePrefix("fd00:100::/32"), Via: []netip.Addr{netip.MustParseAddr("fd00:0::2")}}
		other := &routeOptions{Prefix: netip.MustParsePrefix("10.0.0.0/8"), Table: 1000, Device: "near1"}
		bad := func(text string) outcome { return outcome{false, checks.CauseAnswer, text} }
		wantHostStates(t, "route", []hostState{
			{"no route", "", v4, bad("no route for 10.0.0.0/8 in table 254")},
			{"healthy", "ip route add 10.0.0.0/8 via 10.1.0.2 metric 20", v4,
				outcome{true, checks.CauseNone, "in the table, via 10.1.0.2 dev near0"}},
			{"another neighbour is better", "ip route add 10.0.0.0/8 via 10.1.1.2 metric 10 proto 188", v4,
				bad("the route for 10.0.0.0/8 goes via 10.1.1.2 dev near1, wanted via 10.1.0.2")},
			{"of another daemon", "", &routeOptions{Prefix: netip.MustParsePrefix("10.0.0.0/8"), Protocol: 12},
				bad("the route for 10.0.0.0/8 is of protocol 188, wanted protocol 12")},
			{"two next hops", "ip route replace 10.0.0.0/8 metric 10 nexthop via 10.1.1.2 nexthop via 10.1.0.2", v4,
				outcome{true, checks.CauseNone, "in the table, via 10.1.1.2 dev near1 and via 10.1.0.2 dev near0"}},
			{"carrier lost on one of two", "ip link set dev distant0 down", v4,
				bad("the route for 10.0.0.0/8 goes via 10.1.1.2 dev near1 and via 10.1.0.2 dev near0 (dead), wanted via 10.1.0.2")},
			{"carrier lost on both", "ip link set dev distant1 down", v4,
				bad("the route for 10.0.0.0/8 has no next hop that is alive: via 10.1.1.2 dev near1 (dead) and via 10.1.0.2 dev near0 (dead)")},
			{"blackhole", "ip route add blackhole 10.0.0.0/8 metric 1", v4, bad("the route for 10.0.0.0/8 is of type blackhole: it leads nowhere")},
			{"not in another table", "", other, bad("no route for 10.0.0.0/8 in table 1000")},
			{"in another table", "ip link set dev distant1 up; ip route add 10.0.0.0/8 via 10.1.1.2 table 1000", other,
				outcome{true, checks.CauseNone, "in the table, via 10.1.1.2 dev near1"}},
			{"IPv6, none", "", v6, bad("no route for fd00:100::/32 in table 254")},
			{"IPv6, healthy", "ip link set dev distant0 up; ip -6 route add fd00:100::/32 via fd00:0::2", v6,
				outcome{true, checks.CauseNone, "in the table, via fd00::2 dev near0"}},
			{"nexthop object", "ip nexthop add id 7 via fd00:1::2 dev near1; ip -6 route add fd00:200::/32 nhid 7",
				&routeOptions{Prefix: netip.MustParsePrefix("fd00:200::/32"), Device: "near1"},
				outcome{true, checks.CauseNone, "in the table, via fd00:1::2 dev near1"}},
			{"IPv4 by an IPv6 neighbour", "ip route add 10.66.0.0/16 via inet6 fd00:1::2 dev near1",
				&routeOptions{Prefix: netip.MustParsePrefix("10.66.0.0/16"), Via: []netip.Addr{netip.MustParseAddr("fd00:1::2")}},
				outcome{true, checks.CauseNone, "in the table, via fd00:1::2 dev near1"}},
		})
	})
}

// The conntrack count is per namespace, but CPU usage is this machine's. TestLoad covers the states that
// cannot be created here.
func TestLoadCheckFailures(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		lab.Command(t, "nft add table ip watch")
		lab.Command(t, "nft add chain ip watch out { type filter hook output priority 0 ; }")
		lab.Command(t, "nft add rule ip watch out ct state new accept")
		only := func(o loadOptions) *loadOptions {
			for _, v := range []*int{&o.CPU, &o.Memory, &o.Files, &o.Conntrack} {
				if *v == 0 {
					*v = 100
				}
			}
			return &o
		}
		conntrack := only(loadOptions{Conntrack: 1})
		healthy := probeOnce(t, conntrack, checks.Target{Limit: time.Second})
		t.Logf("load      | healthy, conntrack                 | %s", healthy.Detail)
		wantOutcome(t, healthy, outcome{true, checks.CauseNone, "conntrack 0 %"})
		fillConntrack(t, 6000)
		full := probeOnce(t, conntrack, checks.Target{Limit: time.Second})
		t.Logf("load      | 6,000 connections                  | %s", full.Detail)
		if full.OK || !strings.HasPrefix(full.Detail, "conntrack ") {
			t.Errorf("%+v", full)
		}
		p, err := newProber(only(loadOptions{CPU: 1}), here(time.Second))
		if err != nil {
			t.Error(err)
			return
		}
		if res := p.Probe(t.Context()); res.Detail != "nothing is known yet" {
			t.Errorf("%+v", res)
		}
		lab.Command(t, "dd if=/dev/zero of=/dev/null bs=1M count=10000") // keeps a CPU busy for a while
		busy := p.Probe(t.Context())
		t.Logf("load      | processors                         | %s", busy.Detail)
		if busy.OK {
			t.Errorf("%+v", busy)
		}
	})
}

// fillConntrack creates n conntrack entries, with one loopback packet each.
func fillConntrack(t *testing.T, n int) {
	t.Helper()
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Error(err)
		return
	}
	defer c.Close()
	for i := range n {
		to := &net.UDPAddr{IP: net.IPv4(127, 1, byte(i>>8), byte(i)), Port: 9}
		_, _ = c.WriteTo([]byte{0}, to) // a refusal does not matter
	}
}
