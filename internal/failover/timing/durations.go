package timing

import (
	"time"

	"rhid/internal/sys/conncount"
)

// Every fixed duration of the engine is here. TestInequalities checks how they depend on each other.

// These are the times that routers need.
const (
	// BGPPropagation is how long a new BGP route may take to carry traffic.
	BGPPropagation = 1200 * time.Millisecond
	// IGPPropagation is how long a new route may take if OSPF carries it; BIRD calculates routes once a second.
	IGPPropagation = 2200 * time.Millisecond
	// LSAInterval is OSPF's MinLSInterval of 5 s (RFC 2328, appendix B) plus a route calculation at each end.
	LSAInterval = 7 * time.Second
	// DroppedLSA is how long an OSPF router may lack an LSA that it has dropped: two retransmission intervals of 5 s.
	DroppedLSA = 10 * time.Second
	// FlushedLSAMemory is how long FRR may remember a withdrawn route: its MaxAge delay of 60 s, and time for the flush to spread.
	FlushedLSAMemory = 70 * time.Second
	// RejectedLSA is how long routers with default timers need to accept a new LSA, if some of them have first mistaken it for an older copy
	// of a withdrawn LSA.
	RejectedLSA = 20 * time.Second
	// SPFSettle is how long a kernel route must be absent to count as lost. FRR and BIRD may remove
	// and reinstall a route between two SPF runs, which the recommended timers keep 50 ms apart.
	SPFSettle = 150 * time.Millisecond
	// SessionSetup is how long a router may take to reset a BGP session that it is still setting up.
	SessionSetup = time.Second
	// RouterLossSpread is the longest expected time between two nodes of a LAN noticing the loss of the same router. Their BFD timers differ.
	RouterLossSpread = time.Second
	// UpdateGrace is how long a route still counts as exported after its attributes changed.
	UpdateGrace = time.Second
)

// These durations are for the rules that draw conclusions from probes, hints and the clients' traffic.
const (
	// LossConfirm is how long a node waits before a loss counts. In that time the node gets the other nodes' reports, and the results of its
	// probes of the nodes' own addresses, which may explain the loss.
	LossConfirm = 300 * time.Millisecond
	// LossNoticed is how long probes go unanswered before they are reported lost, unless loss_time is shorter.
	LossNoticed = 500 * time.Millisecond
	// LossNoticedAtRest is the time from the start of a fault until the loss is reported: LossNoticed plus one probe interval at the steady
	// rate.
	LossNoticedAtRest = LossNoticed + 250*time.Millisecond
	// RecoveryNoticed is how long peers may go on reporting a loss that has ended: one probe interval at the steady rate, plus the delay of
	// gossip.
	RecoveryNoticed = 750 * time.Millisecond
	// ClientSample is how long a step-down waits for the first measurement of the clients' traffic, which may be late on a busy host.
	ClientSample = 3 * time.Second
	// ClientFailure is how long clients must go on failing before their failure counts. It is longer than one retransmission takes to repair a
	// lost packet.
	ClientFailure = 500 * time.Millisecond
	// ClientVerdict is how long a confirmed loss must last, without evidence that clients are served, before a node tells unheard peers that
	// it cannot serve. If clients are seen to fail, the node steps down earlier than that.
	ClientVerdict = 2 * ClientFailure
	// ClientRetry is the longest pause between two client failures that still count as one series. It outlasts a client's
	// first retransmissions.
	ClientRetry = 5 * time.Second
	// ClientSilence is how long a port with little traffic must receive no packet before the node concludes that clients cannot reach the
	// port.
	ClientSilence = 20 * time.Second
	// ClientCounts is how often a node gossips new numbers of working and failing clients for a port, while its conclusion about the port is
	// unchanged.
	ClientCounts = 30 * time.Second
	// SurveyWait is how long the active node waits for the other nodes' surveys before it acts on the loss of a share of the flows. A survey
	// sends service probes from many source ports, to measure that share.
	SurveyWait = 2500 * time.Millisecond
	// PartialLossLasts is how long a share of the new connections must fail before an operator is paged.
	PartialLossLasts = 6 * time.Second
	// GapMemory is how long something must work without a failure before its earlier brief failures are forgotten; see [Gaps].
	GapMemory = 30 * time.Second
	// LineGap is how long this node's probes can be reported lost when the line between the sites has been silent for one second.
	LineGap = time.Second - LossNoticed + 250*time.Millisecond
	// LinePause separates a line that has a gap now and then from one that fails half of the time. It includes the time to notice a loss.
	LinePause = 2 * time.Second
	// MoveMemory is how long a node remembers a place at which an indirect sign of a fault has appeared.
	MoveMemory = 10 * time.Minute
	// HintRefute is how long after a hint the probe results are certain to be newer than the hint, so that they can disprove it.
	HintRefute = time.Second
	// HintLifetime is how long a hint alone keeps a live node from being elected.
	HintLifetime = 5 * time.Second
	// FastProbing is how long a service is probed at the fast rate after a change in its routes.
	FastProbing = 3 * time.Second
	// SlowestDetection is how long gossip may take to declare a node dead, with `detection: wan`.
	SlowestDetection = 15 * time.Second
	// ColdStartWindow is how long after a service's first announcement it has no connections worth keeping.
	ColdStartWindow = 20 * time.Second
)

