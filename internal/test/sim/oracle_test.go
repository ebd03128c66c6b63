package sim

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/announce"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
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

// reloadEndsStepDown gives a reload the effect that `rhid failback` has on a step-down or a hold-down.
type reloadEndsStepDown struct{ wrongDriver }

func (d reloadEndsStepDown) Reload(h *Host) error {
	e := d.Driver.(*engines)
	err := errors.Join(e.Reload(h), e.Override(Override{Kind: "failback", Subject: "cluster"}))
	e.nodes[h].step()
	return err
}

// reloadEndsAlarms raises no alarm for two seconds after a reload.
type reloadEndsAlarms struct {
	wrongDriver

	reloadedAt time.Time
}

func (d *reloadEndsAlarms) Reload(h *Host) error {
	d.reloadedAt = d.w.Now()
	return d.Driver.Reload(h)
}

func (d *reloadEndsAlarms) Alarms(h *Host) []control.Alarm {
	if d.w.Now().Sub(d.reloadedAt) < 2*time.Second {
		return nil
	}
	return d.Driver.Alarms(h)
}

type restartForgetsStepDown struct{ wrongDriver }

func (d restartForgetsStepDown) Start(h *Host) {
	delete(d.Driver.(*engines).stepDowns, h)
	d.Driver.Start(h)
}

// movesAt returns a wrong engine that sends the service to some nodes, at times since the start of the clients, with pins
// that the oracle is not told of.
func movesAt(moves map[time.Duration]string) func(wrongDriver) Driver {
	return func(d wrongDriver) Driver {
		for at, node := range moves {
			d.w.after(matrixBootTime+at, func() {
				if err := d.Override(Override{Kind: "pin", Subject: "service:s0", Arg: node}); err != nil {
					d.w.Violatef("%v", err)
				}
			})
		}
		return d
	}
}

// storyCase is a case whose one fault is some actions, in two sites with standby probes or without.
func storyCase(traffic string, standbyProbes bool, actions string) *matrixCase {
	c := chosenCase("two-sites", PlainBGP, traffic, 0, "")
	c.faults = []fault{{name: "story", begin: actions}}
	c.setup.StandbyProbes = standbyProbes
	c.independentFaults = 2
	return c
}

func TestOracleRejectsEnginesThatMoveOrForget(t *testing.T) {
	type moves = map[time.Duration]string
	const allowList = "black-hole probes-to all\nwait 10s\nstrangers monitor"
	for _, tt := range []struct {
		name  string
		story *matrixCase
		wrong func(wrongDriver) Driver
		want  Failure
	}{
		{
			"a reload ends a hold-down", storyCase("busy", false, "fail s0 a1\nwait 5s\nundo fail s0 a1\nwait 5s\nreload all"),
			func(d wrongDriver) Driver { return reloadEndsStepDown{d} }, NeedlessMove,
		},
		{
			"a reload ends an alarm", storyCase("busy", false, "fail s0 all\nwait 10s\nreload all"),
			func(d wrongDriver) Driver { return &reloadEndsAlarms{wrongDriver: d} }, ReloadForgets,
		},
		{
			"a restart forgets a step-down", storyCase("busy", false, "black-hole host a1\nwait 10s\nrestart a1"),
			func(d wrongDriver) Driver { return restartForgetsStepDown{d} }, NeedlessMove,
		},
		{
			"two fail-backs", storyCase("busy", false, "fail s0 a1,a2\nwait 5s\nundo fail s0 a1,a2"),
			movesAt(moves{64500 * time.Millisecond: "a2", 72 * time.Second: "a1"}), SecondFailBack,
		},
		{
			"a blocked standby is tried first", storyCase("busy", true, "black-hole host b1\nwait 50s\nfail s0 a1"),
			movesAt(moves{50 * time.Second: "b1"}), WrongSuccessor,
		},
		{
			"a move although every standby drops", storyCase("busy", true, "black-hole new-connections all"),
			movesAt(moves{time.Second: "a2"}), NeedlessMove,
		},
		{
			"a monitor moves although standby probes tell", storyCase("terminals", true, allowList),
			movesAt(moves{10500 * time.Millisecond: "a2"}), NeedlessMove,
		},
		{
			"a monitor moves although new connections complete", storyCase("busy", false, allowList),
			movesAt(moves{20 * time.Second: "a2"}), NeedlessMove,
		},
		{
			"a monitor moves twice", storyCase("terminals", false, allowList),
			movesAt(moves{10500 * time.Millisecond: "a2", 20 * time.Second: "b1"}), NeedlessMove,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if right := tt.story.runFaults(newEngines); right.err != nil || failuresOf(right.before) != nil {
				t.Fatalf("the real engine fails: %v %v\n%s", right.err, right.before, right.trace)
			}
			wrong := tt.story.runFaults(func(w *World) Driver { return tt.wrong(wrongDriver{newEngines(w), w}) })
			if !slices.Contains(failuresOf(wrong.before), tt.want) || wrong.err != nil {
				t.Errorf("found %v %v, want %s\n%s", wrong.err, wrong.before, tt.want, wrong.trace)
			}
		})
	}
}

