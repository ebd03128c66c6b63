package retention

import (
	"fmt"
	"testing"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/observe/clientwatch"
	"rhid/services"
)

type portReport = clientwatch.PortReport

// watch reports the same counts at port 443 of the first VIP for some time, while port 80 works.
func (f *fixture) watch(counts portReport, length time.Duration) (changed bool) {
	report := clientwatch.Report{Ports: map[clientwatch.Port]portReport{{Number: 443}: counts, {Number: 80}: {Working: 3}}}
	for end := f.v.Now.Add(length); f.v.Now.Before(end); {
		f.advance(clientwatch.Interval)
		changed = f.ObserveClients(f.v.VIPs()[0], report, f.v.Now) || changed
	}
	return changed
}

// failingPorts evaluates the service with its route withdrawn, and returns the ports that it publishes.
func (f *fixture) failingPorts() (ports []uint16) {
	f.adjust(announce.Withdraw)
	state, _ := f.Published()
	for _, key := range state.Failing {
		ports = append(ports, key.Port)
	}
	return ports
}

func TestOnlyAPortWhoseConnectionsFailIsGivenUp(t *testing.T) {
	for name, tt := range map[string]struct {
		connections int
		counts      portReport
		length      time.Duration
		want        []uint16
	}{
		"the host drops the port":       {9, portReport{Stalled: 1, Unacknowledged: 1}, time.Second, []uint16{443}},
		"it drops several segments":     {9, portReport{Unanswered: 2}, clientwatch.Interval, []uint16{443}},
		"it drops one stray segment":    {9, portReport{Unanswered: 1}, time.Minute, nil},
		"the replies are lost":          {9, portReport{Stalled: 2}, 2 * time.Second, []uint16{443}},
		"the only client's are lost":    {1, portReport{Stalled: 1}, 2 * time.Second, []uint16{443}},
		"only for a moment":             {9, portReport{Stalled: 6}, lostRepliesTime, nil},
		"one client among quiet ones":   {9, portReport{Stalled: 1}, time.Minute, nil},
		"one branch among working ones": {9, portReport{Stalled: 5, Working: 1, Unanswered: 5}, time.Minute, nil},
		"only new connections fail":     {9, portReport{Failed: 9, Refused: 9, Ignored: true}, time.Minute, nil},
		"nothing arrives":               {9, portReport{}, time.Minute, nil},
		"the server is slow":            {9, portReport{Waiting: 9, QueueFull: true}, time.Minute, nil},
	} {
		f := newRetaining(tt.connections)
		expect(t, name+": watched", f.WatchesClients(), true)
		expect(t, name+": changed", f.watch(tt.counts, tt.length), tt.want != nil)
		expect(t, name, f.failingPorts(), tt.want)
	}
}

func TestFailureBeforeTheWithdrawalIsPublishedWithIt(t *testing.T) {
	f := newFixture(nil)
	f.in.Plan.Verdict = services.Announce
	f.count(6)
	f.adjust(announce.Announce)
	f.watch(portReport{Unanswered: 1}, clientwatch.Interval)
	f.adjust(announce.Announce)
	state, _ := f.Published()
	expect(t, "published while elected", len(state.Failing), 0)
	expect(t, "watched for the retention", f.WatchesClients(), false)

	f.in.Plan.Verdict = services.Withdraw
	expect(t, "after the withdrawal", f.failingPorts(), []uint16{443})
	f.failingPorts()
	expect(t, "journal", f.journal()[1:], []string{
		"WARN atm connections dropped: those to 10.255.0.10/32 at port 443 get no answer from this node, so the active node resets them",
	})
}

func TestFailureIsForgottenWhenTheNodeIsElectedAgain(t *testing.T) {
	f := newRetaining(6)
	f.watch(portReport{Stalled: 6}, 2*time.Second)
	expect(t, "after the black hole", f.failingPorts(), []uint16{443})

	f.in.Plan.Verdict = services.Announce
	f.adjust(announce.Announce)
	f.in.Plan.Verdict = services.Withdraw
	expect(t, "at a drain soon after the fail-back", f.failingPorts(), nil)
}

func TestFailingPortIsTriedAgain(t *testing.T) {
	f := newRetaining(6)
	stalled := portReport{Stalled: 6}
	f.watch(stalled, 2*time.Second)
	f.watch(portReport{}, skipTime-time.Second)
	expect(t, "while no packet comes", f.failingPorts(), []uint16{443})
	expect(t, "wake-up", f.v.Deadline(), f.v.Now.Add(time.Second))
	f.advance(time.Second)
	expect(t, "afterwards", f.failingPorts(), nil)

	expect(t, "changed by the next failure", f.watch(stalled, 2*time.Second), true)
	expect(t, "then", f.failingPorts(), []uint16{443})
	expect(t, "changed by a working connection", f.watch(portReport{Working: 1}, clientwatch.Interval), true)
	expect(t, "at last", f.failingPorts(), nil)
}

func TestPeersFailingPortsAreSkipped(t *testing.T) {
	f := newFixture(nil)
	f.v.Model.Conf.Ports = []int{80, 443}
	vip := f.v.VIPs()[0]
	for _, step := range []struct {
		name     string
		failing  []cluster.FailingPort
		liveness cluster.Liveness
		want     string
	}{
		{"a listed port", []cluster.FailingPort{{VIP: vip, Port: 443}}, cluster.Alive, "map[10.255.0.10/32:map[80:[] 443:[a]]]"},
		{"unknown here", []cluster.FailingPort{{VIP: vip, Port: 22}, {Port: 443}}, cluster.Alive, "map[]"},
		{"the other ports", []cluster.FailingPort{{VIP: vip}}, cluster.Alive, "map[10.255.0.10/32:map[0:[a] 80:[] 443:[]]]"},
		{"its daemon is down", []cluster.FailingPort{{VIP: vip}}, cluster.Dead, "map[]"},
	} {
		state := cluster.ServiceState{Forwarding: cluster.Forwarding{Role: cluster.ChainRetaining, Failing: step.failing}}
		f.v.Node.Peer("a").State = &cluster.State{Services: map[string]cluster.ServiceState{"atm": state}}
		f.v.Node.Peer("a").Liveness = step.liveness
		f.adjust(announce.Announce)
		chains, _, _ := f.forwarding.TakeEffects()
		expect(t, step.name+": chains", chains, Chains{"atm": {"a"}})
		expect(t, step.name, fmt.Sprint(f.forwarding.Skips()), step.want)
	}
}

func TestCountThatWasCutShortIsNotZero(t *testing.T) {
	for name, f := range map[string]*fixture{"after a withdrawal": newRetaining(0), "after a start": newFixture(nil)} {
		expect(t, name+": affected", f.forwarding.Observe(Observation{Incomplete: true}, f.v.Now), []string{"atm"})
		f.roleAfter(time.Minute)
		expect(t, name, f.roleAfter(time.Minute), cluster.ChainRetaining)
		state, counting := f.Published()
		expect(t, name+": incomplete, counting, outlives", []bool{state.Incomplete, counting, f.OutlivesDaemon()}, []bool{true, true, true})
	}
}
