package spotcheck

import (
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
)

type counts = clientwatch.PortReport

// phase is a time in which the watcher reports the same counts at a regular interval. Both are in seconds.
type phase struct {
	length, every int
	seen          counts
}

// rig plays the engine around the checks of one gap. Like the engine, it updates them only when they ask for it.
type rig struct {
	Checks

	gap      Gap
	now      time.Time
	deadline time.Time
	updates  int
}

func newRig(gap Gap) *rig {
	gap.VIP = netip.MustParsePrefix("10.255.0.10/32")
	r := &rig{gap: gap, now: time.Unix(1e9, 0)}
	r.TrackProbes(gap.VIP, Probes{Lost: gap.ProbesLost}, r.now)
	r.update()
	r.report(counts{})
	return r
}

func (r *rig) update() {
	clock := timing.At(r.now)
	r.Update(&clock, []Gap{r.gap})
	r.deadline = clock.Deadline()
	r.updates++
}

func (r *rig) report(seen counts) {
	report := clientwatch.Report{Ports: map[clientwatch.Port]counts{r.gap.Port: seen}, Connections: true}
	if r.Observe(r.gap.VIP, &report, r.now) {
		r.update()
	}
}

// run returns each verdict in turn, with "-" for none.
func (r *rig) run(phases []phase) []string {
	verdicts := []string{"-"}
	for _, p := range phases {
		for second := range p.length {
			r.now = r.now.Add(time.Second)
			if !r.deadline.IsZero() && !r.now.Before(r.deadline) {
				r.update()
			}
			if p.every > 0 && second%p.every == 0 {
				r.report(p.seen)
			}
			verdict := "-"
			for _, check := range r.Published() {
				verdict = string(check.Verdict)
				if check.Symptom != "" {
					verdict += ":" + string(check.Symptom)
				}
			}
			if verdict != verdicts[len(verdicts)-1] {
				verdicts = append(verdicts, verdict)
			}
		}
	}
	return verdicts[1:]
}

func repeat(times int, phases ...phase) (all []phase) {
	for range times {
		all = append(all, phases...)
	}
	return all
}

