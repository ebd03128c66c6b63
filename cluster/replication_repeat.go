package cluster

import "time"

// packetRepeats is how often a node sends its own record to each peer again. Gossip picks peers at random, so
// one that has lost the direct packet could otherwise wait seconds for the next exchange of digests.
const packetRepeats = 2

// repeats has this node's records that went out in a packet and are to be sent again.
type repeats map[recordKey]repeat

type repeat struct {
	left int
	due  time.Time
}

// schedule replaces the repeats of a record's earlier version. A record that exceeds a packet goes over TCP, and needs none.
func (r repeats) schedule(key recordKey, fitsPacket bool, now time.Time) {
	if delete(r, key); fitsPacket {
		r[key] = repeat{packetRepeats, now.Add(tickEvery)}
	}
}

func (r repeats) sendDue(peers map[string]*peer, now time.Time) {
	for key, next := range r {
		if now.Before(next.due) {
			continue
		}
		for _, p := range peers {
			p.queueRecord(key)
		}
		if r[key] = (repeat{next.left - 1, now.Add(tickEvery / 2)}); next.left == 1 {
			delete(r, key)
		}
	}
}
