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
	"rhid/internal/failover/brake"
	"rhid/internal/failover/dns"
	"rhid/internal/failover/drill"
	"rhid/internal/failover/export"
	"rhid/internal/failover/health"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/override"
	"rhid/internal/failover/retention"
	"rhid/internal/failover/search"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/observe/clientwatch"
	"rhid/internal/observe/pathprobe"
)

// Options are the inputs of an Engine that never change.
type Options struct {
	Version string // the program's version, which is gossiped
	// Holds has the term of each `all_down: keep` service, and whether this node announced it, as stored before the restart.
	Holds map[string]StoredTerm
	// StepDowns has this node's step-down for each service, as stored before the restart.
	StepDowns map[string]search.StepDown
	// FailedBackends has, for each service, the backends whose servers failed this node's test, as stored before the restart.
	FailedBackends map[string][]string
	// Chains has, for each service with `keep_connections`, the other nodes that may still have connections, as stored before the restart.
	Chains retention.Chains
	// OpenPaths has the pairs of sites between which path probes have ever passed, as stored before the restart.
	OpenPaths   []cluster.ProbedSites
	PathProbes  bool // this node sends and answers path probes
	ClientWatch bool // the caller watches the clients as Effects.WatchClients asks, and sends ClientsObserved

	StandbyProbes bool // the caller sends StandbyTested while `cluster.standby_probes` is set
	KeepsLSAs     bool // the caller passes Effects.KeepLSAsUntil to the host's FRR

	// DNSAddresses is Effects.DNSAddresses as stored before the restart. It must be nil unless the caller sends AddressesProbed.
	DNSAddresses dns.AddressMemory
}

// Engine wires the stages together, and owns their state and timers. It is not safe for concurrent use.
type Engine struct {
	opts       Options
	node       view.Node
	ready      bool      // start-up is over: every service has an election result, or timing.Ready has passed
	driftSince time.Time // since when a peer has another configuration

	services  map[string]*service       // every configured service, by name
	ordered   []*service                // every configured service, in configured order
	local     []*service                // the services that this node is a candidate for, in configured order
	byVIP     map[netip.Prefix]*service // the local services
	undecided int                       // how many local services have no election result yet

	announcedVIPs map[netip.Prefix]bool // the VIPs that some node has announced under an earlier configuration

	checks        *health.Checks
	network       *observed.Network
	exports       *export.Table
	overrides     override.Set
	forwarding    *retention.Forwarding
	dns           *dns.Steering
	drills        *drill.Runner
	brake         brake.Limiter
	routedAnswers routedAnswers
	shutdown      shutdown
	watchFault    control.Condition // why the clients cannot be watched
	guardedVIPs   int               // how many VIPs of all services are in a guarded withdrawal

	dirty               map[string]bool // services to evaluate in this Step
	timers              timing.Queue
	nodeTimer, dnsTimer timing.Timer

	wanted         []*announce.VIP
	holds          map[string]StoredTerm
	stepDowns      map[string]search.StepDown
	failedBackends map[string][]string
	keptLSAs       observed.KeptLSAs // as of the last Step
	effects        Effects           // of the current Step
}

