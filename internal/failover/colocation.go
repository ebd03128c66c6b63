package failover

import (
	"slices"
	"time"

	"rhid/services"
)

// colocation is what keeps one member of a colocated group from moving the others for nothing.
type colocation struct {
	exportFailed     bool      // this node's last attempt to advertise the service
	downEverywhereAt time.Time // when that last ended
	downEverywhere   bool
}

func (s *service) groupIsElsewhere() bool {
	placement := s.plan.Placement
	return placement != nil && placement.Site != "" && placement.Site != s.view.Node.Model.Self.Site
}

// groupHasLeft reports that the group is in another site, and that this one cannot serve all its members.
// Script: group-member-fails-everywhere.
func (s *service) groupHasLeft(memberDown map[string]bool) bool {
	incomplete := s.plan.Placement != nil && memberDown[s.plan.Placement.Group]
	return incomplete && s.act.Verdict != services.Announce && (s.groupIsElsewhere() || s.preferredPeerSawGroupLeave())
}

// preferredPeerSawGroupLeave keeps the order within a site: this node's placement is one election old, and it would
// overtake a peer that was demoted first. Only earlier nodes count, so that two cannot keep each other demoted.
func (s *service) preferredPeerSawGroupLeave() bool {
	node := s.view.Node
	order := s.view.Model.Conf.Order
	preferred := order[:max(0, slices.Index(order, node.Self()))]
	for peer := range node.LivePeers {
		if slices.Contains(preferred, peer.Name) && !node.IsRemote(peer.Name) && peer.Service(s.view.Name).Code == services.CodeColocated {
			return true
		}
	}
	return false
}

// isUnproven reports that this node may serve the member alone, but must not attract its group: it has failed to advertise
// it, or the member has just recovered from a fault of all sites, and may do so in the group's site in a moment.
func (s *service) isUnproven(overdue bool) bool {
	if s.plan.Placement == nil {
		return false
	}
	c := &s.colocation
	c.exportFailed = overdue || (c.exportFailed && !s.export.Accepted())
	down := s.plan.Everywhere && !s.fitness.Tracker.Starting()
	if down || c.downEverywhere {
		c.downEverywhereAt = s.view.Now
	}
	c.downEverywhere = down
	return c.exportFailed || (s.groupIsElsewhere() && s.view.Within(c.downEverywhereAt, s.view.Model.Rules.Delay))
}

// groupsWithMemberDown returns the colocated groups of which this site cannot serve some member.
func groupsWithMemberDown(all []*service) (groups map[string]bool) {
	for _, s := range all {
		if s.plan.Placement != nil && s.isDownInSite() {
			if groups == nil {
				groups = map[string]bool{}
			}
			groups[s.plan.Placement.Group] = true
		}
	}
	return groups
}

func (s *service) isDownInSite() bool {
	down := s.attempts.health == services.HealthDown
	for peer := range s.view.Node.LivePeers {
		down = down && (s.view.Node.IsRemote(peer.Name) || peer.Service(s.view.Name).Fitness <= services.Out)
	}
	return down
}
