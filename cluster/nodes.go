package cluster

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster/internal/membership"
	"rhid/cluster/internal/message"
)

const (
	// rolloutGrace is how long an unknown node raises no problem, if a rolling reload may explain it.
	rolloutGrace = 10 * time.Minute
	// nodeListKey is the entry of State.Keys that covers the node list.
	nodeListKey = "nodes"
)

// notifyRemoved answers a removed node that is still running. It would otherwise conclude that all peers
// have failed, and announce every VIP.
func (c *Cluster) notifyRemoved(from netip.Addr) {
	name, due := c.gate.RemovalNoticeDue(from, time.Now())
	if !due {
		return
	}
	c.mu.Lock()
	notice := c.encodeFor(&message.Message{Kind: message.Removed}, name, 0)
	c.mu.Unlock()
	if err := c.list.SendBestEffort(memberAt(name, netip.AddrPortFrom(from.Unmap(), c.members.Port)), notice); err != nil {
		c.log.Debug("cluster removal notice not sent", "node", name, "error", err)
	}
}

// explainedByRollout reports whether an unknown-node problem is only a side effect of a configuration rollout. That is
// so if the node has been added to the configuration since, or if a live peer has a different node list. ProblemDigest
// already reports the different list.
func (c *Cluster) explainedByRollout(q Problem) bool {
	if q.Code != ProblemUnknownNode {
		return false
	}
	if c.replicator.Peers[q.Node] != nil || (q.Node == "" && c.members.NodeAt(q.Address) != "") {
		return true
	}
	for _, p := range c.replicator.Peers {
		if p.Alive && c.replicator.NodeListDiffers(p) {
			return c.s.Wall().Sub(q.Since) < rolloutGrace
		}
	}
	return false
}

// SetNodes changes the configured nodes. Self must be among them, unchanged.
func (c *Cluster) SetNodes(nodes []Node) error {
	nodes = slices.Clone(nodes)
	if err := checkNodes(nodes, c.s.Self); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.setNodes(nodes)
	return nil
}

func (c *Cluster) setNodes(nodes []Node) {
	names := map[netip.Addr]string{}
	var members []membership.Node
	for _, n := range nodes {
		names[n.Address] = n.Name
		members = append(members, membership.Node(n))
	}
	c.gate.Allow(names)
	removed, added := c.members.SetNodes(members)
	for _, p := range removed {
		name := p.Node.Name
		if stop := c.stopWorker[name]; stop != nil {
			stop()
		}
		delete(c.stopWorker, name)
		delete(c.requests.lastKeyChange, name)
		delete(c.configurations.ofPeer, name)
		c.ids.RemovePeer(name)
		c.replicator.RemovePeer(name)
	}
	for name, p := range c.members.Peers {
		c.ids.SetPeer(name, p.Node.Key)
	}
	for _, p := range added {
		c.startWorker(c.replicator.AddPeer(p))
	}
	c.overrides.SignUnverifiable()
	c.events.NotifyChange()
}
