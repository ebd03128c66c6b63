//go:build integration

package forward

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// These tests put forwarding on hosts that have firewalls, overlays and containers of their own.

func (n *network) waitForProblem(host, text string) {
	n.t.Helper()
	n.waitForStatus(host, "it reports "+text, func(s agentStatus) bool {
		return strings.Contains(strings.Join(slices.Concat(s.Warnings, s.Notices), "\n")+fmt.Sprint(s.NarrowPaths), text)
	})
}

func (n *network) wantNoProblem(host string) {
	n.t.Helper()
	n.waitForStatus(host, "it reports nothing", func(s agentStatus) bool {
		return s.Err == "" && len(s.Warnings)+len(s.Notices)+len(s.NarrowPaths) == 0
	})
}

func (n *network) onHosts(rules string) {
	for _, host := range hosts {
		n.Node(host).Must("nft", rules)
	}
}

// forgetConnections destroys a host's TCP connections without notifying the clients.
func (n *network) forgetConnections(host string) {
	n.Node(host).Must("nft", "table inet mute { chain output { type filter hook output priority -400; tcp sport 80 drop; }; }")
	n.shell(host, "ss -Kt state established sport = :80 >/dev/null; nft delete table inet mute")
}

func TestOverwrittenMarkCausesNoLoop(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4).startForwarding()
	hooks := []string{"filter hook prerouting", "filter hook input", "filter hook output", "route hook output", "filter hook postrouting"}
	for _, hook := range hooks {
		for _, mark := range []string{"0", "5", "0xffffffff", "ct mark"} {
			t.Log(hook, "sets the mark to", mark)
			n.onHosts(fmt.Sprintf("table inet marks; delete table inet marks; table inet marks { "+
				"chain early { type %[1]s priority -350; meta mark set %[2]s; }; chain late { type %[1]s priority -150; meta mark set %[2]s; }; }",
				hook, mark))
			// The quota ends a storm. The EtherType leaves out the probes.
			n.Node("router").Must("nft", `table inet count; delete table inet count; table inet count { chain forward {
				type filter hook forward priority 0; udp dport 4151 @th,224,16 != 0x0806 counter quota over 200 kbytes drop; }; }`)
			n.route("a")
			forgotten := n.connect(1)[:2]
			n.forgetConnections("a")
			kept := n.connect(1)[:2]
			n.route("b")
			n.wantReset(forgotten)
			n.wantAlive(kept, 1)
			found := regexp.MustCompile(`packets (\d+)`).FindStringSubmatch(n.shell("router", "nft list table inet count"))
			if packets, _ := strconv.Atoi(found[1]); packets == 0 || packets >= 100 {
				t.Errorf("%s, mark %s: %d tunnel packets, want 1 to 99", hook, mark, packets)
			}
		}
	}
	n.waitForProblem("a", "overwrites the bits")
}

func TestSYNProxyAcceptsAndForwards(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	n.onHosts(`table inet proxy {
		chain raw { type filter hook prerouting priority raw; iif != lo tcp dport 80 tcp flags syn notrack; };
		chain input { type filter hook input priority 0;
			iif != lo tcp dport 80 ct state invalid,untracked synproxy mss 1460 wscale 7 timestamp sack-perm; ct state invalid drop; }; }`)
	for _, host := range hosts {
		n.Node(host).Sysctl("net.netfilter.nf_conntrack_tcp_loose", "0")
	}
	n.startForwarding()
	var conns []*connection
	for _, host := range []string{"b", "a", "c"} {
		n.route(host)
		opened := n.connect(2)
		if opened[0].host != host {
			t.Errorf("a new connection went to %s, want %s", opened[0].host, host)
		}
		conns = append(conns, opened...)
		n.wantAlive(conns, 5000)
	}
}

func TestOverlayOnTheSamePortIsLeftAlone(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4).startForwarding()
	for i, end := range [][2]string{{"a", "10.1.4.1"}, {"client", "10.1.1.1"}} {
		n.shell(end[0], fmt.Sprintf("ip link add overlay type vxlan id 100 dstport %d remote %s; "+
			"ip addr add 10.7.0.%d/24 dev overlay; ip link set overlay up", DefaultPort, end[1], i+1))
	}
	n.wantAlive([]*connection{n.dial("10.7.0.1:80")}, 1)
}

