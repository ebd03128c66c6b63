package failover

import (
	"slices"
	"time"

	"rhid/services"
)

// This file keeps one member of a colocated group from moving the other members for nothing.
//
// Capability: fitness.

// colocation holds the facts about one member of a colocated group.
type colocation struct {
	exportFailed     bool      // this node's last attempt to advertise the service has failed
	downEverywhere   bool      // the service was down on every node at the last evaluation
	downEverywhereAt time.Time // when the service was last down on every node
}

func (s *service) groupIsElsewhere() bool {
	placement := s.plan.Placement
	return placement != nil && placement.Site != "" && placement.Site != s.view.Node.Model.Self.Site
}

// groupHasLeft decides whether a standby is less fit because its colocated group has left its site.
//
// It is while the group is in another site and this site cannot serve some member of the group. The standby then has
// at most the fitness Trial, and starts a hold-down when that member recovers.
//
// Without this rule, the healthy members would bring the group back before the fail-back is due, and move all its clients again.
//
// Script: group-member-fails-everywhere.
func (s *service) groupHasLeft(memberDown map[string]bool) bool {
	incomplete := s.plan.Placement != nil && memberDown[s.plan.Placement.Group]
	return incomplete && s.act.Verdict != services.Announce && (s.groupIsElsewhere() || s.preferredPeerSawGroupLeave())
}

// preferredPeerSawGroupLeave reports that an earlier node of this site is already demoted because the group has left.
// This node's placement is one election old, so it would otherwise overtake that peer. Only earlier nodes count, so that
// two nodes cannot keep each other demoted.
func (s *service) preferredPeerSawGroupLeave() bool {
	node := s.view.Node
	preferred := s.earlierNodes()
	for peer := range node.LivePeers {
		preferredInSite := slices.Contains(preferred, peer.Name) && !node.IsRemote(peer.Name)
		if preferredInSite && peer.Service(s.view.Name).Code == services.CodeColocated {
			return true
		}
	}
	return false
}

// isUnproven reports that this node may serve this member, but must not attract the member's group. That is so in two
// cases. Either this node has failed to advertise the member. Or the member has just recovered here from a fault of all
// sites, and may recover in the group's site in a moment.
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

// isDownInSite reports that neither this node nor a live peer in its site can serve.
func (s *service) isDownInSite() bool {
	if s.attempts.health != services.HealthDown {
		return false
	}
	for peer := range s.view.Node.LivePeers {
		if !s.view.Node.IsRemote(peer.Name) && peer.Service(s.view.Name).Fitness > services.Out {
			return false
		}
	}
	return true
}