func TestVerdicts(t *testing.T) {
	tcp := Gap{Port: clientwatch.Port{Number: 443}}
	udp := Gap{Port: clientwatch.Port{Number: 53, UDP: true}}
	lost := Gap{Target: tcp.Target, ProbesLost: true}
	served := counts{Completed: 1}
	dropped := counts{Failed: 1, Ignored: true}
	droppedBesideTerminals := counts{Failed: 1, Ignored: true, Connected: true}
	const firewall = "failing:host-firewall"
	type phases = []phase
	for name, tt := range map[string]struct {
		gap    Gap
		phases phases
		want   []string
	}{
		"no client":                       {tcp, phases{{600, 0, counts{}}}, []string{}},
		"a client every 5 s is dropped":   {tcp, phases{{11, 5, dropped}, {1, 1, served}}, []string{firewall, "served"}},
		"the clients give up":             {tcp, phases{{10, 1, dropped}, {61, 0, counts{}}}, []string{firewall, "-"}},
		"a lone scanner":                  {tcp, phases{{2, 1, dropped}, {60, 0, counts{}}}, []string{}},
		"strangers beside idle terminals": {tcp, phases{{600, 1, droppedBesideTerminals}}, []string{}},
		"a flood without clients":         {tcp, phases{{600, 1, counts{Failed: 200}}}, []string{}},
		"a flood beside a rare client": {
			tcp, repeat(20, phase{1, 1, counts{Completed: 1, Failed: 200}}, phase{9, 1, counts{Failed: 200}}), []string{"served"},
		},
		"strangers beside a client every 5 s": {tcp, repeat(40, phase{1, 1, served}, phase{4, 1, dropped}), []string{"served"}},
		"known strangers outlast the clients": {
			tcp, append(repeat(10, phase{1, 1, served}, phase{4, 1, dropped}), phase{120, 1, dropped}), []string{"served", "-"},
		},
		"strangers are forgotten after five minutes": {
			tcp, append(repeat(10, phase{1, 1, served}, phase{4, 1, dropped}), phase{310, 1, dropped}), []string{"served", "-", firewall},
		},
		"a scanner every 20 s": {tcp, phases{{600, 20, dropped}}, []string{}},
		"a flood long after a retransmission": {
			tcp, phases{{1, 1, counts{Failed: 1, Repeated: 1}}, {20, 0, counts{}}, {60, 1, counts{Failed: 200}}}, []string{},
		},
		"a stream stops beside terminals": {
			tcp, phases{{10, 1, served}, {15, 1, counts{Failed: 1, Ignored: true, Working: 3, Connected: true}}}, []string{"served", firewall},
		},
		"the same outage three times": {
			tcp, repeat(3, phase{5, 1, served}, phase{10, 1, dropped}), []string{"served", firewall, "served", firewall, "served", firewall},
		},
		"terminals get no answer": {
			tcp, phases{{3, 1, counts{Working: 2}}, {8, 1, counts{Stalled: 2, Unacknowledged: 2}}, {1, 1, counts{Working: 2}}},
			[]string{"served", firewall, "served"},
		},
		"the stalled terminals give up": {
			tcp, phases{{8, 1, counts{Stalled: 2, Unacknowledged: 2}}, {70, 1, counts{}}}, []string{firewall, "-"},
		},
		"the dropped clients stay away":       {tcp, phases{{10, 1, dropped}, {70, 1, counts{}}}, []string{firewall, "-"}},
		"one terminal has a fault of its own": {tcp, phases{{30, 1, counts{Stalled: 1}}}, []string{}},
		"no way back":                         {tcp, phases{{10, 1, counts{Failed: 2, Repeated: 1}}}, []string{"failing:no-return"}},
		"no listener": {
			tcp, phases{{10, 1, counts{Refused: 1, Listener: clientwatch.NoListener}}}, []string{"failing:no-listener"},
		},
		"the listener returns before the next client": {
			tcp, phases{{10, 1, counts{Refused: 1, Listener: clientwatch.NoListener}}, {1, 1, counts{Listener: clientwatch.Listens}}},
			[]string{"failing:no-listener", "-"},
		},
		"a full queue": {
			tcp, phases{{10, 1, counts{Failed: 1, Ignored: true, QueueFull: true, Connected: true}}}, []string{"overloaded"},
		},
		"a busy port falls silent": {tcp, phases{{30, 1, served}, {13, 0, counts{}}}, []string{"served", "-"}},
		"a client every 25 s":      {tcp, phases{{600, 25, served}}, []string{"served"}},
		"UDP gets no answer":       {udp, phases{{10, 1, counts{Failed: 1}}}, []string{"failing:unanswered"}},
		"junk at a quiet UDP port": {udp, phases{{600, 1, counts{Failed: 3, Silent: 3}}}, []string{}},
		"junk and lost probes": {
			Gap{Target: udp.Target, ProbesLost: true}, phases{{10, 1, counts{Failed: 1, Silent: 1}}}, []string{"failing:unanswered"},
		},
		"slow logins": {udp, phases{{8, 2, counts{Failed: 1, Silent: 1}}, {8, 2, served}}, []string{"served"}},
		"no listener and no client": {
			lost, phases{{3, 1, counts{Listener: clientwatch.NoListener}}, {1, 1, counts{Listener: clientwatch.Listens}}},
			[]string{":no-listener", "-"},
		},
		"UDP from a wrong address": {udp, phases{{10, 3, counts{Failed: 1, Misaddressed: 1}}}, []string{"failing:wrong-source"}},
		"nothing arrives":          {lost, phases{{7, 0, counts{}}, {1, 1, served}}, []string{"cut-off", "served"}},
		"packets stop arriving":    {lost, phases{{5, 1, counts{Sampled: true}}, {7, 0, counts{}}}, []string{"cut-off"}},
		"clients refute the loss":  {lost, phases{{1, 1, served}, {600, 0, counts{}}}, []string{"served", "-"}},
		"only old connections":     {lost, phases{{60, 1, counts{Working: 3}}}, []string{"unknown"}},
		"no listed port":           {Gap{ProbesLost: true}, phases{{60, 1, dropped}, {1, 1, served}}, []string{"served"}},
	} {
		if diff := cmp.Diff(tt.want, newRig(tt.gap).run(tt.phases)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestOutageOfABusyPortBeginsAtItsLastSuccess(t *testing.T) {
	for name, tt := range map[string]struct {
		pause       int // the seconds without a result between the last success and the first failure
		wantSeconds float64
	}{
		"a busy port":  {1, 6},
		"a quiet port": {4, 4},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(Gap{Port: clientwatch.Port{Number: 443}})
			r.run([]phase{{10, 1, counts{Completed: 10}}, {tt.pause, 1, counts{}}, {10, 1, counts{Failed: 10, Ignored: true}}})
			if got := r.Published(); len(got) != 1 || !got[0].IsOutage() || got[0].Seconds != tt.wantSeconds {
				t.Errorf("got %+v, want an outage that had lasted for %v s when it was found", got, tt.wantSeconds)
			}
		})
	}
}

func TestNextNodeKnowsThatOnlyProbesAreDropped(t *testing.T) {
	r := newRig(Gap{Port: clientwatch.Port{Number: 443}, ProbesLost: true})
	r.TrackProbes(r.gap.VIP, Probes{Lost: true, Refuted: true}, r.now)
	if got := r.run([]phase{{length: 60}}); len(got) > 0 {
		t.Errorf("verdicts %v, want none without clients", got)
	}
}

// A move discards the reports of a loss for a moment. After a longer gap the loss is a new one, and the wait for clients begins again.
func TestLossAfterALongGapIsNew(t *testing.T) {
	for gap, want := range map[time.Duration][]string{lossMemory: {"cut-off"}, lossMemory + time.Second: {}} {
		r := newRig(Gap{Port: clientwatch.Port{Number: 443}, ProbesLost: true})
		r.TrackProbes(r.gap.VIP, Probes{}, r.now)
		r.now = r.now.Add(gap)
		r.TrackProbes(r.gap.VIP, Probes{Lost: true}, r.now)
		if diff := cmp.Diff(want, r.run([]phase{{length: 2}})); diff != "" {
			t.Errorf("after a gap of %s (-want +got):\n%s", gap, diff)
		}
	}
}

func TestSuccessesBeforeALossDoNotCount(t *testing.T) {
	r := newRig(Gap{Port: clientwatch.Port{Number: 443}})
	r.run([]phase{{5, 1, counts{Completed: 1}}})
	r.gap.ProbesLost = true
	r.update()
	if got := r.Published(); len(got) > 0 {
		t.Errorf("published %v, want nothing", got)
	}
}

func TestServedClientsCostFewElectionsAndNoGossip(t *testing.T) {
	r := newRig(Gap{Port: clientwatch.Port{Number: 53, UDP: true}})
	r.run([]phase{{60, 1, counts{Completed: 100}}})
	before := r.Published()[0]
	r.updates = 0
	r.run([]phase{{600, 1, counts{Completed: 200}}})
	if after := r.Published()[0]; after != before || after.Verdict != cluster.ClientsServed || r.updates > 60 {
		t.Errorf("%d updates in ten minutes, and %v became %v", r.updates, before, after)
	}
}
