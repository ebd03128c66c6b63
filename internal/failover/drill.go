package failover

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// drill is the drill in progress, from its intent's arrival until the services have returned.
// Only its victims act on it. The other nodes see an ordinary failure, and measure.
type drill struct {
	spec     drillSpec
	intent   cluster.Intent
	length   time.Duration
	began    time.Time // when the active victims fail; in the future during the lead time
	ended    time.Time // when the simulated failure was lifted
	partial  bool      // this node missed the beginning, so it has no report
	services map[string]*drilledService
	pending  int // services whose return is not complete
}

// followDrillIntent begins and ends drills as the replicated intent says.
func (e *Engine) followDrillIntent() {
	spec, at := findDrill(e.node.Cluster.Intents)
	if d := e.drill; d != nil && d.ended.IsZero() {
		switch {
		case spec.ID == d.spec.ID && spec.End == "":
		case spec.ID == d.spec.ID:
			e.endDrill(spec.End)
		case e.node.Now.Sub(d.began) < d.length-timing.DrillClockTolerance && at >= 0:
			e.endDrill("replaced by the drill of " + spec.Subject)
		default:
			e.endDrill("")
		}
	}
	// A node that is still synchronising may hold a stored drill that has ended since.
	if at < 0 || spec.End != "" || spec.ID == e.lastDrillID || e.node.Cluster.Certainty == cluster.Settling {
		return
	}
	if e.drill != nil {
		e.finishDrill()
	}
	e.beginDrill(spec, e.node.Cluster.Intents[at])
}

func (e *Engine) beginDrill(spec drillSpec, intent cluster.Intent) {
	age := intent.For - intent.Left
	d := &drill{spec: spec, intent: intent, services: map[string]*drilledService{}}
	d.began, d.length = e.node.Now.Add(timing.DrillLead-age), intent.For-timing.DrillLead
	d.partial = age > timing.DrillClockTolerance || e.node.Started.After(d.began)
	e.drill, e.lastDrillID = d, spec.ID
	for _, s := range e.ordered {
		if spec.affects(s) {
			d.services[s.name] = e.newDrilledService(s)
		}
	}
	d.pending = len(d.services)
	detail := fmt.Sprintf("for %s, by %s on %s: %s", d.length, intent.Who, intent.Node, intent.Why)
	e.recordDrill(control.Event{What: control.Started, Detail: detail})
	e.markAllDirty()
}

// endDrill lifts the simulated failure. cause is empty if the drill ran its full time.
func (e *Engine) endDrill(cause string) {
	d := e.drill
	d.ended, d.spec.End = e.node.Now, cause
	e.recordDrill(control.Event{What: control.DrillStepRestored, Detail: cmp.Or(cause, "ran its full time")})
	e.markAllDirty()
}

// abortDrill takes effect here at once, without waiting for any other node or the disk.
func (e *Engine) abortDrill(cause string) {
	cause = e.node.Self() + " found that " + cause
	intent := e.drill.spec.endIntent(e.node.Self(), cause)
	e.effects.AbortDrill = &intent
	e.endDrill(cause)
}

// drillDeadline returns when the report is due even if a service has not returned; zero for never.
func (e *Engine) drillDeadline() time.Time {
	if e.drill == nil || e.drill.ended.IsZero() {
		return time.Time{}
	}
	conf := e.node.Config()
	return e.drill.ended.Add(timing.DrillReturn + conf.Cluster.ConvergenceTime + 2*conf.Stop.DrainTime)
}

func (e *Engine) finishDrillIfDue() {
	if deadline := e.drillDeadline(); !deadline.IsZero() && (e.drill.pending == 0 || e.node.Elapsed(deadline, 0)) {
		e.finishDrill()
		e.electUntilStable()
	}
}

func (e *Engine) finishDrill() {
	if !e.drill.partial {
		e.publishDrillReport()
	}
	e.drill = nil
	e.markAllDirty()
}

// drilled returns nil unless the drill in progress affects the service.
func (e *Engine) drilled(s *service) *drilledService {
	if e.drill == nil {
		return nil
	}
	return e.drill.services[s.name]
}

func (e *Engine) isDrillVictim(s *service) bool {
	return e.drilled(s) != nil && e.drill.spec.fails(e.node.Self(), s.name)
}

// injectDrillFailure makes a victim Out. It bypasses the tracker, so the failure
// leaves no damping penalty and no hold-down. A real failure keeps its own reason.
func (e *Engine) injectDrillFailure(s *service, state *services.State) {
	if !e.isDrillVictim(s) || state.Fitness <= services.Stuck {
		return
	}
	state.Displaced = slices.Contains(e.drilled(s).from, e.node.Self())
	if e.simulatesFailure(s) {
		state.Fitness, state.Soon = services.Out, false
		state.Reason = services.Reason{Code: services.CodeDrill, Evidence: "simulated failure: drill of " + e.drill.spec.Subject}
	}
}

// simulatesFailure reports whether this victim is failed now. A standby fails before the active
// victims and recovers after them, or the service would visit it on the way.
func (e *Engine) simulatesFailure(s *service) bool {
	d, m := e.drill, e.drilled(s)
	if slices.Contains(m.from, e.node.Self()) {
		return d.ended.IsZero() && s.view.Elapsed(d.began, 0)
	}
	stillFailed := func(node string) bool { return s.view.PeerState(node).Code == services.CodeDrill }
	yields := !m.needed && slices.ContainsFunc(m.from, stillFailed) && s.view.Within(d.ended, timing.DrillClockTolerance)
	return d.ended.IsZero() || yields
}

// failedByDrill also covers a victim whose withdrawal the routers showed before its gossip arrived.
func (e *Engine) failedByDrill(s *service, c *services.Candidate) bool {
	victim := e.drill != nil && e.drill.ended.IsZero() && e.drill.spec.fails(c.Node, s.name)
	return c.Drilled() || victim && c.Reason.Code == services.CodeRouteGone
}

// overruleDrill upholds the availability guarantee: it aborts the drill if only its victims can serve.
// It reports whether the decision rests on a simulated failure that has been lifted, and must be discarded.
func (e *Engine) overruleDrill(s *service, d *services.Decision) bool {
	if s.State.Code != services.CodeDrill {
		return false
	}
	if !s.view.DrainedEverywhere() && !hasSurvivor(&e.drill.spec, d) && !e.coveredByDNS(&e.drill.spec, s) {
		e.drilled(s).needed = true
		e.markDirty(s)
		if e.drill.ended.IsZero() {
			e.abortDrill("no node outside the drill can serve " + s.name)
		}
	}
	return !e.simulatesFailure(s)
}

// hasSurvivor reports whether a node that is no victim can serve. A cut-off node still takes over after a failure.
func hasSurvivor(spec *drillSpec, d *services.Decision) bool {
	return slices.ContainsFunc(d.Candidates, func(c services.Candidate) bool {
		able := c.Fitness >= services.Trial || c.Reason.Code == services.CodeCutOff && !c.IsDrained()
		return able && c.Alive && !spec.fails(c.Node, d.Service)
	})
}

// resumesTerm reports that a victim keeps its seniority as it returns, which failback never goes by.
func (s *service) resumesTerm() bool {
	return s.State.Displaced && s.Model.Rules.Failback == services.FailbackNever
}
