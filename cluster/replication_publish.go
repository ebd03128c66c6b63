package cluster

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"time"

	"rhid/cluster/internal/wire"
)

const (
	peerReportInterval = 500 * time.Millisecond
	refuteGap          = time.Second
	refuteMany         = 3 // in a minute: more than a restart explains
)

// Publish replicates this node's whole state without blocking on the network. An unchanged state is not sent again.
func (c *Cluster) Publish(s State) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.publish(s)
}

// republish publishes the current state whole.
func (c *Cluster) republish() error {
	var current State
	if log, _ := c.store.deltasOf(c.s.Self); log.state != nil {
		current = *log.state.whole()
	}
	failed := c.publishFailed
	err := c.publish(current)
	c.publishFailed = c.publishFailed || failed
	return err
}

func (c *Cluster) publish(s State) (err error) {
	defer func() { c.publishFailed = err != nil }()
	body, text, err := s.own(c.leaving)
	if err != nil {
		return fmt.Errorf("publish: %w", err)
	}
	if string(text) == string(c.ownText) {
		return nil
	}
	if err := c.put(recordState, text, body); err != nil {
		return fmt.Errorf("publish: %w", err)
	}
	c.own, c.ownText, c.compactFailed = body.State, text, false
	return nil
}

// publishPeerReport publishes a changed list of live peers. It is rate-limited, because one
// membership change alters every node's report.
func (c *Cluster) publishPeerReport(now time.Time) {
	if now.Sub(c.peerReportAt) < peerReportInterval*max(1, time.Duration(len(c.nodes))/rejoinNodes) || c.leaving != "" {
		return
	}
	s := &peerReport{Certainty: c.sync.certainty}
	for _, n := range c.nodes {
		if p := c.peers[n.Name]; p != nil && p.alive {
			s.Sees = append(s.Sees, n.Name)
			if p.configuration == neverMatched {
				s.NeverMatched = append(s.NeverMatched, n.Name)
			}
		}
	}
	if s.equal(c.ownPeerReport) {
		return
	}
	text, err := json.Marshal(s)
	if err == nil {
		err = c.put(recordPeerReport, text, s)
	}
	if err != nil {
		c.problem(ProblemBadMessage, c.s.Self, "", err.Error())
		return
	}
	c.ownPeerReport, c.peerReportAt = s, now
}

func (c *Cluster) nextStamp(k recordKind) stamp {
	return stamp{recordKey{k, c.s.Self}, version{c.incarnation, c.sequence + 1, c.s.Self}}
}

func (c *Cluster) put(k recordKind, text []byte, value any) error {
	r := record{stamp: c.nextStamp(k)}
	if err := c.signRecord(&r, text); err != nil {
		return err
	}
	c.sequence++
	c.accept(r, value, c.s.Self, time.Now())
	return nil
}

func (c *Cluster) signRecord(r *record, text []byte) (err error) {
	r.body, err = wire.Pack(c.ids.SignRecord(r.stamp.encode(nil), text))
	r.signer = c.ids.Public()
	return err
}

// accept merges a verified record and gossips it if it is new. This node's own states and
// intents are also sent directly to every peer.
func (c *Cluster) accept(r record, value any, from string, now time.Time) {
	if e, p := c.store.entries[r.key], c.peers[r.key.name]; r.key.kind == recordState && e != nil && p != nil && r.ver.hi > e.ver.hi {
		p.leftBeforeRestart = c.announcedLeave(p)
	}
	if !c.store.merge(r, value, from, now) {
		if c.store.mergeTTL(r, from, now) {
			c.broadcastTTL(r.key)
		}
		return
	}
	delete(c.missing, r.key)
	e := c.store.entries[r.key]
	if b := e.intentBody(); b != nil {
		if from != c.s.Self && len(c.remoteIntents) < maxIntents { // bounded: the first intents of a flood suffice for the log
			c.remoteIntents = append(c.remoteIntents, RemoteIntent{e.intent(now, c.s.Wall()), b.Cleared, from})
		}
		c.lamport = max(c.lamport, r.ver.hi)
		c.dirty = true
	}
	if r.ver.origin == c.s.Self && (r.key.kind == recordState || r.key.kind == recordIntent) {
		for _, p := range c.peers {
			p.queueRecord(r.key)
		}
	}
	c.gossip(e)
	c.notifyChange()
}

// gossip broadcasts a record for peers that direct messages do not reach. If it exceeds a packet, only its
// stamp is sent, and peers fetch the record.
func (c *Cluster) gossip(e *entry) {
	b := &broadcast{from: c.s.Self, version: c.protocolVersion(), entry: *e}
	b.stampOnly = len(b.Message()) > c.packetLimit()
	if e.ver.origin != c.s.Self {
		c.scheduleNotice(e.stamp)
	} else if e.key.kind != recordPeerReport {
		c.repeats.schedule(e.key, !b.stampOnly, time.Now())
	}
	c.queue.QueueBroadcast(b)
	signal(c.burst.records)
}

// refute raises the incarnation when a peer has a later version of this node's record. Either the
// state directory was lost or, if it recurs or happens after settling, two nodes share a name.
func (c *Cluster) refute(s stamp, now time.Time) {
	if s.ver.hi < c.incarnation || !c.store.wants(s) {
		return
	}
	if s.ver.hi>>startCountShift+1 >= maxStartCount || now.Sub(c.refutedAt) < refuteGap {
		return
	}
	if now.Sub(c.refutedAt) > time.Minute {
		c.refutes = 0
	}
	c.refutes++
	c.refutedAt = now
	// A node that settled long ago has already seen every record of its earlier incarnation.
	if c.refutes >= refuteMany || c.sync.certainty == Settled && now.Sub(c.sync.since) > 2*c.profile.settle {
		c.problem(ProblemNameConflict, c.s.Self, "", "another node keeps publishing under this node's name")
	}
	life := s.ver.hi>>startCountShift + 1
	c.logLater(slog.LevelWarn, "cluster incarnation raised", "seen", s.ver.hi>>startCountShift, "now", life)
	c.incarnation = life<<startCountShift | uint64(c.random.Uint32())
	c.sequence, c.ownPeerReport = 0, nil
	if c.stateOf(c.s.Self) != nil {
		c.ownText = nil
		if err := c.republish(); err != nil {
			c.logLater(slog.LevelError, "cluster state not published", "error", err)
		}
	}
	c.dirty = true
	c.spawn(func() {
		defer signal(c.burst.news)
		// UpdateNode queues the new metadata; there is no need to wait for the broadcast.
		if err := c.list.UpdateNode(time.Millisecond); err != nil {
			c.log.Debug("cluster meta data is on its way", "error", err)
		}
	})
}
