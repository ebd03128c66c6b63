package cluster

import (
	"slices"
	"strconv"

	"rhid/cluster/internal/events"
)

// shadowSuffix is appended to the cluster's name in shadow mode. A configured name cannot contain it. A node
// rejects a label other than its own, so live nodes and shadow nodes refuse each other.
const shadowSuffix = " (shadow)"

// The evidence of ProblemWrongCluster between a shadow and a live node of one cluster.
const (
	peerIsShadow = "it runs in shadow mode and this node is live, so neither counts on the other"
	peerIsLive   = "it is live and this node runs in shadow mode, so neither counts on the other"
)

// label is the cluster's name on the wire and in signatures.
func (s *Settings) label() string {
	if s.Shadow {
		return s.Cluster + shadowSuffix
	}
	return s.Cluster
}

// labelProblem returns the problem for a sender with another label, which is quoted as in memberlist's log. The sender
// may belong to this cluster, but run in the other mode (shadow or live).
func (s *Settings) labelProblem(quotedLabel string) events.Problem {
	switch {
	case quotedLabel == strconv.Quote(s.Cluster+shadowSuffix):
		return events.Problem{Code: events.WrongCluster, Cause: string(CauseOtherMode), Evidence: peerIsShadow}
	case quotedLabel == strconv.Quote(s.Cluster) && s.Shadow:
		return events.Problem{Code: events.WrongCluster, Cause: string(CauseOtherMode), Evidence: peerIsLive}
	default:
		return events.Problem{Code: events.WrongCluster, Evidence: "it sends for cluster " + quotedLabel}
	}
}

// inOtherMode reports whether a peer runs in shadow mode while this node is live, or the reverse. That is normal during
// a migration, and does not show that this node is misconfigured.
func (v *View) inOtherMode(node string) bool {
	return slices.ContainsFunc(v.Problems, func(p Problem) bool {
		return p.Node == node && p.Cause == CauseOtherMode
	})
}