// Effects is what the caller of Step must carry out. Its slices and maps are valid until the next Step.
type Effects struct {
	// Wanted is the desired state of all VIPs and their routes, which package announce applies. It is nil if it is unchanged.
	Wanted []*announce.VIP
	// Complete is true if every service has an election result, so that routes from an earlier run of the daemon may be removed.
	Complete bool
	// State is this node's state for the other nodes, or nil if it is unchanged.
	State *cluster.State
	// ChangedServices names the services of State that are new or have changed.
	ChangedServices []string
	// Holds has the term of each `all_down: keep` service, and whether this node announces it. It must be stored for Options.Holds. It is nil
	// if it is unchanged.
	Holds map[string]StoredTerm
	// StepDowns has this node's step-down for each service. It must be stored for Options.StepDowns. It is nil if it is unchanged.
	StepDowns map[string]search.StepDown
	// FailedBackends must be stored for Options.FailedBackends. It is nil if it is unchanged.
	FailedBackends map[string][]string
	// ServerTests asks health checks to test the servers behind their proxy.
	ServerTests []ServerTest
	// Chains has, for each service with `keep_connections`, the other nodes that may still have connections. Package forward tunnels the
	// packets of those connections to them. Chains must also be stored for Options.Chains. It is nil if it is unchanged.
	Chains retention.Chains
	// Awaited is set together with Chains. It names the nodes in Chains that do not answer, but are perhaps just paused. Packets for their
	// connections are dropped instead of reset; see forward.Forwarder.Await.
	Awaited []string
	// OpenPaths has the pairs of sites between which path probes have ever passed. It must be stored for Options.OpenPaths. It is nil if it is
	// unchanged.
	OpenPaths []cluster.ProbedSites
	// WatchClients asks package clientwatch to start, change or stop watching the clients' traffic at some VIPs.
	WatchClients map[netip.Prefix]clientwatch.Request
	// AskLAN says for some VIPs whether a decision waits for the LAN's answer. See lanwatch.Watcher.SetAsking.
	AskLAN map[netip.Prefix]bool
	// Recount asks package forward to count this host's connections to the VIPs again, for `keep_connections`.
	Recount bool
	// FreeMoves says for some services whether they would now keep their connections in a move; see host.FreeMoves.
	FreeMoves map[string]bool
	// RetestStandby asks for a round of standby probes soon.
	RetestStandby bool
	// TestStandbyNow has the ports whose standby probes must be sent at once.
	TestStandbyNow []cluster.ServicePort
	// ProbeRates has the VIPs whose probe rate has changed.
	ProbeRates map[netip.Prefix]pathprobe.Rate
	// Surveys has the VIPs whose request for surveys has changed. A survey probes a port from many source ports, to find out whether some
	// flows are lost. See pathprobe.Prober.SetSurveys.
	Surveys map[netip.Prefix]pathprobe.SurveyRequest
	// ReverseProbes has the routers to ping from each VIP, for the VIPs whose list has changed. See pathprobe.Prober.SetReverse.
	ReverseProbes map[netip.Prefix][]netip.Addr
	// Unheard has the unheard nodes, and what the routed answers tell them. It is nil if it is unchanged. See pathprobe.Prober.SetUnheard.
	Unheard *pathprobe.Unheard
	// Sampling has the share of traffic that a shift should move, for the VIPs at which that share has changed. The prober measures the real
	// share. See pathprobe.Prober.SetSampling.
	Sampling map[netip.Prefix]int
	// KeepLSAsUntil is until when this host's FRR must remember the LSAs of withdrawn routes. It is zero if it is unchanged. See
	// kernel.World.KeepFlushedLSAs.
	KeepLSAsUntil time.Time
	// EndedShifts lists the cancelled shifts, whose operator overrides must be cleared on all nodes.
	EndedShifts []EndedShift
	// Exports has the VIPs whose status at the routers has changed. The status is what package announce has read back, corrected by what the
	// path probes show.
	Exports map[netip.Prefix]announce.VIPStatus
	// DNSTable is the complete DNS answer table, or nil if it is unchanged. It stays valid, and must not be modified.
	DNSTable *policy.Table
	// DNSAddresses has what the address probes have learned. It must be stored for Options.DNSAddresses. It is nil if it is unchanged.
	DNSAddresses dns.AddressMemory
	// Journal lists the events to record.
	Journal []status.Entry
	// AbortDrill must be replicated, to end the drill on the other nodes too.
	AbortDrill *cluster.Intent
	// FinishedDrill is the report of a drill that has just ended, or nil. It must be stored.
	FinishedDrill *drill.Record
	// Elected is true if this Step has run the election of at least one service.
	Elected bool
	// BecameReady is set once, when start-up is complete.
	BecameReady bool
	// NextWake is when Step must be called even without an event; zero for never.
	NextWake time.Time
}

