package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/announce"
	"rhid/internal/api/control"
	"rhid/internal/api/report"
)

// wrongDriver runs the real engines, and changes what goes in or comes out.
type wrongDriver struct {
	Driver

	w *World
}

type ignoresOverrides struct{ wrongDriver }

func (ignoresOverrides) Override(Override) error { return nil }

// swapsWhileANodeIsDown moves the service every 10 s, with a pin that the oracle is not told of.
type swapsWhileANodeIsDown struct{ wrongDriver }

func (d swapsWhileANodeIsDown) Kill(down *Host) {
	d.Driver.Kill(down)
	var swap func(to, next string)
	swap = func(to, next string) {
		if err := d.Override(Override{Kind: "pin", Subject: "service:s0", Arg: to, Clear: down.On}); err == nil && !down.On {
			d.w.after(10*time.Second, func() { swap(next, to) })
		}
	}
	swap("a1", "a2")
}

// skipsTheSuccessor sends a failed service to the other site, with a pin that the oracle is not told of.
type skipsTheSuccessor struct{ wrongDriver }

func (d skipsTheSuccessor) ChecksChanged(h *Host) {
	if err := d.Override(Override{Kind: "pin", Subject: "service:s0", Arg: "b1", Clear: !h.Failed["s0"]}); err != nil {
		d.w.Violatef("%v", err)
	}
	d.Driver.ChecksChanged(h)
}

type hidesOutageAlarms struct{ wrongDriver }

func (d hidesOutageAlarms) Alarms(h *Host) []control.Alarm {
	return slices.DeleteFunc(d.Driver.Alarms(h), func(a control.Alarm) bool {
		return a.Code == control.AlarmNoHolder || a.Code == control.AlarmUnreachable
	})
}

type namesAnotherService struct{ wrongDriver }

func (d namesAnotherService) Alarms(h *Host) []control.Alarm {
	alarms := d.Driver.Alarms(h)
	for i := range alarms {
		alarms[i].Service = "s1"
	}
	return alarms
}

type takesADeadNodeForAnOutage struct{ wrongDriver }

func (d takesADeadNodeForAnOutage) Alarms(h *Host) []control.Alarm {
	alarms := d.Driver.Alarms(h)
	if slices.ContainsFunc(alarms, func(a control.Alarm) bool { return a.Code == control.AlarmNodeDead }) {
		alarms = append(alarms, control.Alarm{Code: control.AlarmNoHolder, Service: "s0"})
	}
	return alarms
}

type alwaysVerified struct{ wrongDriver }

func (d alwaysVerified) Status(h *Host, service string) Status {
	status := d.Driver.Status(h, service)
	status.Verified = true
	return status
}

// alwaysDelivers reports one delivery, whatever the clients experience.
type alwaysDelivers struct {
	wrongDriver

	delivery control.Delivery
}

func (d alwaysDelivers) Assess(*Host, string) report.Assessment {
	return report.Assessment{Delivery: d.delivery}
}

type checksLate struct {
	wrongDriver

	delay time.Duration
}

func (d checksLate) ChecksChanged(h *Host) { d.w.after(d.delay, func() { d.Driver.ChecksChanged(h) }) }

func TestOracleRejectsWrongEngines(t *testing.T) {
	for _, tt := range []struct {
		name, fault string
		wrong       func(wrongDriver) Driver
		want        []Failure
	}{
		{"ignores overrides", "drain@a1", func(d wrongDriver) Driver { return ignoresOverrides{d} }, []Failure{IgnoredDrain}},
		{"swaps", "crash@b2", func(d wrongDriver) Driver { return swapsWhileANodeIsDown{d} }, []Failure{NeedlessMove, RepeatedMoves}},
		{"skips a node", "service-fails@a1", func(d wrongDriver) Driver { return skipsTheSuccessor{d} }, []Failure{WrongSuccessor}},
		{"no alarm", "service-fails@all", func(d wrongDriver) Driver { return hidesOutageAlarms{d} }, []Failure{MissingAlarm}},
		{"wrong service", "service-fails@all", func(d wrongDriver) Driver { return namesAnotherService{d} }, []Failure{MissingAlarm}},
		{"false alarm", "crash@b2", func(d wrongDriver) Driver { return takesADeadNodeForAnOutage{d} }, []Failure{FalseAlarm}},
		{"verified", "service-fails@all", func(d wrongDriver) Driver { return alwaysVerified{d} }, []Failure{FalseVerified}},
		{"up", "ports-dropped@all", func(d wrongDriver) Driver { return alwaysDelivers{d, control.DeliveryServed} }, []Failure{FalseUp}},
		{"down", "service-fails@a1", func(d wrongDriver) Driver { return alwaysDelivers{d, control.DeliveryFailed} }, []Failure{FalseDown}},
		{
			"late", "service-fails@a1", func(d wrongDriver) Driver { return checksLate{d, 3200 * time.Millisecond} },
			[]Failure{FalseVerified, LateRecovery},
		},
		{"in time", "service-fails@a1", func(d wrongDriver) Driver { return checksLate{d, 2800 * time.Millisecond} }, nil},
		{
			"never", "service-fails@a1", func(d wrongDriver) Driver { return checksLate{d, time.Hour} },
			[]Failure{FalseUp, FalseVerified, LastingOutage, MissingAlarm},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := chosenCase("two-sites", PlainBGP, "busy", 0, tt.fault)
			if right := c.run(newEngines); right.err != nil || len(right.before) > 0 {
				t.Fatalf("the real engine fails: %v %v", right.err, right.before)
			}
			wrong := c.run(func(w *World) Driver { return tt.wrong(wrongDriver{newEngines(w), w}) })
			if diff := cmp.Diff(tt.want, failuresOf(wrong.before)); diff != "" || wrong.err != nil {
				t.Errorf("%v (-want +got):\n%s\n%s", wrong.err, diff, wrong.trace)
			}
		})
	}
}

