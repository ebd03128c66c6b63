//go:build integration

package hosts

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// Each feature has one check, which is the same whatever other features are on. features_test.go chooses the labs.
func TestFeaturePairs(t *testing.T) {
	t.Parallel()
	for i, row := range namespaceRows(featureSeed) {
		t.Run(fmt.Sprintf("row%d,%s", i+1, row), func(t *testing.T) {
			t.Parallel()
			prepareFeatures(t, row).run()
		})
	}
}

// featureLab is a pair with a set of features. The service atm is withdrawn and moved. The service pos stays at lb1,
// and the firewall of lb2 drops its last VIP.
type featureLab struct {
	*pair

	features features
	atm, pos []netip.Addr // the VIPs; with IPv6, each check covers both families
}

func prepareFeatures(t *testing.T, row features) *featureLab {
	t.Helper()
	f := &featureLab{pair: prepare(t, "", ""), features: row}
	f.atm = []netip.Addr{netip.MustParseAddr("10.255.0.10")}
	if row.has(withIPv6) {
		f.atm = append(f.atm, netip.MustParseAddr("fd00:255::10"))
	}
	for _, vip := range f.atm {
		f.pos = append(f.pos, vip.Next())
	}
	for _, n := range f.Hosts {
		n.WriteFile(configFile, row.config())
	}
	return f
}

func servicePort(vip netip.Addr) string { return netip.AddrPortFrom(vip, 9100).String() }

// ipCommand returns the ip command for the family of a VIP.
func ipCommand(vip netip.Addr) string {
	if vip.Is6() {
		return "ip -6"
	}
	return "ip -4"
}

func (f *featureLab) run() {
	f.prepareRouting()
	f.prepareHosts()
	if f.features.has(withShadow) {
		f.checkShadowTouchesNothing()
	}
	ownVIPs := f.localVIPs(f.lb1)
	f.start()
	f.waitServedBy(f.lb1)
	f.checkBinding(ownVIPs)
	f.checkStandby(f.lb2, "atm", control.StandbyReady, "")
	f.checkTerminalsSurviveWithdrawal()
	f.checkPlannedMove()
	f.checkStandby(f.lb2, "pos", control.StandbyBlocked, "host-firewall")
	for _, n := range f.Hosts {
		f.waitService(n, "atm", "up", func(s *control.Service) bool { return s.State == control.StateUp })
	}
}

func (f *featureLab) prepareRouting() {
	router := f.Node("router")
	if !f.features.has(withOSPF) {
		text := f.lb1.Rhid("config", "router", configFile, "--for", "frr", "--router-wide", fmt.Sprint("--weighted=", f.features.has(withShift)))
		router.WriteFile("/tmp/rhid.conf", text)
		router.Must("vtysh", "-f", "/tmp/rhid.conf")
		hashByPorts(router)
		return
	}
	f.onBoth(`for i in 0 1 2; do ip link add tier$i up type veth peer name peer$i; ip link set peer$i up
		` + f.features.text(withVRF, "ip link set tier$i master blue") + "\ndone")
	f.startOSPF(router, "--side", "router", "--router-interface", "br0", "--node", "lb1")
	for _, n := range f.Hosts {
		f.startOSPF(n, "--side", "host", "--interface", "eth1", "--node", n.Name)
	}
}

// hashByPorts has a router spread the connections of one client. Policy 1 may reuse the sending socket's hash, which survives
// a veth link, so it is only for kernels before 5.14, which have no other.
func hashByPorts(router *lab.Node) {
	_, hasFields := output(router, "test -e /proc/sys/net/ipv4/fib_multipath_hash_fields")
	for _, family := range []string{"net.ipv4.", "net.ipv6."} {
		policy := "1"
		if hasFields {
			policy = "3"
			router.Sysctl(family+"fib_multipath_hash_fields", "0x37")
		}
		router.Sysctl(family+"fib_multipath_hash_policy", policy)
	}
}