// New returns an engine for a configuration. The first Step runs the election of every service.
func New(m *model.Model, opts Options, now time.Time) *Engine {
	e := &Engine{opts: opts, node: view.Node{Clock: timing.At(now), Started: now}, dirty: map[string]bool{}, holds: map[string]StoredTerm{}}
	e.stepDowns = map[string]search.StepDown{}
	e.failedBackends = map[string][]string{}
	e.announcedVIPs = map[netip.Prefix]bool{}
	e.node.PeerReloadedAt = map[string]time.Time{}
	maps.Copy(e.holds, opts.Holds)
	maps.Copy(e.stepDowns, opts.StepDowns)
	maps.Copy(e.failedBackends, opts.FailedBackends)
	e.checks = health.NewChecks(&e.node)
	e.network = observed.NewNetwork(&e.node, opts.OpenPaths...)
	e.exports = export.NewTable()
	e.forwarding = retention.NewForwarding(opts.Chains)
	e.dns = dns.New(&e.node)
	e.drills = drill.NewRunner(&e.node, e.dns.Cover)
	e.nodeTimer.Fire = func() { // evaluating every service sets the node's deadlines again
		e.node.Clock = timing.At(e.node.Now)
		e.refreshOverrides()
	}
	e.dnsTimer.Fire = func() {} // every Step updates DNS
	Reloaded{m}.apply(e)
	e.dns.RestoreAddresses(opts.DNSAddresses)
	return e
}

// Step applies events in order, fires the timers that are due, and takes each affected service through the stages once.
//
// This node's own state is an input of the election, like that of any peer. A change of that state therefore takes effect in a later Step,
// after timing.FollowUp at the latest. Usually that Step comes sooner, when package announce reports the route's new status.
func (e *Engine) Step(now time.Time, events ...Event) Effects {
	e.node.Now = now
	for _, event := range events {
		event.apply(e)
	}
	e.timers.FireDue(now)
	if e.node.TakeRecheck() {
		e.markAllDirty()
	}
	if len(e.dirty) > 0 {
		e.evaluateDirty()
	}
	e.shutdown.advance(&e.node, e.local, e.remainingVIP)
	e.drills.FinishIfDue()
	e.checkReady()
	e.updateDNS()
	e.updateRoutedAnswers()
	e.timers.Set(&e.nodeTimer, e.node.Deadline())
	return e.takeEffects()
}

func (e *Engine) takeEffects() Effects {
	e.publishNetwork()
	out := e.effects
	if kept := e.network.KeptLSAs; kept != e.keptLSAs {
		e.keptLSAs = kept
		out.KeepLSAsUntil = kept.Until
	}
	out.Journal = e.node.TakeJournal()
	out.Exports = e.exports.TakeChanges()
	out.Complete = e.undecided == 0
	out.NextWake = e.timers.Next()
	out.Chains, out.Awaited, out.Recount = e.forwarding.TakeEffects()
	out.AbortDrill, out.FinishedDrill = e.drills.TakeEffects()
	e.effects = Effects{}
	return out
}

// addAll copies changes into a map of Effects. That map stays nil for as long as it is empty.
func addAll[K comparable, V any](effect *map[K]V, changes map[K]V) {
	if *effect == nil && len(changes) > 0 {
		*effect = map[K]V{}
	}
	maps.Copy(*effect, changes)
}

func (e *Engine) markAllDirty() {
	for name := range e.services {
		e.dirty[name] = true
	}
}

func (e *Engine) refreshOverrides() {
	e.node.Overrides = e.overrides.Refresh(&e.node)
	e.node.Recheck()
}

func (e *Engine) checkReady() {
	if e.ready || (e.undecided > 0 && e.node.Within(e.node.Started, timing.Ready)) {
		return
	}
	detail := "it has started, and knows which services to announce"
	if e.undecided > 0 {
		detail = "some health checks have no result yet"
	}
	e.ready = true
	e.effects.BecameReady = true
	recordDaemonEvent(&e.node, "ready", "", detail)
	e.node.Recheck() // from now on, a service with too few announcers raises an alarm
}

func recordDaemonEvent(node *view.Node, what, code, detail string) {
	node.Record(slog.LevelInfo, control.Event{Kind: "daemon", Subject: node.Self(), What: what, Code: code, Detail: detail})
}

// ServerTest asks a health check to test the servers of a backend. See checks.ServerTester.
type ServerTest struct{ Check, Backend string }
