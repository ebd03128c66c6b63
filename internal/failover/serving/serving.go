// Package serving judges whether this node serves its clients, or would as a standby. It joins the watch of the clients, the listeners, the
// spot checks, the standby probes and the search for a node that works.
package serving

import (
	"rhid/cluster"
	"rhid/internal/failover/clients"
	"rhid/internal/failover/contact"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/export"
	"rhid/internal/failover/fitness"
	"rhid/internal/failover/health"
	"rhid/internal/failover/last"
	"rhid/internal/failover/otherprogram"
	"rhid/internal/failover/override"
	"rhid/internal/failover/proxy"
	"rhid/internal/failover/readiness"
	"rhid/internal/failover/search"
	"rhid/internal/failover/view"
)

// Judge decides whether this node serves the clients of one service. It alone chooses how closely they are watched.
type Judge struct {
	view         *view.Service
	last         *last.Result
	health       *health.Evaluator
	export       *export.Verifier
	evidence     *evidence.Analyser
	fitness      *fitness.Rater
	contact      *contact.Tracker
	proxy        *proxy.Monitor
	otherProgram *otherprogram.Detector

	clients    clientEvidence
	listeners  listeners
	search     searchState
	gossipLoss gossipLoss
	spotChecks spotChecks
	readiness  readiness.Assessor
	blocked    bool // This standby comes last in the election, because standby probes show that it would not accept clients.
}

// Stages are the earlier stages of the same service, which a Judge reads.
type Stages struct {
	View         *view.Service
	Last         *last.Result
	Health       *health.Evaluator
	Export       *export.Verifier
	Evidence     *evidence.Analyser
	Fitness      *fitness.Rater
	Contact      *contact.Tracker
	Proxy        *proxy.Monitor
	OtherProgram *otherprogram.Detector
}

// Input is what Update needs besides the earlier stages.
type Input struct {
	Asked    override.Requests
	Repairs  search.Repairs // how often a session or the link has come back
	CanWatch bool           // This host can watch its clients' traffic.
	Retains  bool           // This node keeps connections from the time when it announced, and wants those watched.
}

// NewJudge returns the state of a node that knows nothing of its clients, with the step-down that it had before a restart.
func NewJudge(in *Stages, stepDown search.StepDown) Judge {
	s := Judge{
		view: in.View, last: in.Last, health: in.Health, export: in.Export, evidence: in.Evidence, fitness: in.Fitness,
		contact: in.Contact, proxy: in.Proxy, otherProgram: in.OtherProgram,
	}
	s.search.StepDown = stepDown
	return s
}

// Configure takes a new configuration. The argument probesStandbys says whether this node can have standby probes.
func (s *Judge) Configure(probesStandbys bool) {
	s.configureSpotChecks()
	var ports []cluster.ServicePort
	if probesStandbys && s.view.Node.Config().ProbesStandbysOf(s.view.Model.Conf) {
		ports = readiness.PortsOf(s.view.Model.Conf)
	}
	s.readiness.Configure(ports)
}

// Update evaluates the standby probes, compares lost probes with the clients' traffic, and concludes whether this node steps down or tries
// a backup route.
func (s *Judge) Update(in *Input) {
	s.updateBlocked()
	s.advanceSearch(in)
}

// IsBlocked reports whether standby probes show that this standby would not accept clients.
func (s *Judge) IsBlocked() bool { return s.blocked }

// Clients returns whether the clients confirm or contradict the lost probes.
func (s *Judge) Clients() clients.Decision { return s.clients.decision }

// ClientsGetAnswers reports whether the watch of the clients shows that they are answered.
func (s *Judge) ClientsGetAnswers() bool { return s.clients.watch.Answers() }

// StepDown returns this node's step-down, or the zero value.
func (s *Judge) StepDown() search.StepDown { return s.search.StepDown }

// SteppedDown reports whether this node has stepped down.
func (s *Judge) SteppedDown() bool { return s.search.SteppedDown() }

// ServesNobody reports whether this node has stepped down, and is not known to serve any client.
func (s *Judge) ServesNobody() bool { return s.search.SteppedDown() && !s.search.Serves }

// FailedPartly reports whether this node has stepped down although it served some ports or sites.
func (s *Judge) FailedPartly() bool { return s.search.SteppedDown() && s.search.Attempt.Served > 0 }

// Yields reports whether this node has stepped down, and makes way for another node's route.
func (s *Judge) Yields() bool { return s.search.Yields }

// Uncovers reports whether this node withdraws, because its route may hide a working one.
func (s *Judge) Uncovers() bool { return s.search.Uncovering }

// AwaitsProbes reports whether the fail-back must wait until the service probes pass again.
func (s *Judge) AwaitsProbes() bool { return s.search.AwaitsProbes }

// SearchAction returns what the search has asked for in this evaluation.
func (s *Judge) SearchAction() search.Action { return s.search.action }

// AcceptsLoss reports whether a loss of probes is confirmed, and this node's clients have not contradicted it in time.
func (s *Judge) AcceptsLoss() bool { return s.gossipLoss.acceptsLoss }

// Evidence returns the verdicts on this node's clients: those of the watch, and those of the spot checks.
func (s *Judge) Evidence() ([]cluster.ClientEvidence, []cluster.SpotCheck) {
	return s.clients.published.Evidence, s.spotChecks.Published()
}

// Describe adds what the other nodes learn about this node's clients.
func (s *Judge) Describe(state *cluster.ServiceState) {
	state.Attempt = s.search.published()
	state.FailedPorts = s.search.FailedPorts
	state.Serving = s.ServesClients()
	state.Clients, state.SpotChecks = s.Evidence()
	state.Readiness = s.readiness.Published()
	state.NoListener = s.listeners.missing
	state.Listens = s.listeners.allListen
	if state.NoListener == nil && !state.Listens {
		state.NoListener = s.spotChecks.ClosedPorts()
	}
}

// OwnRoute returns what package evidence needs to know about this node's route.
func (s *Judge) OwnRoute() *evidence.Own {
	return &evidence.Own{
		Act:           s.last.Act,
		Export:        &s.export.Summary,
		ExportedSince: s.export.ExportedSince,
		Handover:      s.last.Handover,
		CutOff:        s.fitness.CutOff(),
		ActiveSince:   s.last.ActiveSince,
		Serving:       s.ServesClients(),
		FellSilent:    s.clients.watch.FellSilent(),
		Disconnected:  s.export.Disconnected(),
		SteppedDown:   s.search.SteppedDown(),
		ServersFail:   s.health.ServersFailing() || s.health.AllServersSilent(),
		AwaitsOwner:   s.otherProgram.OwnerIsElsewhere(),
	}
}
