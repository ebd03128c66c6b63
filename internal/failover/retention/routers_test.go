package retention

import (
	"slices"
	"testing"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/observe/clientwatch"
	"rhid/services"
)

// phase is a time in which the routers and the connections at port 443 do not change.
type phase struct {
	length      time.Duration
	routersFail bool
	counts      portReport
}

// givenUpAfter runs the phases, and returns when the port was first published as failing, or 0 if it never was.
// Like the engine, it evaluates the service only when it is asked to, or when the routers change.
func (f *fixture) givenUpAfter(phases ...phase) time.Duration {
	began := f.v.Now
	var deadline time.Time
	for _, p := range phases {
		routersChanged := true
		for end := f.v.Now.Add(p.length); f.v.Now.Before(end); routersChanged = false {
			changed := f.watch(p.counts, clientwatch.Interval)
			isDue := !deadline.IsZero() && !f.v.Now.Before(deadline)
			if !changed && !isDue && !routersChanged {
				continue
			}
			f.ObserveLAN(func() bool { return p.routersFail })
			if len(f.failingPorts()) > 0 {
				return f.v.Now.Sub(began)
			}
			deadline = f.v.Deadline()
		}
	}
	return 0
}

// newRetainingBeside returns a retaining node whose peer a is the active node, in this site or in another.
func newRetainingBeside(site string) *fixture {
	f := newRetaining(16)
	f.v.Node.Config().Cluster.LossTime = 2 * time.Second
	f.says("a", cluster.ChainActive)
	state := f.v.Node.Peer("a").State.Services["atm"]
	state.Places = 1
	f.v.Node.Peer("a").State.Services["atm"] = state
	nodes := f.v.Node.Config().Nodes
	nodes[slices.IndexFunc(nodes, func(n config.Node) bool { return n.Name == "a" })].Site = site
	return f
}

func TestTroubleOfTheRoutersCostsNoRetainedConnection(t *testing.T) {
	const (
		second      = time.Second
		firstSign   = lostRepliesTime + clientwatch.Interval
		noticed     = 1200 * time.Millisecond
		recovered   = 3*second + clientwatch.Interval + recoveryTime
		here, there = "", "other"
	)
	stalled := portReport{Stalled: 16}
	dropped := portReport{Unanswered: 16}
	vrrp := []phase{{noticed, false, stalled}, {3 * second, true, stalled}, {2 * second, false, stalled}, {time.Minute, false, portReport{}}}
	var flapping []phase
	for range 20 {
		flapping = append(flapping, phase{3 * second, true, dropped}, phase{second, false, dropped})
	}
	for name, tt := range map[string]struct {
		activeSite string
		phases     []phase
		want       time.Duration
	}{
		"VRRP replaces the gateway":         {here, vrrp, 0},
		"while another site serves":         {there, vrrp, 0},
		"the host has no route for replies": {here, []phase{{10 * second, true, dropped}, {time.Minute, false, portReport{}}}, 0},
		"a late retransmission is answered": {here, []phase{
			{10 * second, true, stalled}, {4 * second, false, portReport{}}, {second, false, stalled}, {second, false, portReport{Working: 1}},
		}, 0},

		"the routers work":                   {here, []phase{{time.Minute, false, stalled}}, firstSign},
		"the stalls outlast the trouble":     {here, []phase{{3 * second, true, stalled}, {time.Minute, false, stalled}}, recovered},
		"the trouble lasts":                  {here, []phase{{time.Minute, true, stalled}}, firstSign + 15*second},
		"it lasts while another site serves": {there, []phase{{time.Minute, true, stalled}}, firstSign + 4*second},
		"its signs come and go":              {here, flapping, 16*second + clientwatch.Interval},
	} {
		expect(t, name, newRetainingBeside(tt.activeSite).givenUpAfter(tt.phases...), tt.want)
	}
}

func TestPortIsTakenBackWhenTheRoutersRecover(t *testing.T) {
	f := newRetainingBeside("")
	f.givenUpAfter(phase{time.Minute, true, portReport{Stalled: 16}})
	expect(t, "after the limit", f.failingPorts(), []uint16{443})
	f.advance(time.Second)
	f.ObserveLAN(func() bool { return false })
	expect(t, "after the recovery", f.failingPorts(), nil)
}

func TestRoutersExcuseNoFailureForWhichTheServiceHasMoved(t *testing.T) {
	f := newFixture(nil)
	f.in.Plan.Verdict = services.Announce
	f.count(6)
	f.adjust(announce.Announce)
	f.ObserveLAN(func() bool { return true })
	f.watch(portReport{Stalled: 6}, clientwatch.Interval)

	f.in.Plan.Verdict = services.Withdraw
	expect(t, "after the withdrawal", f.failingPorts(), []uint16{443})
}

func TestOldFailureDoesNotShortenTheWaitForTheRouters(t *testing.T) {
	f := newRetainingBeside("")
	stalled := phase{5 * time.Second, true, portReport{Stalled: 16}}
	atRest := phase{skipTime + time.Minute, false, portReport{}}
	expect(t, "given up after", f.givenUpAfter(stalled, atRest, stalled, atRest), 0)
}