func (f *featureLab) prepareHosts() {
	closed := f.pos[len(f.pos)-1]
	match := "ip daddr "
	if closed.Is6() {
		match = "ip6 daddr "
	}
	shell(f.lb2, strings.Replace(closePort, "tcp dport", match+closed.String()+" tcp dport", 1))
	if !f.features.has(withBindNever) {
		return
	}
	place := "dev lo"
	if f.features.has(withVRF) {
		place = "dev blue table 10"
	}
	for _, vip := range slices.Concat(f.atm, f.pos) {
		f.onBoth(fmt.Sprintf("%s route add local %s %s", ipCommand(vip), vip, place))
		if f.features.has(withVRF) && vip.Is4() { // Linux answers only from an address that the default VRF has too.
			f.onBoth(fmt.Sprintf("ip route add local %s dev blue table local", vip))
		}
	}
}

// waitService waits until a node's status of a service passes a test.
func (f *featureLab) waitService(n *lab.Node, name, want string, passes func(*control.Service) bool) {
	f.t.Helper()
	var last control.Service
	if _, ok := lab.Poll(patience, func() bool {
		time.Sleep(200 * time.Millisecond)
		all := f.MustStatus(n).Services
		last = all[slices.IndexFunc(all, func(s control.Service) bool { return s.Name == name })]
		return passes(&last)
	}); !ok {
		f.t.Fatalf("want %s %s at %s, got %s (%s) with the standbys %+v", name, want, n.Name, last.State, last.Summary, last.Readiness)
	}
}

func (f *featureLab) waitServedBy(n *lab.Node) {
	f.t.Helper()
	for _, vip := range f.atm {
		f.waitServed("client", servicePort(vip), n)
	}
}

func (f *featureLab) routeAtRouter(vip netip.Addr) string {
	return f.Node("router").Must("sh", "-c", ipCommand(vip)+" route show "+vip.String())
}

func (f *featureLab) checkShadowTouchesNothing() {
	snapshot := func() (text string) {
		for _, n := range f.Hosts {
			text += n.Must("sh", "-c", `ip -br link | cut -d' ' -f1; ip -o address | grep -v fe80::; ip rule; ip -6 rule; nft list ruleset
				ip route show table all | grep -Ev 'proto ospf|fe80::|ff00::'`)
		}
		for _, vip := range f.atm {
			text += f.routeAtRouter(vip)
		}
		return text
	}
	before := snapshot()
	for _, n := range f.Hosts {
		f.daemons[n.Name] = n.StartRhid(configFile, "--node", n.Name, "--shadow")
	}
	f.WaitFor("the shadows' election", patience, func() bool {
		elected := f.MustStatus(f.lb2).Shadow.Services
		return len(elected) > 0 && slices.Equal(elected[0].Would, []string{"lb1"})
	})
	time.Sleep(2 * time.Second) // rhid would repair its rules every second
	during := snapshot()
	for _, n := range f.Hosts {
		n.StopRhid(f.daemons[n.Name], patience)
	}
	if diff := cmp.Diff([]string{before, before}, []string{during, snapshot()}); diff != "" {
		f.t.Errorf("the shadows have changed the network, while they ran and after their stop (-want +got):\n%s", diff)
	}
}

// localVIPs returns the routes by which a host takes the packets for the VIPs of atm.
func (f *featureLab) localVIPs(n *lab.Node) string {
	return n.Must("sh", "-c", "ip route show table all | grep -E '^local (10.255.0.10|fd00:255::10) ' || true")
}

// checkBinding wants the VIPs on the hosts that vip.bind names. ownVIPs are those that each host had before rhid started.
func (f *featureLab) checkBinding(ownVIPs string) {
	for _, n := range f.Hosts {
		if f.features.has(withBindNever) {
			if got := f.localVIPs(n); got != ownVIPs {
				f.t.Errorf("rhid has changed the local routes of %s from\n%s\nto\n%s", n.Name, ownVIPs, got)
			}
			continue
		}
		want := n == f.lb1 || f.features.has(withBindAlways)
		for _, vip := range f.atm {
			f.WaitFor(fmt.Sprintf("%s is local on %s: %t", vip, n.Name, want), patience, func() bool {
				return strings.Contains(f.localVIPs(n), vip.String()) == want
			})
		}
	}
}

