package cluster

import (
	"slices"
	"strconv"
)

// shadowSuffix is appended to the cluster's name in shadow mode. A configured name cannot contain it. Every release
// rejects a label other than its own, so even a release without shadow mode refuses a shadow node.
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

// explainLabel improves the evidence of ProblemWrongCluster if the sender belongs to this cluster, but runs in the other
// mode (shadow or live). It returns any other evidence unchanged.
func (s *Settings) explainLabel(evidence string) string {
	switch evidence {
	case foreignLabel + strconv.Quote(s.Cluster+shadowSuffix):
		return peerIsShadow
	case foreignLabel + strconv.Quote(s.Cluster):
		if s.Shadow {
			return peerIsLive
		}
	}
	return evidence
}

// inOtherMode reports whether a peer runs in shadow mode while this node is live, or the reverse. That is normal during
// a migration, and does not show that this node is misconfigured.
func (v *View) inOtherMode(node string) bool {
	return slices.ContainsFunc(v.Problems, func(p Problem) bool {
		return p.Node == node && (p.Evidence == peerIsShadow || p.Evidence == peerIsLive)
	})
}
