package failover

import (
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// The cut-off of a site ends for all its nodes at once, but a site peer that goes on reporting one must not be elected.
func TestNeighboursCutOffCountsAgainSoonAfterTheOwnHasEnded(t *testing.T) {
	r := coldRig(t, threeNodes(atm("far, peer, self")), Options{PathProbes: true})
	farAnswers := ProbesChanged{{Kind: pathprobe.ToNode, Node: "far"}: {Nodes: []string{"far"}}}
	active := activeIn(1)
	active.Paths = []cluster.Path{{VIP: atmVIP, Nodes: []string{"far"}}}
	r.send(r.says("far", "atm", active), r.checksAre("", checks.Up), session(true), farAnswers, probesReach("far"))
	r.wait(time.Hour)
	r.send(probesLost(), r.says("peer", "atm", peerState(services.Stuck, services.CodeCutOff)))
	r.wait(10 * time.Second)
	r.wantCode("atm", services.CodeCutOff)
	r.send(probesReach("far"))
	isStuck := func() bool { return r.Service("atm").Plan.Candidate("peer").Fitness == services.Stuck }
	r.equal("the site peer is stuck at first", isStuck(), false)
	r.wait(timing.LossConfirm)
	r.equal("the site peer is stuck afterwards", isStuck(), true)
}
