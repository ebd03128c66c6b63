//go:build integration

package forward

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"

	"rhid/announce/kernel"
	"rhid/internal/sys/owned"
)

func (n *network) stopAgent(host string) {
	n.t.Helper()
	n.agents[host].Signal(syscall.SIGTERM)
	if err := n.agents[host].Wait(deadline); err != nil {
		n.t.Fatal(err)
	}
}

// hasElements reports whether a set of either family has elements.
func (n *network) hasElements(host, set string) bool {
	return strings.Contains(n.shell(host, fmt.Sprintf("nft list set ip %[1]s %[2]s; nft list set ip6 %[1]s %[2]s", Table, set)), "elements")
}

func (n *network) countLocalVIPs(host string) (count int) {
	for _, target := range targets {
		if strings.HasPrefix(n.shell(host, "ip route get "+netip.MustParseAddrPort(target).Addr().String()), "local") {
			count++
		}
	}
	return count
}

// expireVIPs gives a host's VIPs the marks of rhid, and leaves them as a stopping daemon does.
func (n *network) expireVIPs(host string) {
	n.t.Helper()
	n.changeVIPs(host, "del")
	n.shell(host, fmt.Sprintf("ip addr add %s dev lo label %s", prefixes[0], owned.DefaultLabel))
	settings := kernel.Settings{Protocol: owned.DefaultProtocol, Label: owned.DefaultLabel}
	for i, prefix := range prefixes {
		settings.VIPs = append(settings.VIPs, netip.MustParsePrefix(prefix))
		if i > 0 {
			n.shell(host, fmt.Sprintf("ip route add local %s dev lo proto %d metric 1024", prefix, owned.DefaultProtocol))
		}
	}
	var err error
	n.Node(host).Go(func() { err = kernel.ExpireWithTunnel(n.t.Context(), settings, settings.VIPs) })
	if err != nil {
		n.t.Fatal(err)
	}
}

// Host a retains connections and is stopped, b forwards to it and is killed, and c runs on.
func TestWhatAStoppedHostLeavesExpires(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	n.shortLease = true
	n.resting = true
	n.startForwarding().route("c")
	atC := n.connect(1)
	n.route("a")
	throughB := n.connect(1)
	throughC := n.connect(1)
	n.route("b")
	n.stopAgent("a")
	n.expireVIPs("a")
	n.agents["b"].Kill()
	n.WaitFor("b's rules know that no process runs", deadline, func() bool { return !n.hasElements("b", runningSet) })
	n.wantAlive(slices.Concat(throughB, throughC, atC), 1)

	n.WaitFor("a's VIPs are gone", deadline, func() bool { return n.countLocalVIPs("a") == 0 })
	n.WaitFor("b's lease has ended", deadline, func() bool { return !n.hasElements("b", leaseSet) })
	n.waitForStatus("c", "a and b are silent", func(s agentStatus) bool { return !s.Peers["a"].Answers && !s.Peers["b"].Answers })
	n.wantReset(throughB)
	n.route("c")
	n.wantReset(throughC)
	if left := n.shell("a", "ip -4 addr; ip route show table all"); strings.Contains(left, "169.254.") || strings.Contains(left, "10.255.") {
		t.Errorf("left on a:\n%s", left)
	}

	t.Log("c has renewed its own lease, and b can start again")
	n.startAgent("b")
	n.set("b", n.desired)
	n.route("b")
	n.wantAlive(atC, 1)
	if log := n.agents["c"].Output(); strings.Contains(log, "restoring") || strings.Contains(log, "not renewed") {
		t.Errorf("c logged:\n%s", log)
	}
}

func TestStoppedHostYieldsToAProgramThatHasTheVIP(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	n.shortLease = true
	conns := n.startForwarding().connect(1)[:2]
	n.route("b")
	n.stopAgent("b")
	n.expireVIPs("b")
	n.shell("b", fmt.Sprintf("ip addr add %s dev eth1; ip addr add %s dev eth1 nodad", prefixes[0], prefixes[1])) // as keepalived does

	t.Log("a running process forwards all the same")
	n.startAgent("b")
	n.set("b", n.desired)
	n.wantAlive(conns, 1)

	n.stopAgent("b")
	n.Blackhole("router:eth1")
	n.WaitFor("b's rules know that no process runs", deadline, func() bool { return !n.hasElements("b", runningSet) })
	n.wantReset(conns)
	if !n.hasElements("b", leaseSet) {
		t.Error("the connections were reset only when the lease had ended")
	}
}

func TestLeaseIsRenewedBehindAnEarlyFilter(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	n.shortLease = true
	n.Node("b").Must("nft", "table ip early { chain output { type filter hook output priority -400; ip ttl 1 drop; }; }")
	conns := n.startForwarding().connect(1)
	n.route("b")
	n.agents["c"].Kill() // Its lease began after b's.
	n.keepBusy(conns, func() {
		n.WaitFor("c's lease has ended", deadline, func() bool { return !n.hasElements("c", leaseSet) })
	})
}

// Release 0.11.0 adds its addresses if they are missing, and never renews them.
func TestAddressesOfTheLastReleaseArePermanent(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	n.shortLease = true
	conns := n.startForwarding().connect(1)
	n.route("b")
	addresses := func() string { return n.shell("a", "ip -4 addr show dev "+Device) }
	n.keepBusy(conns, func() {
		n.stopAgent("a")
		n.shell("a", "for i in 1 2; do ip addr add 169.254.152.$i/22 dev "+Device+" scope link; done")
		n.shell("a", "for f in ip ip6; do nft flush table $f "+Table+"; done")
		n.WaitFor("a's own addresses have expired", deadline, func() bool { return !strings.Contains(addresses(), "/23") })
		n.startAgent("a")
		n.set("a", n.desired)
	})
	if left := addresses(); strings.Contains(left, "forever") {
		t.Errorf("after an upgrade, the tunnel has:\n%s", left)
	}
	if log := n.agents["b"].Output(); strings.Contains(log, "peer=a answers=false") {
		t.Errorf("b evicted a:\n%s", log)
	}
}
