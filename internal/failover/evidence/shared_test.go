package evidence

import (
	"net/netip"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/override"
	"rhid/internal/failover/timing"
)

func peerKnows(sites ...cluster.ProbedSites) step {
	return func(w *world) { w.node.Peer("b2").State.ProbedSites = sites; w.net.SyncOpenPaths() }
}

func between(a, b string) cluster.ProbedSites { return cluster.ProbedSites{Sites: [2]string{a, b}} }

func forget(clock uint64, want bool) step {
	return func(w *world) {
		w.node.Cluster.Intents = []cluster.Intent{{Kind: override.ForgetPaths, Clock: clock}}
		if got := w.net.SyncOpenPaths(); got != want {
			w.t.Errorf("command %d: forgotten is %t", clock, got)
		}
	}
}

func TestWhatConcernsEveryService(t *testing.T) {
	second := wait(time.Second)
	check(t, func(w *world) bool { return w.node.TakeRecheck() },
		when("a session comes", true, session(false), session(true)),
		when("it stays", false, session(true), session(true)),
		when("it was reset", true, session(true), second, session(true)),
		when("it goes", true, session(true), session(false)),
		when("an attempt fails", false, session(false), second, session(false)),
		when("the first route of a peer", true, reflected("a3", 0), reflected("a2", 0)),
		when("the same again", false, reflected("a2", 0), reflected("a2", 0)),
		when("… from another router", true, reflected("a2", 0), advertised(observed.ReceivedRoute{Router: "10.1.2.254", Node: "a2"})),
		when("this node's own route", false, reflected("a1", 0)),
		when("a peer's route beside it", true, func(w *world) {
			w.net.ApplyReceived(firstVIP(), []observed.ReceivedRoute{{Router: ownRouter, Node: "a1"}, {Router: "10.1.2.254", Node: "a2"}})
		}),
		when("a sign of an IGP", true, reach("b1"), reflected("a1", 0)),
		when("the kernel's first IPv4 route", true, kernelHas(0)),
		when("… or IPv6 route", true, with(onlyIPv6), kernelHas(0)),
		when("the kernel's route to a VIP", false, kernelHas(0), kernelHas(1)),
		when("a probe of a peer", true, mute("a2")),
		when("forgotten paths", true, forget(1, true)),
	)
}

func TestRepairs(t *testing.T) {
	check(t, func(w *world) observed.Repairs { return w.net.Repairs() },
		when("a session is down", observed.Repairs{}, session(false)),
		when("it comes for the first time", observed.Repairs{}, session(true)),
		when("it returns and stays", observed.Repairs{Session: 1}, session(true), session(false), session(true), session(true)),
		when("the link stays up", observed.Repairs{}, uplinkUp("a1"), uplinkUp("a1")),
		when("the link stays down", observed.Repairs{}, uplinkDown("a1"), mute("a2")),
		when("the link returns", observed.Repairs{Link: 1}, uplinkDown("a1"), uplinkUp("a1")),
	)
}

func TestChangedKernelRoutes(t *testing.T) {
	check(t, func(w *world) []netip.Prefix {
		return w.net.ApplyKernelRoutes(observed.KernelRoutes{VIPs: map[netip.Prefix]bool{firstVIP(): true}})
	},
		when("comes", []netip.Prefix{firstVIP()}),
		when("stays", []netip.Prefix{}, kernelHas(1)),
		when("another goes", []netip.Prefix{netip.MustParsePrefix("10.255.0.11/32")}, with(twoVIPs), kernelHas(2)),
	)
}

func TestOpenPaths(t *testing.T) {
	type paths = []cluster.ProbedSites
	ab := between("a", "b")
	ab6 := cluster.ProbedSites{Sites: [2]string{"a", "b"}, IPv6: true}
	restarted := func(w *world) { w.net = observed.NewNetwork(w.node, ab) }
	sync := func(w *world) {
		if w.net.SyncOpenPaths() {
			t.Error("forgotten without a command")
		}
	}
	check(t, func(w *world) paths { probed, _ := w.net.Published(); return probed },
		when("from a probe", paths{ab}, reach("a1", "b1"), sync),
		when("from a peer, sorted", paths{between("a", "a"), ab, ab6}, peerKnows(ab6, ab, between("a", "a"))),
		when("from an earlier run", paths{ab}, restarted),
		when("forgotten, and not taught back", paths{}, peerKnows(ab), forget(1, true), forget(1, false)),
		when("what still passes is kept", paths{ab}, reach("a2"), reach("a1", "b1"), forget(1, true), (*world).ForgetPaths),
	)
	ac6 := cluster.ProbedSites{Sites: [2]string{"a", "c"}, IPv6: true}
	check(t, func(w *world) bool { return w.canProbe(w.node.Peer("b1"), firstVIP()) },
		when("directly", true, peerKnows(ab)),
		when("each to a third site", true, peerKnows(between("a", "c"), between("b", "c"))),
		when("only one of them", false, peerKnows(between("a", "c"), between("b", "b"))),
		when("in another family", false, peerKnows(ac6, between("b", "c"))),
	)
}

func TestIGPBetweenSites(t *testing.T) {
	const bgp, igp = timing.BGPPropagation, timing.IGPPropagation
	peerSays := func(w *world) { w.node.Peer("a2").State.InterSiteIGP = true }
	noSession := func(w *world) { w.net.ApplyReceived(firstVIP(), nil) }
	check(t, func(w *world) time.Duration { return w.summary.Propagation },
		when("no sign", bgp, fromNothing),
		when("kernel routes", igp, with(viaKernel)),
		when("only this site's routes are reflected", igp, reflected("a2", 0), noSession, reach("b1")),
		when("no routes are", bgp, reach("b1"), withdrawn, reflected("", -1)),
		when("another site's are, later", bgp, reach("b1"), reflected("b1", 0), reflected("a2", 0)),
		when("the VIP has a BGP route", bgp, reflected("a2", 0), reach("b1")),
		when("probes stay in this site", bgp, reach("a2"), reflected("a2", 0)),
		when("a peer says so", igp, peerSays),
		when("… and this node knows better", bgp, peerSays, reflected("b1", 0)),
	)
}
