package evidence

import (
	"net/netip"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
)

func routers(addresses ...string) (all []netip.Addr) {
	for _, address := range addresses {
		all = append(all, netip.MustParseAddr(address))
	}
	return all
}

func lostThrough(addresses ...string) step {
	echo := pathprobe.ServiceResult{Lost: pathprobe.Echo(), Confirmed: pathprobe.Echo()}
	result := pathprobe.Result{Lost: true, Confirmed: true, Service: echo, Routers: routers(addresses...)}
	return inTurn(probed(result), wait(timing.LossConfirm))
}

func TestLoneNodeAsksForReverseProbes(t *testing.T) {
	remote := inTurn(steady("b1"), uplinkUp("b1"))
	loss := lostThrough(ownRouter)
	check(t, func(w *world) int { return len(published(w).Routers) },
		when("only this node has lost it", 1, remote, loss),
		when("its neighbour knows nothing", 1, remote, says("a2", losing), loss),
		when("… has lost it too", 0, remote, says("a2", suspects), loss),
		when("… reaches it", 0, remote, says("a2", reaching("b1")), loss),
		when("no path leads to the announcer", 0, remote, uplinkDown("b1"), loss),
		when("the announcer is in this site", 0, steady("a2"), uplinkUp("a2"), loss),
	)
}

func TestSoleObserver(t *testing.T) {
	hears := func(addresses ...string) step {
		return says("b1", finds(cluster.Path{RoutedFrom: routers(addresses...)}))
	}
	remote := inTurn(steady("b1"), uplinkUp("b1"))
	loss := lostThrough(ownRouter)
	check(t, func(w *world) bool { return published(w).SoleObserver },
		when("no reply of its router arrives", false, remote, loss),
		when("one does", true, remote, loss, hears(ownRouter)),
		when("that of another router", false, remote, loss, hears("10.3.1.254")),
		when("that of one router of two", false, remote, lostThrough(ownRouter, "10.1.2.254"), hears(ownRouter)),
		when("its router has no address", false, remote, outage, hears(ownRouter)),
		when("a neighbour has lost it too", false, remote, loss, hears(ownRouter), says("a2", suspects)),
		when("the replies have just stopped", true, remote, loss, hears(ownRouter), hears()),
		when("… and stay away", false, remote, loss, hears(ownRouter), hears(), wait(timing.RecoveryNoticed)),
		when("… during a move", true, remote, loss, hears(ownRouter), together(hears(), elected("b2")), wait(time.Second)),
	)
}

func TestAnnouncerReportsReverseProbes(t *testing.T) {
	result := func(r pathprobe.Result) step {
		return func(w *world) {
			w.ApplyReverseProbe(pathprobe.Target{VIP: firstVIP(), Router: routers("10.2.1.254")[0]}, r)
		}
	}
	answered := inTurn(active, reach("a1"), result(pathprobe.Result{Nodes: []string{"a1"}}))
	arriving := probed(pathprobe.Result{Nodes: []string{"a1"}, Service: pathprobe.ServiceResult{Received: true}})
	check(t, func(w *world) int { return len(published(w).RoutedFrom) },
		when("a reply arrives", 1, answered),
		when("no longer", 0, answered, result(pathprobe.Result{Lost: true})),
		when("its firewall may drop the probes that arrive", 0, answered, arriving),
		when("… but a peer's pass it", 1, answered, arriving, says("a2", reaching("a1"))),
	)
	asks := func(node string) step {
		return says(node, finds(cluster.Path{Suspect: true, Routers: routers("10.2.1.254")}))
	}
	check(t, func(w *world) int { return len(w.UpdateReverseProbes(w.own.Act.Announcing())[firstVIP()]) },
		when("a node of another site asks", 1, active, asks("b1")),
		when("… a standby", 0, asks("b1")),
		when("a neighbour asks", 0, active, asks("a2")),
	)
}
