package failover

import (
	"maps"
	"slices"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/failover/status"
	"rhid/services"
)

// Phase is a stage of the daemon's life.
type Phase uint8

// The phases, in order.
const (
	Running     Phase = iota
	Draining          // routes have the worst rank until other nodes have taken over
	Withdrawing       // routes and addresses are being removed
	Stopped           // the daemon may exit
)

// String returns the phase as status shows it.
func (p Phase) String() string {
	return [...]string{"running", "draining", "withdrawing", "stopping"}[p]
}

// shutdown divides stop.timeout: half for draining, a quarter for withdrawing and a quarter for closing sessions.
type shutdown struct {
	phase                         Phase
	drainUntil                    time.Time // the earliest end of Draining
	drainBy, withdrawBy, deadline time.Time
}

// Phase returns the current phase.
func (e *Engine) Phase() Phase { return e.shutdown.phase }

// StopDeadline returns when the daemon must have exited, or zero while it is running.
func (e *Engine) StopDeadline() time.Time { return e.shutdown.deadline }

func (e *Engine) requestStop() {
	if e.shutdown.phase != Running {
		e.enterPhase(min(e.shutdown.phase+1, Stopped))
		return
	}
	stop := e.node.Config().Stop
	e.shutdown = shutdown{
		drainUntil: e.node.Now.Add(stop.DrainTime), drainBy: e.node.Now.Add(stop.Timeout / 2),
		withdrawBy: e.node.Now.Add(stop.Timeout * 3 / 4), deadline: e.node.Now.Add(stop.Timeout),
	}
	e.enterPhase(Draining)
	if !slices.ContainsFunc(e.local, func(s *service) bool { return s.Act.Announcing() }) {
		e.enterPhase(Withdrawing)
	}
}

func (e *Engine) enterPhase(p Phase) {
	e.shutdown.phase, e.node.Stopping = p, true
	e.recordDaemonEvent(p.String(), "", "")
	e.markAllDirty()
}

// advanceShutdown enters the next phase if the current one is complete or out of time, and reports whether it did.
func (e *Engine) advanceShutdown() bool {
	switch stop := &e.shutdown; stop.phase {
	case Draining:
		if e.node.Within(stop.drainUntil, 0) || e.node.Within(stop.drainBy, 0) && slices.ContainsFunc(e.local, awaitsSuccessor) {
			return false
		}
	case Withdrawing:
		if remaining := e.remainingVIP(); remaining != "" {
			if e.node.Within(stop.withdrawBy, 0) {
				return false
			}
			e.recordDaemonEvent("gave-up", "stop-timeout", remaining)
		}
	default:
		return false
	}
	e.enterPhase(e.shutdown.phase + 1)
	return true
}

// awaitsSuccessor reports that a node is taking the service over, or may once its checks have a result.
func awaitsSuccessor(s *service) bool {
	if s.handover.state == cluster.HandoverGuarded {
		return true
	}
	unchecked := func(c services.Candidate) bool { return c.Alive && c.Fitness == services.Unknown }
	return s.Act.Announcing() && (s.Plan.Verdict == services.Hold || slices.ContainsFunc(s.Plan.Candidates, unchecked))
}

// remainingVIP describes a VIP that is not yet removed, or returns "".
func (e *Engine) remainingVIP() string {
	for _, want := range e.wanted {
		if want.Action == announce.Leave {
			continue
		}
		readBack := e.vips[want.Prefix]
		if readBack.Action != want.Action {
			return want.Prefix.String() + ": the withdrawal has not begun"
		}
		if route := remainingRoute(readBack); route != "" {
			return route
		}
		stillLocal := readBack.Local.Here && want.Bind == announce.BindAnnouncing
		if (stillLocal || want.Retain) && !e.byVIP[want.Prefix].retention.OutlivesDaemon() {
			return want.Prefix.String() + " is still local"
		}
	}
	return ""
}

// remainingRoute describes a route of a VIP that is not yet withdrawn, or returns "".
func remainingRoute(vip announce.VIPStatus) string {
	for _, backend := range slices.Sorted(maps.Keys(vip.Routes)) {
		if route := vip.Routes[backend]; route.Wanted || !route.Released() {
			return vip.Prefix.String() + " in " + backend + ": " + status.Places(route.Places)
		}
	}
	return ""
}
