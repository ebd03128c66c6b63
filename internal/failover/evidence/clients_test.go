package evidence

import (
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/handover"
	"rhid/internal/observe/pathprobe"
)

func TestPortsThatTheClientsAreAskedAbout(t *testing.T) {
	const all = 0
	check(t, func(w *world) int { return len(w.ForClients(&w.own, nil).Losses[0].Ports) },
		when("the lost one", 1, active, says("a2", portLostAt("a1"))),
		when("another node has lost the VIP", all, active, says("a2", portLostAt("a1")), says("b1", suspects)),
		when("a backup draws the clients of every port", all, holds(handover.Backup), says("a2", portLostAt("b1"))),
	)
}

// A member that the routers do not use sees no packet, and must not take that for a black hole.
func TestSharesFlows(t *testing.T) {
	member := inTurn(with(ecmp), steady("a2"), active, says("a3", suspects))
	second := wait(time.Second)
	arriving := probed(pathprobe.Result{Nodes: []string{"a2"}, Service: pathprobe.ServiceResult{Received: true}})
	check(t, func(w *world) bool { return w.ForClients(&w.own, nil).SharesFlows },
		when("no probe has arrived", false, member, second),
		when("one has", true, member, second, arriving),
		when("a loss began with its route", true, member, second, blip),
		when("… or long after", false, member, wait(time.Minute), blip),
	)
}

// a2 has put its lost service probes down to a filter, and the clients have failed too. Then the probes pass, and are lost again.
func TestRepairedFilterExplainsNoLaterLoss(t *testing.T) {
	self := []string{"a1"}
	filter := finds(cluster.Path{Nodes: self, Service: cluster.ServiceLost, Port: 80, LostPorts: []uint16{80}, Filtered: true})
	noClients := func(s *cluster.ServiceState) { s.Clients = nil }
	repaired := inTurn(
		active, connect("a1"), says("a2", filter), says("a1", failing), says("a1", noClients),
		says("a2", finds(cluster.Path{Nodes: self, Service: cluster.ServiceVerified})),
	)
	type memory struct{ Filter, LockedOut bool }
	read := func(w *world) memory {
		loss := w.ForClients(&w.own, nil).Losses[0]
		return memory{Filter: !loss.Filter.IsZero(), LockedOut: len(loss.LockedOut) > 0}
	}
	check(t, read,
		when("they pass for a moment", memory{Filter: true, LockedOut: true}, repaired, wait(lossTime/2), says("a2", portLostAt("a1"))),
		when("they pass for loss_time", memory{}, repaired, wait(lossTime), says("a2", portLostAt("a1"))),
	)
}