func TestTranslatedConnectionsAreReported(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	n.Node("a").Must("nft", `table inet docker { chain prerouting { type nat hook prerouting priority dstnat;
		ip daddr 10.255.0.10 tcp dport 8080 dnat ip to 10.1.1.1:80; ip daddr 10.1.1.1 tcp dport 81 dnat ip to 10.1.1.1:80; }; }`)
	n.startForwarding()
	n.wantAlive([]*connection{n.dial("10.1.1.1:81"), n.dial(targets[0])}, 1)
	n.waitForStatus("a", "the rules watch translations", func(agentStatus) bool {
		return strings.Contains(n.shell("a", "nft list chains"), "before-dnat")
	})
	n.wantNoProblem("a")
	n.wantAlive([]*connection{n.dial("10.255.0.10:8080")}, 1)
	n.waitForProblem("a", "connections to 10.255.0.10 are translated")
}

func TestOutputChainThatDropsForwardedPacketsIsReported(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4).startForwarding()
	n.wantNoProblem("b")
	for _, family := range []string{"ip", "ip6"} {
		n.Node("b").Must("nft", "table "+family+` firewall { chain output { type filter hook output priority 0; policy drop;
			meta l4proto ipv6-icmp accept; ct state new,established,related accept; }; }`)
		n.waitForProblem("b", "on their way out to rhid-forward and lo")
		n.Node("b").Must("nft", "insert rule "+family+` firewall output oifname { "rhid-forward", "lo" } accept`)
		n.wantNoProblem("b")
	}
	conns := n.connect(1)
	n.route("b")
	n.wantAlive(conns, 1)
}

func TestMSSFitsASmallMTU(t *testing.T) {
	t.Parallel()
	forEachUnderlay(t, func(_ *testing.T, n *network) {
		n.shell("client", "ip link set eth1 gso_max_segs 1")
		n.Node("router").Must("nft", `table inet narrow { chain prerouting { type filter hook prerouting priority -500;
			ip frag-off & 0x3fff != 0 drop; udp dport 4151 meta length > 1400 drop; }; }`)
		n.waitForProblem("a", "the path to b has an MTU of 1400")
		conns := n.connect(1)
		n.route("b")
		n.wantAlive(conns, 256<<10)
		n.shell("router", "nft delete table inet narrow")
		n.wantNoProblem("a")
	})
}

func TestRulesSurviveAFirewallReload(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4).startForwarding()
	conns := n.connect(5)
	n.route("b")
	n.keepBusy(conns, func() {
		for range 3 {
			n.onHosts("flush ruleset; table inet filter { chain input { type filter hook input priority 0; }; }")
		}
		// A crash and a stop both leave the tables to the next process.
		n.agents["a"].Kill()
		n.agents["b"].Signal(syscall.SIGTERM)
		if err := n.agents["b"].Wait(deadline); err != nil {
			t.Error(err)
		}
		for _, host := range []string{"a", "b"} {
			n.startAgent(host)
			n.set(host, n.desired)
		}
		n.onHosts("flush ruleset")
	})
	n.wantNoProblem("b")
}

func TestSecondForwarderLeavesTheTunnelAlone(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4).startForwarding()
	conns := n.connect(1)
	n.route("b")
	n.Node("b").Go(func() {
		r := newReconciler(Options{Self: Peer{"other", netip.MustParseAddr("10.1.2.1")}}.withDefaults(), defaultFlowLimit)
		defer r.close()
		if err := r.reconcile(n.desired).Err; err == nil || !strings.Contains(err.Error(), "only one can have keep_connections") {
			t.Errorf("the second forwarder reports %v", err)
		}
		if removed, err := Cleanup(); err == nil || r.reconcile(Desired{}).Err != nil {
			t.Errorf("Cleanup() = %q, %v beside a running forwarder", removed, err)
		}
	})
	n.keepBusy(conns, func() { time.Sleep(probeInterval) })
}

func TestForwardingWithoutReject(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	n.noReject = true
	conns := n.startForwarding().connect(2)
	n.route("b")
	n.wantAlive(conns, 10)
	if rules := n.shell("a", "nft list ruleset"); strings.Contains(rules, "reject") {
		t.Errorf("the rules use it:\n%s", rules)
	}
}