// These durations are for the account of downtime.
const (
	// DowntimeBudget is how long clients may fail in all, within DowntimeWindow, before somebody has been paged.
	DowntimeBudget = 15 * time.Second
	// DowntimeWindow is how long an outage counts towards DowntimeBudget.
	DowntimeWindow = 2 * time.Minute
	// LastingOutage is how long one outage may lack an alarm. The alert rules need the rest of DowntimeBudget.
	LastingOutage = 7 * time.Second
	// PageDelay is how long Prometheus may need to see a metric: a scrape interval and an evaluation interval.
	PageDelay = 4 * time.Second
	// VerdictLag is how long after an outage the nodes may still say that clients fail.
	VerdictLag = RecoveryNoticed + ClientFailure
	// NoticeablePause is how long an announcer's process must pause for that to be an outage. A standby takes over after about as long.
	NoticeablePause = time.Second
	// OutagePause is how long a service that keeps failing must work before its alarm ends.
	OutagePause = 7 * time.Second
)

// These durations are for the servers behind the proxy.
const (
	// ServerFailure is how long a server has failed its clients, at least, when a proxy that checks it each second marks it down.
	ServerFailure = time.Second
	// ServerSpread is how long after one proxy has marked its servers down every other node knows that their checks have begun to fail.
	ServerSpread = 650 * time.Millisecond
	// StandbyServerSpread is the longest expected time between two nodes learning that a server refuses connections, or is back.
	StandbyServerSpread = 1300 * time.Millisecond
	// SilentServerSpread is the longest expected time between two proxies marking the same silent server down. The proxy that has
	// clients is the faster one.
	SilentServerSpread = 2500 * time.Millisecond
	// OnBackups is how long a node goes on serving while its proxy has only backup servers left, before it lets another node take over. It is
	// longer than a quick restart of a server.
	OnBackups = 4 * time.Second
	// SlowProxy is how long an active node waits for a site peer's proxy to notice dead servers, while the backups serve its clients.
	// It outlasts HAProxy's default timers twice.
	SlowProxy = 30 * time.Second
	// NoActiveServers is how long no node may have an active server, after the announcer has given way, before an operator is paged.
	// With that wait, it outlasts a server that is silent for 15 s.
	NoActiveServers = 6 * time.Second
	// ServerRetest is how long after a restart a health check that passes needs to test the servers again.
	ServerRetest = 3 * time.Second
	// ProxyFailureNoticed is about how long clients have failed behind a proxy when a health check reports that.
	ProxyFailureNoticed = time.Second
	// ProxyFailureLasts is how long a node must report such clients before an alarm is raised.
	ProxyFailureLasts = 2 * time.Second
	// ProxyFailurePause is how long that alarm outlasts the report. After a move, the next node notices the same failure in that time.
	ProxyFailurePause = 2500 * time.Millisecond
	// BurstPause replaces ProxyFailurePause for a lack of source ports and for stalls, which come in bursts.
	BurstPause = 10 * time.Second
)

