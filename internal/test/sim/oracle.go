package sim

import (
	"fmt"
	"slices"
	"time"
)

// sampleInterval is how often the oracle looks at the clients.
const sampleInterval = 100 * time.Millisecond

// Failure is a way to break a guarantee.
type Failure string

// The failures, by guarantee: availability, stability and truthful reports.
const (
	LastingOutage Failure = "lasting-outage"
	LateRecovery  Failure = "late-recovery"

	NeedlessMove   Failure = "needless-move"
	RestlessRoutes Failure = "restless-routes"
	IgnoredDrain   Failure = "ignored-drain"
	RepeatedMoves  Failure = "repeated-moves"
	WrongSuccessor Failure = "wrong-successor"
	SecondFailBack Failure = "second-fail-back"
	ReloadForgets  Failure = "reload-forgets"

	MissingAlarm  Failure = "missing-alarm"
	FalseVerified Failure = "false-verified"
	FalseAlarm    Failure = "false-alarm"
	FalseUp       Failure = "false-up"
	FalseDown     Failure = "false-down"
)

// Exception is why a failure breaks no guarantee. The oracle still records it, so that it can be counted.
type Exception string

// The exceptions.
const (
	NoException  Exception = ""
	Unobservable Exception = "no node can observe it"
	Alarmed      Exception = "three or more faults, and a critical alarm"
	Accepted     Exception = "the design accepts it"
)

// Finding is a failure that the oracle has seen.
type Finding struct {
	Failure   Failure
	Exception Exception
	Detail    string
	// Size is the number of seconds in which the oracle has seen the failure: about the number of moves, or how far a bound is exceeded.
	Size int

	seenAt time.Time // when Size last grew
}

func (f Finding) String() string { return string(f.Failure) + ": " + f.Detail }

// oracleState is what the oracle keeps for each VIP.
type oracleState struct {
	isNew     bool          // no host's file had the service, and it has served nobody since
	addedAt   time.Time     // when the first host's file got that new service
	avoidable clientSet     // not served now, although other announcers would serve them
	history   []hostHistory // for each of World.Hosts
	reports   reportHistory
	whatIf    whatIfCache
}

// judge checks the guarantees after each sample of the clients. With whole daemons it checks only
// availability, because it cannot wait for a daemon to answer, and knows nothing of drills, shifts and capacities.
func (w *World) judge() {
	for _, vip := range w.VIPs {
		if w.bubble == nil {
			vip.trackLosses()
		}
		vip.judgeAvailability()
	}
	if w.bubble != nil {
		return
	}
	w.judgeMoves()
	for _, vip := range w.VIPs {
		vip.judgeDrains()
		vip.judgeOrder()
		vip.judgeReports()
		vip.judgeState()
	}
}

// record keeps the first finding of each kind. A later one only adds to its size.
func (w *World) record(failure Failure, exception Exception, format string, args ...any) {
	if w.enlarge(failure, exception) {
		return
	}
	detail := fmt.Sprintf(format, args...)
	if exception != NoException {
		detail += " (" + string(exception) + ")"
	}
	w.Tracef("ORACLE: %s: %s", failure, detail)
	detail = fmt.Sprintf("at %s %s", w.Now().Sub(w.began), detail)
	w.findings = append(w.findings, Finding{Failure: failure, Exception: exception, Detail: detail, Size: 1, seenAt: w.Now()})
}

// enlarge notes that a finding holds now too, and reports whether there is such a finding.
func (w *World) enlarge(failure Failure, exception Exception) bool {
	i := slices.IndexFunc(w.findings, func(f Finding) bool { return f.Failure == failure && f.Exception == exception })
	if i >= 0 && w.Now().Sub(w.findings[i].seenAt) >= time.Second {
		w.findings[i].Size++
		w.findings[i].seenAt = w.Now()
	}
	return i >= 0
}

// TakeFindings returns what the oracle has found since the last call.
func (w *World) TakeFindings() []Finding {
	findings := w.findings
	w.findings = nil
	return findings
}

// Broken returns the violations of a test's own invariants, and the findings that have no exception.
func (w *World) Broken() []string {
	broken := slices.Clone(w.Violations)
	for _, f := range w.findings {
		if f.Exception == NoException {
			broken = append(broken, f.String())
		}
	}
	return broken
}

// observable reports that some node could know of a client's outage, although rhid has no agent in a branch.
func (w *World) observable(c *client) bool { return w.arrivesAtNode(c) || w.failsProbes(c) }

// arrivesAtNode reports that a client's packets get to a running node, which could watch the client fail.
// The whole daemons of the simulator have no client watch.
func (w *World) arrivesAtNode(c *client) bool {
	h := c.arrival
	return w.bubble == nil && h != nil && !h.paused && h.BlackHoles.arrives(c.port) && !c.isLostBefore(h)
}

// failsProbes reports that the cause of a client's outage also makes some node's probes or health checks fail.
// A node's probes share the fate of the clients in the branch behind its router.
func (w *World) failsProbes(c *client) bool {
	sees := func(h *Host, local *client) bool {
		switch at := local.arrival; {
		case local.server != nil || local.branch != h.router:
			return false
		case at == nil || !w.Healthy(at, c.vip.Service):
			return true
		case local.port != c.port && c.arrival != at: // The local client suffers from another fault.
			return false
		default: // a node's own probes do not pass its firewall or reach its listener
			return at != h && (c.vip.blackHolesAt(at).has(HostDropsVIPs) || slices.Contains(c.vip.conf.ports, local.port))
		}
	}
	return slices.ContainsFunc(w.Hosts, func(h *Host) bool {
		connected := h.On && !h.interrupted() && w.joined(h.router, c.branch)
		announcesElsewhere := func(other *Host) bool { return other.router != h.router && c.vip.Offers(other) }
		if (w.stalled[h.router] || w.lacksLANRoutes(h)) && slices.ContainsFunc(w.Hosts, announcesElsewhere) {
			return false // The node would lose its probes of that route even if the route worked.
		}
		return connected && slices.ContainsFunc(c.vip.clients, func(local *client) bool { return sees(h, local) })
	})
}