// checkStandby waits for the verdict on a standby. The manual names the two set-ups that standby probes cannot test.
func (f *featureLab) checkStandby(standby *lab.Node, service string, state control.ReadinessState, reason string) {
	f.t.Helper()
	if !f.features.has(withStandbyProbes) {
		return
	}
	reasons := []string{reason}
	if excuses := strings.Fields(f.features.text(withBindNever, "not-bound ") + f.features.text(withIPVS, "ipvs")); len(excuses) > 0 {
		state = control.StandbyUntested
		reasons = excuses
	}
	f.waitService(f.lb1, service, fmt.Sprintf("with %s %s %q", standby.Name, state, reasons), func(s *control.Service) bool {
		return slices.ContainsFunc(s.Readiness, func(r control.Readiness) bool {
			return r.Node == standby.Name && r.State == state && slices.Contains(reasons, r.Reason)
		})
	})
}

// holdConnections opens connections to each VIP of atm. The function that it returns wants all of them still to work.
func (f *featureLab) holdConnections(through string, options lab.TerminalOptions) (check func()) {
	var all []*lab.Terminals
	for _, vip := range f.atm {
		all = append(all, f.Node("client").StartTerminals(servicePort(vip), options))
	}
	return func() {
		for i, terminals := range all {
			if result := terminals.Stop(); result.Losses() > 0 || result.Held["lb1"] != options.Held {
				f.t.Errorf("want %d connections to %s at lb1 through %s: %s", options.Held, f.atm[i], through, result)
			}
		}
	}
}

func (f *featureLab) checkTerminalsSurviveWithdrawal() {
	check := f.holdConnections("a withdrawal", lab.TerminalOptions{Held: 20, Idle: 20})
	f.lb1.Rhid("drain", "service:atm", "--yes")
	for _, vip := range f.atm {
		f.WaitFor("the withdrawal of "+vip.String(), patience, func() bool { return f.routeAtRouter(vip) == "" })
	}
	time.Sleep(6 * time.Second)
	f.lb1.Rhid("undrain", "service:atm")
	f.waitServedBy(f.lb1)
	check()
}

// checkPlannedMove moves atm to lb2, with a shift in two steps.
func (f *featureLab) checkPlannedMove() {
	if f.features.has(withKeep) {
		defer f.holdConnections("a planned move", lab.TerminalOptions{Held: 20, Idle: 10, RequestEvery: 200 * time.Millisecond})()
	}
	move := []string{"switch", "atm", "--to", "lb2", "--wait", "40s"}
	if f.features.has(withShift) {
		f.lb1.Rhid(slices.Concat(move, []string{"--percent", "30"})...)
		f.checkShare(30)
		move = append(move, "--percent", "100")
	}
	f.lb1.Rhid(move...)
	f.waitServedBy(f.lb2)
	for _, vip := range f.atm {
		if counts := f.Node("client").CountNewConnections(servicePort(vip), 50); counts["lb1"] > 0 {
			f.t.Errorf("after the move, new connections to %s go to %v", vip, counts)
		}
	}
	f.lb1.Rhid("reload") // It brings the next standby probes forward, and must harm no connection.
	f.checkStandby(f.lb1, "atm", control.StandbyReady, "")
}

func (f *featureLab) checkShare(percent int) {
	// The tolerance is five standard deviations of the measured share.
	const connections, tolerance = 600, 10
	for _, vip := range f.atm {
		if _, ok := lab.Poll(patience, func() bool { return strings.Contains(f.routeAtRouter(vip), fmt.Sprint("weight ", percent)) }); !ok {
			f.t.Fatalf("the router does not weight its route: %s", f.routeAtRouter(vip))
		}
		counts := f.Node("client").CountNewConnections(servicePort(vip), connections)
		if share := 100 * counts["lb2"] / connections; share < percent-tolerance || share > percent+tolerance {
			f.t.Errorf("at %d%%, the connections to %s go to %v", percent, vip, counts)
		}
	}
}
