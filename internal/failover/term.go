package failover

import (
	"slices"

	"rhid/internal/failover/export"
	"rhid/services"
)

// term orders the periods in which nodes announce a service, without comparing clocks.
type term struct {
	number    uint64 // of this node's current or last period
	initial   bool   // it was among the first nodes to announce the service
	active    bool   // this node announces, or did when it last ran
	resumable bool   // it was active before its restart, and no node has been since
}

// Hold is the state of an `all_down: keep` service that survives a restart. Its JSON form is stored.
type Hold struct {
	Term uint64 `json:"term"`
	Held bool   `json:"held"`
}

func restoreTerm(h Hold) term { return term{number: h.Term, active: h.Held, resumable: h.Held} }

func (t *term) hold() Hold { return Hold{t.number, t.active} }

// describeTerm adds the term to what this node says about itself.
func (s *service) describeTerm(state *services.State) {
	t := &s.term
	state.Term, state.Young, state.PausedInTerm = t.number, t.initial && s.view.Node.JustStarted(), 0
	if s.contact.wasActive && s.contact.wasAway {
		state.PausedInTerm = s.contact.knownTerm
	}
	state.Resumes = t.resumable && state.Fitness <= services.Out && state.Code != services.CodeDrill
}

// updateTerm gives a node that starts to announce a term after all others, so that of two active
// nodes the earlier is known. Script: term-exceeds-peers.
func (s *service) updateTerm(wasAnnouncing bool, views map[string]services.View) {
	t := &s.term
	announcing := s.act.Announcing()
	// The victim of a drill keeps its seniority as it returns, which is all that failback never goes by.
	if s.state.Displaced && s.view.Model.Rules.Failback == services.FailbackNever {
		t.initial = false
	} else if announcing && !wasAnnouncing {
		highest := t.number
		initial := t.number == 0
		for node, each := range views {
			state := each.Services[s.view.Name]
			// Announcers that start together share a term, so that the takeover order ranks them, and not who came first.
			startedTogether := state.Young && s.plan.Candidate(node).Chosen
			highest = max(highest, state.Term)
			initial = initial && (state.Term == 0 || startedTogether)
		}
		t.number = highest + 1
		t.initial = initial
		if initial {
			t.number = 1
		}
	}
	if s.plan.Verdict != services.Undecided {
		t.active = announcing
	}
	activePeer := func(c services.Candidate) bool {
		state := views[c.Node].Services[s.view.Name]
		return c.Node != s.view.Node.Self() && c.Holds && state.Exported && !export.DeclinesElection(&state)
	}
	if t.resumable && (announcing || slices.ContainsFunc(s.plan.Candidates, activePeer)) {
		t.resumable = false
		s.view.Recheck()
	}
	s.describeTerm(&s.state) // peers must not see the route with the old term
}

// outlastTerm makes a second announcer the successor of the node whose route it displaces, although it announced
// as long as that node did. Script: second-announcer-takes-over.
func (s *service) outlastTerm(displaced uint64) {
	if s.term.number <= displaced {
		s.term.number = displaced + 1
		s.term.initial = false
	}
}

// outlastFailedPeers keeps earlier failures from undoing the handover that begins now. Script: old-failure-undoes-nothing.
func (s *service) outlastFailedPeers() {
	for peer := range s.view.Node.LivePeers {
		if state := peer.Service(s.view.Name); state.FailedAfter(s.term.number) {
			s.term.number = state.Term
		}
	}
}

func (s *service) keepsWhenAllDown() bool {
	return !s.view.Remote && s.view.Model.Conf.KeepsRoute()
}

func (s *service) highestTerm() uint64 {
	highest := s.term.number
	for peer := range s.view.Node.Peers {
		highest = max(highest, peer.Service(s.view.Name).Term)
	}
	return highest
}

// yieldIfSuperseded starts a hold-down if another node has taken over while this one was out of contact.
// Its new term makes it the later of the two active nodes. Script: silent-host.
func (s *service) yieldIfSuperseded() {
	if !s.act.Announcing() {
		return
	}
	own := services.State{Announcing: true}
	s.describeTerm(&own)
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		if s.view.SameScope(peer) && state.Supersedes(s.view.Node.Self(), &own, len(s.view.Model.Conf.Order)) {
			s.term.number = s.highestTerm() + 1
			s.term.initial = false
			s.contact.wasActive = false
			s.restartHoldDown()
		}
	}
}
