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

// configurations has the comparisons with all peers.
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
		switch s := stateOf(name); {
		case s == nil || s.Digest == "":
		case own.differsFrom(&s.State) == "":
			c.ofPeer[name] = hasMatched
		case c.ofPeer[name] != missedChange:
			c.ofPeer[name] = neverMatched
		}
	}
}

func (c *configurations) hasNeverMatched(node string) bool { return c.ofPeer[node] == neverMatched }

// neverMatched needs both sides to agree. In a rolling restart, the restarted node has
// never seen a match either, but its peers remember one.
func (c *Cluster) neverMatched(node string) bool {
	report := c.replicator.PeerReportOf(node)
	agreed := report != nil && slices.Contains(report.NeverMatched, c.s.Self)
	return c.configurations.ofPeer[node] == missedChange || (c.configurations.hasNeverMatched(node) && agreed)
}

// missedChange goes by a peer's last state, and also holds if that is unknown.
func (c *configurations) missedChange(node string, own, last *stateBody) bool {
	return c.ofPeer[node] == missedChange && (last == nil || own.differsFrom(&last.State) != "")
}
