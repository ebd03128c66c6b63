// Package firstelection makes a node wait for the nodes that come earlier in the takeover order, when a reload makes it a candidate for a
// service.
//
// After a cold start, the election waits for the earlier nodes that are starting too. A reload reaches the nodes one by one, so a reload
// needs the same wait. Otherwise a new service would start at the first node that is reloaded, and then move to its main node.
//
// A waiting node reports no fitness, as if its health checks had no result yet. No election chooses such a node, in any release, so no
// export timer runs and no active node begins a handover to it.
package firstelection

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/sys/times"
	"rhid/services"
)

// Wait is this node's wait for the earlier nodes of a takeover order.
type Wait struct {
	view *view.Service

	since    time.Time // when a reload gave the service to the first of the nodes that wait; zero once the wait is over
	awaited  string    // the earlier node that had not reported its health at the last election
	restored bool      // A VIP was announced under an earlier configuration, so it probably has clients.
}

// NewWait returns a wait that has not begun.
func NewWait(v *view.Service) Wait { return Wait{view: v} }

// Begin starts this node's wait for the earlier nodes of a new service's takeover order. The argument oldOwners maps each VIP
// to its service before the reload. A renamed service does not wait: such a service has clients already, and this node cannot see whether
// the other nodes still serve them under the old name.
func (s *Wait) Begin(oldOwners map[netip.Prefix]string, announced map[netip.Prefix]bool) {
	hadOtherName := func(vip netip.Prefix) bool { return cmp.Or(oldOwners[vip], s.view.Name) != s.view.Name }
	if !s.view.Node.Clustered() || s.view.DNSOnly() || slices.ContainsFunc(s.view.VIPs(), hadOtherName) {
		return
	}
	*s = Wait{
		view:     s.view,
		since:    s.firstWaitBegan(),
		restored: slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool { return announced[vip] }),
	}
}

// firstWaitBegan returns when the first of the waiting peers was reloaded, or the present time if no peer waits. All nodes count from that
// time, so that their waits end together, and the earliest node of the takeover order starts the service.
func (s *Wait) firstWaitBegan() time.Time {
	node := s.view.Node
	began := node.Now
	for peer := range node.LivePeers {
		reloadedAt := node.PeerReloadedAt[peer.Name]
		if peer.Service(s.view.Name).Code == services.CodeSettling && node.Now.Sub(reloadedAt) < timing.ReloadWait {
			began = times.MinNonZero(began, reloadedAt)
		}
	}
	return began
}

// WithholdFitness keeps this node out of a new service's election while it waits for the earlier nodes of the takeover order. A failure is
// reported at once.
func (s *Wait) WithholdFitness(state *services.State) {
	if s.since.IsZero() || state.Fitness <= services.Out {
		return
	}
	why := "waiting for " + cmp.Or(s.awaited, "the earlier nodes") + " to be reloaded and to check the service"
	*state = services.State{Fitness: services.Unknown, Code: services.CodeSettling, Evidence: why}
}

// Advance runs after an election, and ends this node's wait for the earlier nodes of a new service's takeover order when there
// is no reason to wait any more. An earlier node may never be reloaded, so the wait has a limit, which no later reload extends.
func (s *Wait) Advance(d *services.Decision, own *services.State, highestTerm uint64) {
	if s.since.IsZero() {
		return
	}
	if d.Verdict == services.Undecided && own.Code == services.CodeSettling {
		// Decide to withdraw, although there is no route yet. If this service stayed undecided during the wait, package announce would not remove
		// the routes of the services that the reload has deleted.
		d.Verdict = services.Withdraw
	}
	unreported := s.unreportedEarlierNodes(d)
	isServed := s.hasActiveNode(d)
	limit := timing.ReloadWait
	if s.restored && !isServed {
		limit = timing.RestoreWait
	}
	for i := range unreported {
		if isWaiting := unreported[i].Reason.Code == services.CodeSettling; isWaiting {
			limit += timing.ReloadStagger
		}
	}
	needsTakeover := highestTerm > 0 && !isServed // The clients have just lost their node, and cannot wait.
	switch {
	case len(unreported) == 0, needsTakeover, !s.view.Within(s.since, limit):
		*s = NewWait(s.view)
		s.view.Recheck()
	case s.awaited != unreported[0].Node:
		s.awaited = unreported[0].Node
		s.view.Recheck()
	}
}

// unreportedEarlierNodes returns the running nodes that would win against this node, and have not reported their health. It returns no
// nodes if this node would not be elected anyway, because enough earlier nodes have reported.
func (s *Wait) unreportedEarlierNodes(d *services.Decision) (unreported []services.Candidate) {
	self := d.Candidate(s.view.Node.Self())
	comesFirst := s.winsWhenHealthy(self)
	placesTaken := 0
	for i := range d.Candidates {
		c := &d.Candidates[i]
		switch {
		case !c.Alive || c.IsDrained() || !comesFirst(c):
		case c.Fitness == services.Unknown:
			unreported = append(unreported, *c)
		case c.Chosen || c.Returns:
			placesTaken++
		}
	}
	if places := s.view.Model.Conf.AnnouncersN(); places > 0 && placesTaken >= places {
		return nil
	}
	return unreported
}

// winsWhenHealthy returns a function that reports whether a healthy candidate would be elected before this node, the argument `self`. In a
// colocated group, the order of the group's sites takes precedence over the takeover order.
func (s *Wait) winsWhenHealthy(self services.Candidate) func(*services.Candidate) bool {
	var groupSites []string
	if group := s.view.Node.Model.Deciding(map[string]bool{s.view.Name: true})[0].Colocation(); group != nil {
		groupSites = group.Sites
	}
	return func(c *services.Candidate) bool {
		switch {
		case c.Site == self.Site:
			return c.Precedes(self)
		case groupSites != nil:
			return slices.Index(groupSites, c.Site) < slices.Index(groupSites, self.Site)
		default:
			return s.view.Model.Conf.Scope != "site" && c.Precedes(self)
		}
	}
}

// hasActiveNode reports whether some node announces the service, and can keep it.
func (s *Wait) hasActiveNode(d *services.Decision) bool {
	keepsService := func(c services.Candidate) bool {
		return c.Holds && !c.IsDrained() && s.view.PeerState(c.Node).Fitness >= services.Trial
	}
	return slices.ContainsFunc(d.Candidates, keepsService)
}