// These durations are for handovers.
const (
	// Turn is how long a node waits for each other node whose attempt or backup route comes before its own. It is also how long the probes of
	// a new route may go unanswered before the route gets better attributes.
	Turn = 500 * time.Millisecond
	// OSPFBackupLead is how long before the confirmation of a loss a standby may announce an OSPF backup route. At the steady rate, probes are
	// 250 ms apart, so the route is announced 1.55 to 1.8 s into an outage. A brief fault of 1.5 s has ended by then, and the routers still
	// have time to calculate their routes before the outage has lasted for 3 s.
	OSPFBackupLead = 650 * time.Millisecond
	// GuardGrace is how long the routers have, in a guarded withdrawal, to switch from this node's route to the next best route.
	GuardGrace = 750 * time.Millisecond
	// GuardTimeout is the longest time for which a node monitors a guarded withdrawal, if nothing shows that the routers have acted on it.
	GuardTimeout = 10 * time.Second
	// GuardQueueRetry is how soon a service tries again to begin a guarded withdrawal, if too many other VIPs are in one already.
	GuardQueueRetry = 200 * time.Millisecond
)

// These durations are for takeovers and the search.
const (
	// StaleRouteMargin is how long after its hold time a router may take to remove a silent node's route.
	StaleRouteMargin = time.Second
	// Rejoin is how long gossip may take to find a node again once the network carries its packets.
	Rejoin = 3 * time.Second
	// Listen is how long a node that has been out of contact waits for a sign of another active node.
	Listen = 1800 * time.Millisecond
	// HoldDownStagger separates, by their places in the takeover order, the hold-downs that one event starts on several nodes.
	// Each node may notice that event up to one probe interval, 250 ms, after another.
	HoldDownStagger = 300 * time.Millisecond
	// ReturnMargin, plus `failback.delay`, is the longest time for which a standby delays its fail-back for a node that comes earlier in the
	// takeover order and is returning too. The margin gives that node time to restart.
	ReturnMargin = Restart + Ready
	// RoundBackoff is the first wait between two rounds of attempts, when a service has been unreachable at every node.
	RoundBackoff = 30 * time.Second
	// MaxRoundBackoff is the limit up to which RoundBackoff doubles.
	MaxRoundBackoff = 16 * time.Minute
)

// These durations are for colocated groups, which are services that must be active in the same site.
const (
	// SitePeerCheck is how much later than this node's health check a site peer's may find a fault of the whole site. It is two default check
	// intervals.
	SitePeerCheck = 2 * time.Second
	// FaultSpread is how much later the checks of another site may find a fault that affects all sites.
	FaultSpread = 5 * time.Second
)