// runFaults runs the actions of a story, and watches for the usual time.
func (c *matrixCase) runFaults(driver func(*World) Driver) caseResult {
	w, err := c.start(driver)
	if err != nil {
		return caseResult{err: err}
	}
	err = (&Script{World: w, setup: c.setup}).runActions(c.faults[0].begin)
	w.Advance(w.watchTime())
	if len(w.Violations) > 0 {
		err = errors.Join(err, errors.New(w.Violations[0]))
	}
	return caseResult{before: w.TakeFindings(), trace: w.Trace(), err: err}
}

// staysPut is an engine that never learns of its clients' failures, like one that lets old connections vouch for new ones.
func staysPut(w *World) Driver {
	var hideAttempts func()
	hideAttempts = func() {
		for i := range w.Hosts {
			seen := &w.VIPs[0].captures[i]
			seen.attempts = slices.DeleteFunc(seen.attempts, func(a attempt) bool { return !a.completed })
		}
		w.after(sampleInterval, hideAttempts)
	}
	w.after(0, hideAttempts)
	return newEngines(w)
}

// The engine stays in every story, so the world alone decides whether that is accepted.
func TestOracleAcceptsOnlyRareFailuresBehindAFilter(t *testing.T) {
	const filter, slip = "black-hole probes-to all\nwait 20s\n", "black-hole new-connections a1"
	for _, tt := range []struct {
		name, traffic, actions string
		want                   Exception
	}{
		{"rare, behind a filter", "quiet", filter + slip, Accepted},
		{"rare, without a filter", "quiet", slip, NoException},
		{"busy, behind a filter", "busy", filter + slip, NoException},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			result := storyCase(tt.traffic, false, tt.actions).runFaults(staysPut)
			lasting := slices.IndexFunc(result.before, func(f Finding) bool { return f.Failure == LastingOutage })
			if lasting < 0 || result.before[lasting].Exception != tt.want || (failuresOf(result.before) == nil) != (tt.want == Accepted) {
				t.Errorf("found %v %v, want a lasting outage with the exception %q\n%s", result.err, result.before, tt.want, result.trace)
			}
		})
	}
}

// The standbys would serve, but their allow lists drop the standby probes.
func TestOracleAcceptsAStayOnlyWithAnAlarm(t *testing.T) {
	story := storyCase("busy", true, "black-hole probes-to a2,b1,b2\nwait 20s\nblack-hole new-connections a1")
	isAcceptedOutage := func(f Finding) bool { return f.Failure == LastingOutage && f.Exception == Accepted }
	if paged := story.runFaults(newEngines); !slices.ContainsFunc(paged.before, isAcceptedOutage) || failuresOf(paged.before) != nil {
		t.Errorf("found %v %v, want only an accepted outage\n%s", paged.err, paged.before, paged.trace)
	}
	if silent := story.runFaults(staysPut); !slices.Contains(failuresOf(silent.before), MissingAlarm) {
		t.Errorf("found %v %v, want a missing alarm\n%s", silent.err, silent.before, silent.trace)
	}
}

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
		{
			"a reload ends a step-down", "host-drops-vip@a1", func(d wrongDriver) Driver { return reloadEndsStepDown{d} },
			[]Failure{LateRecovery, NeedlessMove, ReloadForgets},
		},
		{"in time", "service-fails@a1", func(d wrongDriver) Driver { return checksLate{d, 2800 * time.Millisecond} }, nil},
		{
			"never", "service-fails@a1", func(d wrongDriver) Driver { return checksLate{d, time.Hour} },
			[]Failure{FalseUp, FalseVerified, LastingOutage, MissingAlarm},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := chosenCase("two-sites", PlainBGP, "busy", 0, tt.fault)
			c.reloads = true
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

func TestOracleLimitsItsExceptions(t *testing.T) {
	c := chosenCase("fail-open", PlainBGP, "short", 45*time.Second, "crash@b1 wan-filter@a1")
	c.watchFor = exceptionBound + time.Minute
	if result := c.run(newEngines); !slices.Contains(failuresOf(result.before), LastingOutage) {
		t.Errorf("found %v, want a lasting outage without an exception", result.before)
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
	w, err := setup{Policy: PlainBGP}.newWorld(1, newEngines)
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
