package daemon

import (
	"context"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"time"

	"rhid/announce/kernel/readback"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/failover"
	"rhid/internal/failover/dns"
	"rhid/internal/failover/drill"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/retention"
	"rhid/internal/failover/search"
	"rhid/internal/failover/timing"
	"rhid/internal/monitoring/audit/recording"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/state"
	"rhid/services"
)

// loop feeds events to the failover engine and carries out its effects. Only the loop's
// goroutine touches its fields; other goroutines use Daemon.inLoop.
type loop struct {
	d       *Daemon
	m       *model.Model
	engine  *failover.Engine
	journal *events
	ask     chan func()
	stopped chan struct{} // closed when run has returned
	timer   *time.Timer   // for Effects.NextWake
	polls   *time.Timer
	gc      gcPolicy
	threads threadPolicy

	clearingShifts sync.WaitGroup

	stalls *stallDetector
	pace   report.Pace
	drills []drill.Record // the finished drills, oldest first

	pastStalls report.Stalls
	failovers  map[string]uint64 // by service; nil until the first

	backends   model.Backends // the settings that the backends have
	hasOldVIPs bool           // the backends still include VIPs of an earlier configuration
	retiring   bool           // the model has services that this node keeps only until it has handed them over

	sessions      failover.SessionsObserved
	bfdUp         map[netip.Addr]bool
	received      map[netip.Prefix][]observed.ReceivedRoute
	kernelRoutes  failover.KernelRoutesObserved
	routeRecorder recording.RouteRecorder
	foreignRoutes foreignRoutes
	forwarding    forwarding
	dns           dnsFeed
	latency       latencyTask
}

func newLoop(d *Daemon, m *model.Model) *loop {
	now := time.Now()
	l := &loop{
		d: d, journal: d.journal, ask: make(chan func()), stopped: make(chan struct{}), timer: time.NewTimer(time.Hour),
		backends: m.Backends, foreignRoutes: newForeignRoutes(),
		received: map[netip.Prefix][]observed.ReceivedRoute{}, gc: d.system.gcPolicy(now), threads: d.system.threadPolicy(),
	}
	l.routeRecorder = recording.NewRouteRecorder(d.journal.record, l.timeWithdrawal)
	l.drills, _ = state.LoadJSON[[]drill.Record](d.state, drillsFile)
	holds, _ := state.LoadJSON[map[string]failover.StoredTerm](d.state, holdsFile)
	stepDowns, _ := state.LoadJSON[map[string]search.StepDown](d.state, stepDownsFile)
	failedBackends, _ := state.LoadJSON[map[string][]string](d.state, failedBackendsFile)
	chains, _ := state.LoadJSON[retention.Chains](d.state, chainsFile)
	paths, _ := state.LoadJSON[[]cluster.ProbedSites](d.state, pathsFile)
	var addresses dns.AddressMemory
	if d.addresses != nil {
		addresses, _ = state.LoadJSON[dns.AddressMemory](d.state, addressesFile)
	}
	l.engine = failover.New(m, failover.Options{
		Version: d.opts.Version, Holds: holds, StepDowns: stepDowns, Chains: chains, OpenPaths: paths, DNSAddresses: addresses,
		PathProbes: d.prober != nil, ClientWatch: d.clients != nil, StandbyProbes: d.standby != nil,
		FailedBackends: failedBackends, KeepsLSAs: slices.Contains(m.Kernel.Readback.From, readback.FRR),
	}, now)
	return l
}

// tick is how often the loop polls the backends and feeds the watchdog.
const tick = 250 * time.Millisecond

// run returns when the engine has stopped or ctx ends.
func (l *loop) run(ctx context.Context, stop, reload <-chan struct{}) error {
	defer l.clearingShifts.Wait()
	defer close(l.stopped)
	defer l.d.pulse.end()
	if err := l.startDNS(); err != nil {
		return err
	}
	defer l.stopDNS()
	l.configureLatency(l.m)
	defer l.configureLatency(nil)
	l.polls = time.NewTimer(l.d.phase.Until(tick))
	defer l.polls.Stop()
	changed := l.d.changeSignals()
	l.stalls = newStallDetector()
	turn := func() { l.step(l.observeReceivedRoutes(), l.testClientWatch(), l.configureLANWatch()) }
	for turn != nil {
		l.d.turns.Add(1)
		l.stalls.beginTurn()
		l.runTurn(turn)
		l.stalls.endTurn()
		if l.engine.Phase() == failover.Stopped {
			break
		}
		turn = l.nextTurn(ctx, changed, stop, reload)
	}
	return nil
}

// runTurn runs one turn. A panic in it ends the process, because the engine's state is then unknown. A configuration
// that was accepted just before may be the cause, so it must not remain the last good one.
func (l *loop) runTurn(turn func()) {
	completed := false
	defer func() {
		if !completed {
			l.d.lastGood.takeBack()
		}
	}()
	turn()
	completed = true
}

