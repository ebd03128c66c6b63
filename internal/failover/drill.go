package failover

import (
	"rhid/cluster"
	"rhid/internal/failover/drill"
)

// DrillPlanner returns a copy of what is needed to start or stop a drill.
func (e *Engine) DrillPlanner() *drill.Planner {
	p := &drill.Planner{
		Node: e.node, Ready: e.ready, Running: e.drills.Running(), Inputs: e.Inputs(), Cover: e.dns.Cover(),
		Services: make(map[string]*drill.Service, len(e.ordered)),
	}
	p.Node.Published = cluster.State{}
	for _, s := range e.ordered {
		reachable := len(s.view.Exporters()) > 0 && s.Unreachable.IsZero()
		p.Services[s.name] = &drill.Service{Conf: s.Model.Conf, Plan: s.Plan, Reachable: reachable, Steered: e.dns.Requires(s.name)}
	}
	return p
}

// RunningDrill returns the measurements so far, or nil if no drill is in progress.
func (e *Engine) RunningDrill() *drill.Record { return e.drills.Report() }
