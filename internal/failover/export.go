package failover

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// export is whether this node can get the routes of a service to its routers.
type export struct {
	hasSessions     bool      // enough BGP sessions that carry the service are established
	sessionShortage string    // why not
	hadRouter       bool      // it has had sessions or an OSPF neighbour, so losing them is a flap
	updatedAt       time.Time // when the attributes of its announced routes last changed
	refusal         string    // why the routers do not use its route, until the next attempt
	doubted         bool      // a router's reports suggest that it does not use a route
}

func (e *Engine) applyExports(changed ExportsChanged) {
	for vip, readBack := range changed {
		e.reportExport(vip, readBack)
		if readBack.Service == "" {
			delete(e.vips, vip)
		} else {
			e.vips[vip] = readBack
		}
		if s := e.byVIP[vip]; s != nil {
			e.markDirty(s)
		}
	}
}

// updateExport summarises the read-back status of a service's routes.
func (e *Engine) updateExport(s *service) {
	e.overruleDoubts(s)
	current := e.summariseExport(s)
	awaitsReadBack := s.Exported.All && !current.All && current.Refused == ""
	if !awaitsReadBack || !s.export.hasSessions || !s.view.Within(s.export.updatedAt, timing.UpdateGrace) {
		s.Exported = current
	}
	e.node.TrackSince(&s.candidate(e.node.Self()).exportedSince, s.Act.Announcing() && s.Exported.All)
}

func (e *Engine) summariseExport(s *service) status.Export {
	summary := status.Export{All: true, Taken: true}
	if s.view.DNSOnly() { // the answer table stands in for the routers
		summary.Places, summary.Of = 1, 1
	}
	for i, vip := range s.Model.Conf.VIPs {
		present, total := 0, 0
		for _, backend := range s.Model.Conf.Via {
			route := e.exportStatus(vip).Routes[backend]
			count, needed := countPlaces(route.Places), 1
			if backend == model.ViaBGP {
				needed = max(1, min(e.node.Model.MinNeighbours, len(route.Places)))
			}
			if count.refused > 0 && count.total-count.refused < needed {
				summary.RefusedAt, summary.Refused = describeRefusal(vip, route.Places)
			}
			summary.All = summary.All && route.Wanted && count.present >= needed
			summary.Taken = summary.Taken && count.confirmed >= needed
			summary.Sent = summary.Sent || count.sent > 0
			summary.Left = cmp.Or(describeRemaining(vip, route.Places), summary.Left)
			present, total = present+count.present, total+count.total
		}
		if i == 0 || present < summary.Places {
			summary.Places, summary.Of = present, total
		}
	}
	return summary
}

// placeCount counts the routers and routing daemons of a route by its state there.
type placeCount struct {
	total, sent, present, refused int
	confirmed                     int // present, and the router itself reports it
}

func countPlaces(places []announce.Place) placeCount {
	var count placeCount
	for _, p := range places {
		if p.Host {
			continue
		}
		count.total++
		switch p.State {
		case announce.Sent:
			count.sent++
		case announce.Refused:
			count.refused++
		case announce.Present:
			count.present++
			if p.Why == "" {
				count.confirmed++
			}
		}
	}
	return count
}

func describeRefusal(vip netip.Prefix, places []announce.Place) (where, why string) {
	i := slices.IndexFunc(places, func(p announce.Place) bool { return p.State == announce.Refused })
	where = vip.String() + " at " + places[i].Name
	return where, where + ": " + places[i].Why
}

func describeRemaining(vip netip.Prefix, places []announce.Place) string {
	for _, p := range slices.Backward(places) {
		if p.State != announce.Gone {
			return fmt.Sprintf("%s may still be at %s (%s)", vip, p.Name, cmp.Or(p.Why, p.State.String()))
		}
	}
	return ""
}

// trackPeerExports notes since when each peer reports an exported route. The state of a peer
// that was unreachable may be stale, so it counts only once the peer is synchronised.
func (e *Engine) trackPeerExports(s *service) {
	for n := range e.node.Peers {
		c, peer := s.candidate(n.Name), n.Says(s.name)
		announcing, wasAnnouncing := n.Liveness == cluster.Alive && peer.Announcing, !c.announcingSince.IsZero()
		if announcing != wasAnnouncing || c.rank != peer.Rank {
			c.rank, s.probing.changedAt = peer.Rank, e.node.Now
		}
		if wasAnnouncing && !announcing {
			c.withdrawnAt = e.node.Now
		}
		e.node.TrackSince(&c.announcingSince, announcing)
		exported := announcing && n.Synced && peer.Out()
		if exported && c.exportedSince.IsZero() {
			s.resetExportTimer(n.Name) // however late, the node can export
		}
		e.node.TrackSince(&c.exportedSince, exported)
	}
}

