package failover

import (
	"testing"
	"time"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/services"
)

// phasesAround returns the phases just before and just after a time has passed.
func (r *rig) phasesAround(d time.Duration) []Phase {
	const margin = 100 * time.Millisecond
	r.wait(d - margin)
	before := r.Phase()
	r.wait(2 * margin)
	return []Phase{before, r.Phase()}
}

func TestStandbyStopsAtOnce(t *testing.T) {
	r := standbyRig(t)
	deadline := r.node.Now.Add(r.node.Config().Stop.Timeout)
	r.send(StopRequested{})
	r.wantJournal("daemon", "INFO self draining:", "INFO self withdrawing:", "INFO self stopping:")
	r.equal("deadline", r.StopDeadline(), deadline)
	r.wantCode("atm", services.CodeStopping)
}

func TestDrainingWaitsOnlyForAPossibleSuccessor(t *testing.T) {
	const drainTime, halfTimeout = 2 * time.Second, 7500 * time.Millisecond
	for name, tt := range map[string]struct {
		peer     cluster.ServiceState
		liveness cluster.Liveness
		want     time.Duration
	}{
		"failed":               {failedPeer, cluster.Alive, drainTime},
		"has left":             {cluster.ServiceState{}, cluster.Left, drainTime},
		"not checked yet":      {cluster.ServiceState{}, cluster.Alive, halfTimeout},
		"announces, unsettled": {activeIn(2), cluster.Alive, halfTimeout},
	} {
		r := activeRig(t)
		r.send(StopRequested{}, r.says("peer", "atm", tt.peer), r.changes("peer", func(n *cluster.NodeView) {
			n.Liveness = tt.liveness
			n.Synced = false
		}))
		r.wantRoute("atm", worstRank)
		r.equal(name, r.phasesAround(tt.want), []Phase{Draining, Stopped})
		r.wantRoute("atm", noRoute)
	}
}

func TestEachStopRequestSkipsAPhase(t *testing.T) {
	r := activeRig(t)
	r.stalled = true
	var got []string
	for range 4 {
		r.send(StopRequested{})
		got = append(got, r.Status(nil).Phase)
	}
	r.equal("phases", got, []string{"draining", "withdrawing", "stopping", "stopping"})
}

func TestWithdrawingWaitsForTheReadBack(t *testing.T) {
	leaving := map[string]announce.RouteStatus{"bgp": {Places: []announce.Place{{Name: "router", State: announce.Present}}}}
	local := announce.VIPStatus{Action: announce.Withdraw, Local: announce.RouteStatus{Here: true}}
	for name, tt := range map[string]struct {
		bind     string
		readBack announce.VIPStatus
		remains  string
	}{
		"not begun":     {"announcing", announce.VIPStatus{Action: announce.Announce}, ": the withdrawal has not begun"},
		"route remains": {"announcing", announce.VIPStatus{Action: announce.Withdraw, Routes: leaving}, " in bgp: router present"},
		"still local":   {"announcing", local, " is still local"},
		"always local":  {"always", local, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := coldRig(t, threeNodes(pos("self, peer"), atm("self, peer", "vip: {bind: "+tt.bind+"}")), Options{}) // pos stays undecided
			r.send(r.checksAre("web", checks.Up), session(true))
			r.wait(time.Minute)
			r.stalled = true
			r.journal = nil
			tt.readBack.Service = "atm"
			r.send(StopRequested{}, StopRequested{}, ExportsChanged{atmVIP: tt.readBack})
			if tt.remains == "" {
				r.equal("phase", r.Phase(), Stopped)
				return
			}
			r.equal("phases", r.phasesAround(r.node.Config().Stop.Timeout*3/4), []Phase{Withdrawing, Stopped})
			r.wantJournal("daemon", "INFO self draining:", "INFO self withdrawing:",
				"INFO self gave-up: "+atmVIP.String()+tt.remains, "INFO self stopping:")
		})
	}
}

func TestObserverOfALossStopsInTimeAlthoughLossTimeIsLong(t *testing.T) {
	r := coldRig(t, withCluster("loss_time: 1m", threeNodes(atm("peer, self"))), Options{PathProbes: true})
	active := activeIn(1)
	active.Paths = []cluster.Path{{VIP: atmVIP, Nodes: []string{"peer"}}}
	r.send(r.says("peer", "atm", active), r.checksAre("", checks.Up), session(true), peerAnswers(), probesReach("peer"))
	r.wait(time.Hour)
	r.send(ProbesChanged{{VIP: atmVIP}: {Lost: true}})
	r.send(StopRequested{})
	r.equal("phases", r.phasesAround(r.node.Config().Stop.Timeout*3/4), []Phase{Withdrawing, Stopped})
}