// nextTurn waits for work, and returns nil when ctx ends.
func (l *loop) nextTurn(ctx context.Context, changed changeSignals, stop, reload <-chan struct{}) func() {
	select {
	case <-ctx.Done():
		return nil
	case first := <-l.d.runner.Events():
		return func() { l.step(l.collectCheckEvents(first)) }
	case id := <-l.d.runner.Timeouts():
		return func() { l.step(failover.CheckTimedOut(id)) }
	case <-l.d.announcer.Changed():
		return func() { l.step(failover.ExportsChanged(l.d.announcer.Collect())) }
	case <-l.d.forwarder.Changed():
		return func() { l.step(l.observeForwarding(time.Now())) }
	case <-changed.probes:
		return func() { l.step(l.observeProbes()) }
	case <-changed.addresses:
		return func() { l.step(failover.AddressesProbed(l.d.addresses.Collect())) }
	case <-changed.clients:
		return func() { l.step(l.engine.WithFullServers(l.d.clients.Collect())) }
	case round := <-changed.standbyRounds:
		return func() { l.step(failover.StandbyTested(round)) }
	case <-changed.receivedRoutes:
		return func() { l.step(l.observeReceivedRoutes()) }
	case <-changed.lan:
		return func() { l.step(failover.LANObserved(l.d.lan.Signs())) }
	case <-changed.bfd:
		return func() { l.recordBFDChanges(time.Now()) }
	case <-l.polls.C:
		l.polls.Reset(l.d.phase.Until(tick))
		return l.poll
	case command := <-l.ask:
		return command
	case <-reload:
		return func() { l.d.reload(request{}) }
	case <-stop:
		return l.requestStop
	case <-changed.cluster:
		l.d.journals.NoteChange()
	case <-changed.kernelRoutes:
	case <-l.timer.C:
	}
	return func() { l.step() }
}

func (l *loop) poll() {
	l.step()
	l.pruneRemovedVIPs()
	l.hastenCount()
	l.threads.observe(time.Now(), processCPUTime())
	l.d.systemd.alive(l.d.runner.Progress())
}

func (l *loop) requestStop() {
	l.d.systemd.stopping()
	l.step(failover.StopRequested{})
	l.d.closers.deadline = l.engine.StopDeadline()
}

// checkBurstWait is how long the loop waits for more events after a health check has changed.
const checkBurstWait = time.Millisecond

// collectCheckEvents batches the pending events, so that a burst causes one election. It has to wait for them, because the
// Runner offers its next event only after its goroutine has run again. When a proxy exits, all its checks change together.
func (l *loop) collectCheckEvents(first checks.Event) failover.ChecksChanged {
	batch := failover.ChecksChanged{first}
	waited := time.After(checkBurstWait)
	for {
		select {
		case next := <-l.d.runner.Events():
			batch = append(batch, next)
		case <-waited:
			return batch
		}
	}
}

// step runs the engine on events and on the current state of the backends.
func (l *loop) step(events ...failover.Event) {
	now := time.Now()
	gap := l.stalls.takePause()
	if gap >= timing.NoticeablePause {
		events = append(events, failover.Paused{For: gap})
	}
	if gap >= stallAfter {
		l.pastStalls.Add(gap, now)
		events = slices.Insert(events, 0, failover.Event(failover.Stalled{For: gap}))
	}
	events = append(events, l.observe(now)...)
	if foreign := l.observeForeignRoutes(now); len(foreign) > 0 {
		events = append(events, foreign)
	}
	l.applyEffects(l.engine.Step(now, events...), now)
}

// applyEffects updates the routes first, then the gossip, then the journal.
func (l *loop) applyEffects(effects failover.Effects, began time.Time) {
	l.gc.observe(time.Now(), len(l.m.Services), len(effects.ChangedServices))
	if effects.Wanted != nil {
		l.d.announcer.Set(effects.Wanted, effects.Complete)
		runtime.Gosched()
	}
	if world, ok := l.d.world.(lsaKeeper); ok && !effects.KeepLSAsUntil.IsZero() {
		world.KeepFlushedLSAs(effects.KeepLSAsUntil)
	}
	if effects.Elected {
		l.pace.Decisions.Add(time.Since(began))
	}
	l.applyForwardingEffects(&effects)
	l.applyProbeEffects(&effects)
	l.applyLANEffects(&effects)
	if effects.State != nil && l.d.cluster != nil {
		if err := l.d.cluster.PublishChanges(*effects.State, effects.ChangedServices); err != nil {
			l.d.log.Error("publishing the local state failed", "error", err)
		}
	}
	if effects.DNSTable != nil {
		l.publishDNS(effects.DNSTable)
	}
	l.applyShiftEffects(&effects)
	if effects.Holds != nil {
		l.d.state.PutJSON(holdsFile, effects.Holds)
	}
	if effects.StepDowns != nil {
		l.d.state.PutJSON(stepDownsFile, effects.StepDowns)
	}
	if effects.FailedBackends != nil {
		l.d.state.PutJSON(failedBackendsFile, effects.FailedBackends)
	}
	for _, test := range effects.ServerTests {
		l.d.runner.TestServers(test.Check, test.Backend)
	}
	l.applyDrillEffects(&effects)
	for _, entry := range effects.Journal {
		l.journal.record(entry.Level, entry.Event)
		l.countFailover(&entry.Event)
	}
	l.routeRecorder.Update(effects.Exports, began)
	if effects.BecameReady {
		l.d.systemd.ready()
	}
	l.timer.Stop()
	if !effects.NextWake.IsZero() {
		l.timer.Reset(time.Until(effects.NextWake))
	}
}

// countFailover counts an event if it says that this node has replaced a failed node, and not in a drill.
func (l *loop) countFailover(e *control.Event) {
	if e.Kind != control.EventFailover || e.Drill {
		return
	}
	if l.failovers == nil {
		l.failovers = map[string]uint64{}
	}
	l.failovers[e.Service]++
}

// timeWithdrawal records how long after the verdict a service's routes were gone.
func (l *loop) timeWithdrawal(service string, now time.Time) {
	if s := l.engine.Service(service); s != nil && s.Plan.Verdict == services.Withdraw {
		l.pace.Withdraws.Add(now.Sub(s.Changed))
	}
}