// These durations are for the node as a whole.
const (
	// FollowUp is how soon a service is evaluated again after its own state has changed.
	FollowUp = 5 * time.Millisecond
	// Ready is how long after its start a node reports that it is ready, even if its health checks have no result yet.
	Ready = 10 * time.Second
	// FirstCheck is how long the health checks of a starting node may take to produce a result.
	FirstCheck = 10 * time.Second
	// ReloadWait applies when a reload adds a service. It is how long a node waits for a node that comes earlier in the takeover order to get
	// the service too, counted from the first reload on any node. It is shorter than the minute for which a rollout waits by default.
	ReloadWait = 45 * time.Second
	// RestoreWait replaces ReloadWait for a service that was removed and is put back, because its clients are failing.
	RestoreWait = 5 * time.Second
	// ReloadStagger is added to ReloadWait or RestoreWait once for each waiting node that comes earlier in the takeover order. The first of
	// the waiting nodes therefore starts the service.
	ReloadStagger = time.Second
	// Restart is how long a daemon may be away after a graceful stop, and still get its DNS clients back without a hold-down.
	Restart = 30 * time.Second
	// WithdrawalWindow is the period over which max_withdrawals counts.
	WithdrawalWindow = time.Minute
	// AlarmAfter is how long actual state may differ from desired state without an alarm.
	AlarmAfter = 3 * time.Second
	// OutageAfter is how long all routers may lack a route before that counts as an outage. The wait is needed because a route seems to be
	// missing for a moment when its rank changes, and in a handover. For a route that is sent but not yet acknowledged, AlarmAfter applies
	// instead, because OSPF routers take up to a second to acknowledge it.
	OutageAfter = time.Second
)

// These durations are for `keep_connections`, with which nodes forward the packets of existing connections to the node that has them.
const (
	// MinRetention is the shortest time for which a node waits after a withdrawal before it concludes that it has no connections. The
	// connections that arrived just before the withdrawal are counted in that time.
	MinRetention = 2 * time.Second
	// ChainJoin is the longest time for which a node delays a planned announcement, until it and its peers have the rules that forward
	// connections to each other.
	ChainJoin = time.Second
	// ChainLeave is the longest time for which a node that no longer keeps connections waits for its peers to stop forwarding to it.
	ChainLeave = 2 * time.Second
	// CountInterval is the shortest time between two updates of a node's connection count in gossip.
	CountInterval = 5 * time.Second
	// LongLived is the age from which a fail-back does not reset a connection by default.
	LongLived = conncount.LongLivedAge
)

// These durations are for standby probes.
const (
	// StandbyInterval is how often a node tests its ports.
	StandbyInterval = 15 * time.Second
	// StandbyRetest is the wait before a new failure is tested again. A reload of firewalld is usually shorter.
	StandbyRetest = 2 * time.Second
	// StandbyUrgent is how often a node tests the ports of a service whose probes have just been lost.
	StandbyUrgent = 500 * time.Millisecond
	// StandbyComparison is how long a standby probe must fail at a standby, but not at the active node, before the standby is blocked. In that
	// time both nodes are tested again, so a change that reaches all hosts is not mistaken for a fault of one.
	StandbyComparison = StandbyInterval + StandbyRetest + 3*time.Second
)

// These durations are for drills, in which an operator has rhid simulate a failure.
const (
	// DrillLead delays the simulated failure until every node knows of the drill. Otherwise the withdrawal could reach a node before the
	// gossip about the drill does.
	DrillLead = 500 * time.Millisecond
	// DrillClockTolerance is how far the nodes' measurements of a drill's TTL may differ.
	DrillClockTolerance = 2 * time.Second
	// DrillReturn, plus the time of a handover, is the longest time for which a drill's report waits for the services to move back.
	DrillReturn = 30 * time.Second
	// DrillEndTTL is how long the nodes go on gossiping the reason why a drill has ended early.
	DrillEndTTL = time.Minute
	// MinDrill is the length of the shortest drill.
	MinDrill = time.Second
	// MaxDrill is the length of the longest drill.
	MaxDrill = 24 * time.Hour
)

// The waits around another program that has a VIP on the LAN.
const (
	// OwnerRelease is how long the LAN's last answer may be outdated, after a peer has said that its host no longer has the address.
	OwnerRelease = time.Second
	// OwnerMove is how long keepalived may take to move an address to another host.
	OwnerMove = 10 * time.Second
	// OwnerGoesLive is how long a node waits for an owner that is not shown to serve, so that the node on that host can go live.
	OwnerGoesLive = 30 * time.Second
	// OwnerWayBack replaces OwnerGoesLive if the node on that host was healthy when it ended, so that the other nodes can be stopped too.
	OwnerWayBack = 5 * time.Minute
)