// exportTimeout is how long an elected node may take to export its route. A stopping node can
// wait for only half of stop.timeout, which must suffice to try two successors and to drain.
func (e *Engine) exportTimeout(s *service) time.Duration {
	stopping := e.shutdown.phase != Running
	for n := range e.node.LivePeers {
		if !s.candidate(n.Name).announcingSince.IsZero() && n.Says(s.name).Code == services.CodeStopping {
			stopping = true
		}
	}
	conf := e.node.Config()
	if stopping {
		return min(conf.Cluster.HandoverTimeout, conf.Stop.Timeout/6)
	}
	return conf.Cluster.HandoverTimeout
}

// exportOverdue reports that a node failed to export in time and is not yet due for another attempt.
func (e *Engine) exportOverdue(s *service, node string) bool {
	return e.overdueAt(&s.view.Clock, s, node)
}

func (e *Engine) overdueAt(clock *timing.Clock, s *service, node string) bool {
	overdue, changesAt := s.candidate(node).exportTimer.Over(e.exportTimeout(s), e.node.Now)
	clock.WakeAt(changesAt)
	return overdue
}

// updateOwnExportTimer expires this node's export timer early if its route is refused, and reports whether it is overdue.
func (e *Engine) updateOwnExportTimer(s *service) bool {
	refusal := cmp.Or(s.Exported.Refused, e.refusalSeenByPeer(s))
	if s.export.doubted && !s.Exported.All && e.exportOverdue(s, e.node.Self()) { // a stopping node has cut accept_timeout short
		refusal = cmp.Or(refusal, "the routers did not select its route in time")
	}
	exported := refusal == "" && s.Act.Announcing() && s.Exported.All
	if exported && (s.export.refusal == "" || s.Exported.Taken) {
		s.resetExportTimer(e.node.Self())
	}
	if s.Act.Verdict == services.Announce && refusal != "" {
		s.export.refusal, s.Refusal.Subject = refusal, cmp.Or(s.Exported.RefusedAt, s.name+"@"+e.node.Self())
		s.candidate(e.node.Self()).exportTimer.GiveUp(e.exportTimeout(s), e.node.Now)
	}
	overdue := e.exportOverdue(s, e.node.Self())
	if !overdue {
		s.export.refusal = ""
	}
	return overdue
}

// updateExportTimers starts the export timer of each node that was elected, and stops the others.
func (e *Engine) updateExportTimers(s *service, views map[string]services.View) {
	timeout := e.exportTimeout(s)
	for i := range s.Plan.Candidates {
		c := &s.Plan.Candidates[i]
		state, timer := views[c.Node].Services[s.name], &s.candidate(c.Node).exportTimer
		switch {
		case c.Node == e.node.Self():
			timer.Observe(s.Plan.Verdict == services.Announce, s.Act.Announcing() && s.Exported.All, timeout, e.node.Now)
		case declinesElection(&state), e.node.Rejected(): // a rejected node sees only part of the election
			s.resetExportTimer(c.Node)
		default:
			timer.Observe(c.Chosen && c.Alive, state.Announcing && state.Exported, timeout, e.node.Now)
		}
		if e.exportOverdue(s, c.Node) != state.Overdue {
			e.markDirty(s)
		}
	}
}

// resetStandbyTimers follows the return of a peer. Where it was active all along, the standbys that saw it were right not to export.
func (e *Engine) resetStandbyTimers(returned *cluster.NodeView) {
	for _, s := range e.local {
		if !returned.Says(s.name).Out() {
			continue
		}
		for n := range e.node.Peers {
			if !n.Says(s.name).Announcing {
				s.resetExportTimer(n.Name)
			}
		}
	}
}

// declinesElection reports that a peer knows why it does not export, and will say when that ends.
func declinesElection(peer *services.State) bool {
	return peer.Fitness == services.Stuck || peer.Defers
}
