package failover

import (
	"log/slog"
	"maps"
	"net/netip"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/dns/policy"
	"rhid/internal/failover/dns"
	"rhid/internal/failover/drill"
	"rhid/internal/failover/health"
	"rhid/internal/failover/override"
	"rhid/internal/failover/retention"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/pathprobe"
)

// Options are the inputs of an Engine that never change.
type Options struct {
	Version    string           // of the program, for the other nodes
	Holds      map[string]Hold  // the last Effects.Holds before the restart
	Chains     retention.Chains // likewise
	PathProbes bool             // this node sends and answers path probes
}

// Engine is the failover state of one node. It is not safe for concurrent use.
type Engine struct {
	opts  Options
	node  view.Node
	ready bool // every service has had a verdict, or timing.Ready has passed

	services  map[string]*service       // every configured service, by name
	ordered   []*service                // the same, in configured order
	local     []*service                // those that this node is a candidate for, in configured order
	byVIP     map[netip.Prefix]*service // the local services
	undecided int                       // local services without a verdict

	checks *health.Checks

	driftSince time.Time // since when a peer has another configuration
	overrides  override.Set
	routers    routers
	vips       map[netip.Prefix]announce.VIPStatus // as the announcer read them back
	overruled  map[netip.Prefix]announce.VIPStatus // those that path probes correct
	probes     probeState
	forwarding *retention.Forwarding
	brake      brake
	shutdown   shutdown
	dns        *dns.Steering

	drills *drill.Runner

	dirty               map[string]bool // services to elect in this Step
	timers              timing.Queue
	nodeTimer, dnsTimer timing.Timer

	wanted  []*announce.VIP
	holds   map[string]Hold
	effects Effects // of the current Step
}

// Effects is what the caller of Step must carry out. Its slices and maps are valid until the next Step.
type Effects struct {
	// Wanted is the complete set of VIPs for the announcer, or nil if it is unchanged.
	Wanted []*announce.VIP
	// Complete reports that every service has a verdict, so routes of an earlier run may be removed.
	Complete bool
	// State is this node's state for the other nodes, or nil if it is unchanged.
	State *cluster.State
	// ChangedServices names the services of State that are new or have changed.
	ChangedServices []string
	// Holds must be stored for Options.Holds. It is nil if it is unchanged.
	Holds map[string]Hold
	// Chains is for the forwarder, and must be stored for Options.Chains. It is nil if it is unchanged.
	Chains retention.Chains
	// Recount asks the forwarder for a new count of the connections.
	Recount bool
	// ProbeRates has the VIPs whose probe rate has changed.
	ProbeRates map[netip.Prefix]pathprobe.Rate
	// Sampling has the changed arguments of pathprobe.Prober.SetSampling.
	Sampling map[netip.Prefix]int
	// EndedShifts lists the overrides to clear.
	EndedShifts []EndedShift
	// Exports has the VIPs whose read-back status has changed, as path probes correct it.
	Exports map[netip.Prefix]announce.VIPStatus
	// DNSTable is the complete DNS answer table, or nil if it is unchanged. It stays valid, and must not be modified.
	DNSTable *policy.Table
	// Journal lists the events to record.
	Journal []status.Entry
	// AbortDrill must be replicated, to end the drill on the other nodes too.
	AbortDrill *cluster.Intent
	// FinishedDrill must be stored.
	FinishedDrill *drill.Record
	// Elected reports that at least one service was elected.
	Elected bool
	// BecameReady is set once, when start-up is complete.
	BecameReady bool
	// NextWake is when Step must be called even without an event; zero for never.
	NextWake time.Time
}

// New returns an engine for a model. The first Step elects every service.
func New(m *model.Model, opts Options, now time.Time) *Engine {
	e := &Engine{
		opts: opts, node: view.Node{Clock: timing.At(now), Started: now}, routers: newRouters(),
		vips: map[netip.Prefix]announce.VIPStatus{}, dirty: map[string]bool{}, holds: map[string]Hold{},
		probes: probeState{peers: map[string]*peerProbes{}, open: map[cluster.ProbedSites]bool{}},
	}
	e.nodeTimer.Fire, e.dnsTimer.Fire = e.nodeTimerFired, func() {} // every step updates DNS
	e.checks = health.NewChecks(&e.node)
	e.dns = dns.New(&e.node)
	e.drills = drill.NewRunner(&e.node, e.dns.Cover)
	maps.Copy(e.holds, opts.Holds)
	e.forwarding = retention.NewForwarding(opts.Chains)
	e.applyModel(m)
	return e
}

// maxRounds bounds the elections of one service in a Step. An election changes this node's
// state, which is an input of the next one; two rounds normally reach the fixed point.
const maxRounds = 4

// Step applies events in order, fires the timers that are due, and elects the affected services.
func (e *Engine) Step(now time.Time, events ...Event) Effects {
	e.node.Now = now
	for _, event := range events {
		event.apply(e)
	}
	e.timers.FireDue(now)
	e.electUntilStable()
	for e.advanceShutdown() {
		e.electUntilStable()
	}
	e.drills.FinishIfDue()
	e.electUntilStable()
	e.checkReady()
	e.updateDNS()
	e.timers.Set(&e.nodeTimer, e.node.Deadline())

	effects := e.effects
	e.effects = Effects{}
	effects.Chains, effects.Recount = e.forwarding.TakeEffects()
	effects.AbortDrill, effects.FinishedDrill = e.drills.TakeEffects()
	effects.Complete = e.undecided == 0
	effects.Journal, e.node.Journal = e.node.Journal, nil
	effects.NextWake = e.timers.Next()
	if len(e.dirty) > 0 {
		effects.NextWake = timing.Earliest(effects.NextWake, now.Add(timing.FollowUp))
	}
	return effects
}

func (e *Engine) electUntilStable() {
	e.takeNodeRecheck()
	for round := 0; round < maxRounds && len(e.dirty) > 0; round++ {
		e.electDirty()
		e.takeNodeRecheck()
	}
}

func (e *Engine) takeNodeRecheck() {
	if e.node.TakeRecheck() {
		e.markAllDirty()
	}
}

// nodeTimerFired evaluates every service, which sets the node's deadlines again.
func (e *Engine) nodeTimerFired() {
	e.node.Clock = timing.At(e.node.Now)
	e.refreshOverrides()
}

func (e *Engine) markDirty(s *service) { e.dirty[s.name] = true }

func (e *Engine) markAllDirty() {
	for name := range e.services {
		e.dirty[name] = true
	}
}

func (e *Engine) recordDaemonEvent(what, code, detail string) {
	e.node.Record(slog.LevelInfo, control.Event{Kind: "daemon", Subject: e.node.Self(), What: what, Code: code, Detail: detail})
}

func (e *Engine) checkReady() {
	if e.ready || e.undecided > 0 && e.node.Within(e.node.Started, timing.Ready) {
		return
	}
	detail := "every service is decided"
	if e.undecided > 0 {
		detail = "some health checks have no result yet"
	}
	e.ready, e.effects.BecameReady = true, true
	e.recordDaemonEvent("ready", "", detail)
	e.markAllDirty() // missing announcers count from now on
	e.electUntilStable()
}

// Service returns a copy of the state of a service that this node is a candidate for, or nil.
func (e *Engine) Service(name string) *status.Service {
	if s := e.services[name]; s != nil && s.isLocal() {
		return new(s.status())
	}
	return nil
}
