package replication

import (
	"time"

	"rhid/cluster/internal/record"
)

// verifyEvery is the interval for comparing TTLs with a random peer, since a delayed message inflates a TTL.
const verifyEvery = 30 * time.Second

// requestTTLs asks a peer for the TTLs of shared intents. It is not synced until it replies.
func (x *Replicator) requestTTLs(p *Peer, isShared func(record.Stamp) bool, now time.Time) {
	p.pendingTTLs = map[record.Key]bool{}
	for _, e := range x.Store.Entries {
		if e.TTLRunning(now) && isShared(e.Stamp) {
			p.pendingTTLs[e.Key] = true
			p.requestRecords(e.Stamp)
		}
	}
}

func (x *Replicator) verifyTTLs(now time.Time) {
	if now.Sub(x.verifiedAt) < verifyEvery {
		return
	}
	var ask []record.Stamp
	for _, e := range x.Store.Entries {
		if e.TTLRunning(now) {
			ask = append(ask, e.Stamp)
		}
	}
	if len(ask) == 0 {
		return
	}
	var list []*Peer
	for _, n := range x.Members.Nodes {
		if p := x.Peers[n.Name]; p != nil && p.Alive && p.Compatible() {
			list = append(list, p)
		}
	}
	if len(list) > 0 {
		x.verifiedAt = now
		list[x.Random.IntN(len(list))].requestRecords(ask...)
	}
}

// broadcastTTL spreads a corrected TTL to peers that may still have an estimate.
func (x *Replicator) broadcastTTL(k record.Key) {
	x.Events.Unsaved = true
	for _, p := range x.Peers {
		p.queueRecord(k)
	}
	x.gossip(x.Store.Entries[k])
	x.Events.NotifyChange()
}