// With the only node of site b off, no node has that site's view of the WAN.
func TestOracleExceptsWhatNoNodeCanObserve(t *testing.T) {
	result := chosenCase("fail-open", PlainBGP, "busy", 45*time.Second, "crash@b1 wan-filter@a1").run(newEngines)
	lasting := slices.IndexFunc(result.before, func(f Finding) bool { return f.Failure == LastingOutage })
	if lasting < 0 || result.before[lasting].Exception != Unobservable || failuresOf(result.before) != nil {
		t.Errorf("found %v, want a lasting outage that no node can observe\n%s", result.before, result.trace)
	}
}

// No probe tests the last running node, but its clients' packets arrive there.
func TestOracleCountsArrivingClientsAsObservable(t *testing.T) {
	w, err := chosenCase("pair", PlainBGP, "busy", 0, "crash@a2").start(newEngines)
	if err != nil {
		t.Fatal(err)
	}
	w.Kill(w.Host("a2"))
	for hole, want := range map[BlackHole]bool{HostDropsPort: true, RouterDropsSecondPort: false} {
		w.SetBlackHole(w.Host("a1"), hole, true)
		w.Advance(2 * sampleInterval)
		c := w.clients[len(w.clients)-1]
		if c.server != nil || w.observable(c) != want {
			t.Errorf("with the black hole %q, %s reaches %s; observable: %v, want %v", hole, c, c.server, w.observable(c), want)
		}
		w.SetBlackHole(w.Host("a1"), hole, false)
	}
}

func TestOracleLimitsTheMovesAfterOneEvent(t *testing.T) {
	w, err := chosenCase("pair", PlainBGP, "busy", 0, "crash@a2").start(newEngines)
	if err != nil {
		t.Fatal(err)
	}
	c := w.clients[0]
	for move := 1; move <= 3; move++ {
		c.server = w.Hosts[move%2]
		c.countMove()
		if got, want := slices.Contains(failuresOf(w.TakeFindings()), RepeatedMoves), move > len(w.Hosts); got != want {
			t.Errorf("move %d between two nodes is one too many: %v, want %v", move, got, want)
		}
	}
}

func TestOracleListsExcusedWaits(t *testing.T) {
	for fault, want := range map[string][]Excuse{
		"crash@a1":          nil,
		"service-fails@all": {NoAbleNode},
		"wan-filter@a1":     {NotObserved},
	} {
		var got []Excuse
		for _, wait := range chosenCase("pair", PlainBGP, "busy", 0, fault).run(newEngines).excused {
			for excuse, length := range wait.Parts {
				if length > time.Minute {
					got = append(got, excuse)
				}
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s has these excuses for over a minute (-want +got):\n%s", fault, diff)
		}
	}
}

// The hold-down runs from the link's repair, because no node sees that of the black hole.
func TestOracleExceptsAFailBackAfterAHiddenRepair(t *testing.T) {
	result := chosenCase("two-sites", PlainBGP, "busy", 45*time.Second, "link-silent@a1 router-drops-vip@a1").run(newEngines)
	move := slices.IndexFunc(result.after, func(f Finding) bool { return f.Failure == NeedlessMove })
	if move < 0 || result.after[move].Exception != Unobservable {
		t.Errorf("found %v, want a move that no node can know to be early\n%s", result.after, result.trace)
	}
}

func TestOracleRejectsARouteThatNeverRests(t *testing.T) {
	w, err := setup{Network: Network{Policy: PlainBGP}}.newWorld(1, newEngines)
	if err != nil {
		t.Fatal(err)
	}
	for _, period := range []time.Duration{20 * time.Second, 5 * time.Second} {
		for range 10 {
			w.Advance(period)
			w.VIPs[0].Announce(w.Host("b2"), announce.Attrs{})
			w.VIPs[0].Withdraw(w.Host("b2"))
		}
		if got, want := slices.Contains(failuresOf(w.TakeFindings()), RestlessRoutes), period < 20*time.Second; got != want {
			t.Errorf("a route that comes and goes every %s is restless: %v, want %v", period, got, want)
		}
	}
}
