package cluster

import (
	"maps"
	"slices"
	"time"
)

// ttlTolerance is the accepted difference between two nodes' TTLs for an intent. It allows for transit time.
const ttlTolerance = time.Second

// bound clamps a received TTL to the intent's duration.
func (b *intentBody) bound(l ttl) ttl {
	if b.For == 0 || b.Cleared {
		return ttl{}
	}
	if !l.bounded {
		return ttl{bounded: true, left: b.For, estimated: true}
	}
	l.left = min(l.left, b.For)
	return l
}

// ttlRunning reports whether an intent has not expired, or has expired only by estimate.
func (e *entry) ttlRunning(now time.Time) bool {
	return e.key.kind == recordIntent && e.ttl.bounded && (e.ttl.estimated || now.Before(e.expires))
}

// mergeTTL applies a peer's TTL for an intent, and reports whether the expiry changed.
// A measured TTL beats an estimate. Of two measured ones the shorter wins, because transit
// only adds time. Of estimates the lower median wins, which tolerates one wrong clock in three.
func (s *store) mergeTTL(r record, from string, now time.Time) bool {
	e := s.entries[r.key]
	if e == nil || e.ver != r.ver || !e.ttl.bounded || !r.ttl.bounded {
		return false
	}
	if b := e.intentBody(); b != nil {
		r.ttl = b.bound(r.ttl)
	}
	said, was := now.Add(r.ttl.left), e.expires
	switch {
	case r.ttl.estimated && e.ttl.estimated:
		e.estimates[from] = said
		e.expires = median(e.estimates)
		return e.expires.Sub(was).Abs() > ttlTolerance
	case r.ttl.estimated:
		return false
	case e.ttl.estimated:
		e.ttl.estimated, e.estimates = false, nil
	case !now.Before(was), r.ttl.left > 0 && was.Sub(said) < ttlTolerance:
		return false
	}
	e.expires = said
	return true
}

func median(guesses map[string]time.Time) time.Time {
	list := slices.SortedFunc(maps.Values(guesses), time.Time.Compare)
	return list[(len(list)-1)/2]
}

// requestTTLs asks a peer for the TTLs of shared intents. It is not synced until it replies.
func (c *Cluster) requestTTLs(p *peer, both func(stamp) bool, now time.Time) {
	p.pendingTTLs = map[recordKey]bool{}
	var ask []stamp
	for _, e := range c.store.entries {
		if e.ttlRunning(now) && both(e.stamp) {
			p.pendingTTLs[e.key] = true
			ask = append(ask, e.stamp)
		}
	}
	if len(ask) > 0 {
		p.requestRecords(ask)
	}
}

func (c *Cluster) maintainTTLs(now time.Time) {
	if n := c.store.countActive(now); n != c.activeIntents {
		// Persist the expiry, so that a wrong clock cannot revive the intent after a restart.
		c.activeIntents, c.dirty = n, true
		c.notifyChange()
	}
	var ask []stamp
	for _, e := range c.store.entries {
		if e.ttlRunning(now) {
			ask = append(ask, e.stamp)
		}
	}
	if len(ask) == 0 {
		return
	}
	if now.Sub(c.savedAt) >= saveEvery {
		c.dirty = true
	}
	if now.Sub(c.verifiedAt) < verifyEvery {
		return
	}
	var list []*peer
	for _, n := range c.nodes {
		if p := c.peers[n.Name]; p != nil && p.alive && c.compatible(p) {
			list = append(list, p)
		}
	}
	if len(list) > 0 {
		c.verifiedAt = now
		list[c.random.IntN(len(list))].requestRecords(ask)
	}
}

// broadcastTTL spreads a corrected TTL to peers that may still have an estimate.
func (c *Cluster) broadcastTTL(k recordKey) {
	c.dirty = true
	for _, p := range c.peers {
		p.queueRecord(k)
	}
	c.gossip(c.store.entries[k])
	c.notifyChange()
}
