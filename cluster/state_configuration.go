package cluster

import (
	"slices"

	"rhid/cluster/internal/membership"
)

// comparison is how a peer's configuration has compared with this node's since this node started.
type comparison uint8

const (
	notCompared comparison = iota
	neverMatched
	hasMatched
	missedChange // this node's configuration changed while the peer was down
)

// configurations remembers how each peer's configuration has compared with this node's.
type configurations struct {
	ownDigest string // at the last comparison
	ofPeer    map[string]comparison
}

func (c *configurations) compare(peers map[string]*membership.Peer, stateOf func(node string) *stateBody, self string) {
	own := stateOf(self)
	if own == nil || own.Digest == "" {
		return
	}
	changed := c.ownDigest != "" && c.ownDigest != own.Digest
	c.ownDigest = own.Digest
	for name, p := range peers {
		if changed && !p.Alive {
			c.ofPeer[name] = missedChange
		}
		if !p.Alive || c.ofPeer[name] == hasMatched {
			continue
		}
		s := stateOf(name)
		if s == nil || s.Digest == "" {
			continue
		}
		if own.differsFrom(&s.State) == "" {
			c.ofPeer[name] = hasMatched
		} else if c.ofPeer[name] != missedChange {
			c.ofPeer[name] = neverMatched
		}
	}
}

func (c *configurations) hasNeverMatched(node string) bool { return c.ofPeer[node] == neverMatched }

// neverMatched reports whether this node and a peer have never run the same configuration, or the peer was down during a
// change. For the former, both nodes must say so: in a rolling restart, the restarted node has never seen a match
// either, but its peers remember one.
func (c *Cluster) neverMatched(node string) bool {
	report := c.replicator.PeerReportOf(node)
	agreed := report != nil && slices.Contains(report.NeverMatched, c.s.Self)
	return c.configurations.ofPeer[node] == missedChange || (c.configurations.hasNeverMatched(node) && agreed)
}

// missedChange reports whether a peer was down when this node's configuration changed, and the peer's last state does
// not show the present configuration. An unknown last state counts as a different configuration.
func (c *configurations) missedChange(node string, own, last *stateBody) bool {
	return c.ofPeer[node] == missedChange && (last == nil || own.differsFrom(&last.State) != "")
}
