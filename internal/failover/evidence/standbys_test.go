package evidence

import (
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/failover/clients"
	"rhid/services"
)

// tested is a peer's finding for the standby probes of all its ports.
func tested(finding cluster.StandbyFinding) report {
	return func(s *cluster.ServiceState) {
		s.Readiness = &cluster.Readiness{Ports: []cluster.PortTest{{Finding: finding}}}
	}
}

func closesPort80(s *cluster.ServiceState) { s.NoListener = []uint16{80} }

func TestWhatIsKnownOfTheStandbys(t *testing.T) {
	type known = clients.Standbys
	port := []cluster.ServicePort{{VIP: firstVIP(), Port: 80}}
	drops, accepts := tested(cluster.StandbyDrops), tested(cluster.StandbyAccepts)
	twoLeft := together(dies("a3"), dies("b2"))
	both := func(reports ...report) step { return together(twoLeft, says("a2", reports...), says("b1", reports...)) }
	onlyListenerIsMissing := func(s *cluster.ServiceState) {
		s.Fitness = services.Stuck
		s.Code = services.CodeNoListener
	}
	check(t, func(w *world) known { return w.describeStandbys() },
		when("none is tested", known{}),
		when("none is left", known{}, twoLeft, dies("a2"), dies("b1")),
		when("all drop", known{NoneAccepts: port}, both(drops)),
		when("one drops, and one is untested", known{}, twoLeft, says("a2", drops)),
		when("… and has failed", known{NoneAccepts: port}, twoLeft, says("a2", drops), says("b1", unhealthy)),
		when("… or stepped down", known{NoneAccepts: port}, twoLeft, says("a2", drops), says("b1", stepsDown)),
		when("one drops, and one accepts", known{OneAccepts: port}, both(drops), says("b1", accepts)),
		when("none listens", known{NoneListens: []uint16{80}, NoneAccepts: port}, both(closesPort80, onlyListenerIsMissing)),
		when("one listens", known{}, twoLeft, says("a2", closesPort80)),
		when("… and drops", known{NoneAccepts: port}, twoLeft, says("a2", closesPort80), says("b1", drops)),
		when("a UDP port has the same number", known{NoneListens: []uint16{80}, NoneAccepts: port}, with("udp_ports: [80]"), both(closesPort80)),
		when("all have stepped down, and drop", known{NoneAccepts: port}, both(stepsDown, drops)),
		when("… or do not listen", known{NoneAccepts: port}, both(stepsDown, closesPort80)),
		when("… or accept", known{}, both(stepsDown, accepts)),
	)
}

func TestStandbyLeavesAPortToANodeThatStays(t *testing.T) {
	stays := inTurn(steady("b1"), says("b1", failing))
	check(t, func(w *world) bool { return w.reachesNodeThatStays(firstVIP()) },
		when("its clients fail", true, stays),
		when("they do not", false, steady("b1")),
		when("it hands over", false, stays, says("b1", backup)),
		when("it has stepped down", false, stays, says("b1", stepsDown)),
		when("its attempt has failed", false, stays, says("b1", hasBeenTried)),
		when("it does not listen", false, stays, says("b1", closesPort80)),
	)
}

func TestLossIsNewForTheConfiguredLossTime(t *testing.T) {
	slow := configured(func(c *config.Config) { c.Cluster.LossTime = 5 * time.Second })
	begins := inTurn(active, says("a2", suspects))
	check(t, func(w *world) bool { return w.HasNewLoss() },
		when("at first", true, begins),
		when("once it has ended", false, begins, says("a2", reaching("a1"))),
		when("after loss_time", false, begins, wait(lossTime)),
		when("… when a second node loses its probes", true, begins, wait(lossTime), says("b1", suspects)),
		when("within a longer loss_time", true, slow, begins, wait(4*time.Second)),
	)
}
