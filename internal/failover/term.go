package failover

import (
	"maps"

	"rhid/services"
)

// term orders the periods in which nodes announce a service, without comparing clocks.
type term struct {
	number    uint64 // of this node's current or last period
	initial   bool   // no node had announced the service before
	active    bool   // this node announces, or did when it last ran
	resumable bool   // it was active before its restart, and no node has been since
}

// Hold is the state of an `all_down: keep` service that survives a restart. Its JSON form is stored.
type Hold struct {
	Term uint64 `json:"term"`
	Held bool   `json:"held"`
}

func restoreTerm(h Hold) term { return term{number: h.Term, active: h.Held, resumable: h.Held} }

func (e *Engine) updateTerm(s *service, wasAnnouncing bool, views map[string]services.View) {
	t, announcing := &s.term, s.Act.Announcing()
	if s.resumesTerm() {
		t.initial = false
	} else if announcing && !wasAnnouncing {
		highest := t.number
		for _, v := range views {
			highest = max(highest, v.Services[s.name].Term)
		}
		t.number, t.initial = highest+1, highest == 0
	}
	if s.Plan.Verdict != services.Undecided {
		t.active = announcing
	}
	if t.resumable && (announcing || e.peerIsActive(s, views)) {
		t.resumable = false
		e.markDirty(s)
	}
	if hold := (Hold{t.number, t.active}); s.keepsWhenAllDown() && hold != e.holds[s.name] {
		e.holds[s.name] = hold
		e.effects.Holds = e.holds
	}
}

func (e *Engine) peerIsActive(s *service, views map[string]services.View) bool {
	for i := range s.Plan.Candidates {
		c := &s.Plan.Candidates[i]
		state := views[c.Node].Services[s.name]
		if c.Node != e.node.Self() && c.Holds && state.Exported && !declinesElection(&state) {
			return true
		}
	}
	return false
}

func (s *service) keepsWhenAllDown() bool { return s.isLocal() && s.Model.Conf.AllDown == "keep" }

// pruneHolds forgets the services that a reload has removed or that are no longer kept.
func (e *Engine) pruneHolds() {
	before := len(e.holds)
	maps.DeleteFunc(e.holds, func(name string, _ Hold) bool {
		s := e.services[name]
		return s == nil || !s.keepsWhenAllDown()
	})
	if len(e.holds) != before {
		e.effects.Holds = e.holds
	}
}

// resumesTerm reports that a victim keeps its seniority as it returns, which failback never goes by.
func (s *service) resumesTerm() bool {
	return s.State.Displaced && s.Model.Rules.Failback == services.FailbackNever
}
