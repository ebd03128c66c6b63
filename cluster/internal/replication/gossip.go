package replication

import (
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/cluster/internal/membership"
	"rhid/cluster/internal/message"
	"rhid/cluster/internal/record"
)

// gossip broadcasts a record for peers that direct messages do not reach. If it exceeds a packet, only its
// stamp is sent, and peers fetch the record.
func (x *Replicator) gossip(e *record.Entry) {
	b := &broadcast{from: x.self, version: x.Members.ProtocolVersion(), entry: *e}
	b.stampOnly = len(b.Message()) > x.PacketLimit()
	if e.Ver.Origin != x.self {
		x.scheduleNotice(e.Stamp)
	} else if e.Key.Kind != record.PeerReport {
		x.repeats.schedule(e.Key, !b.stampOnly, time.Now())
	}
	x.Queue.QueueBroadcast(b)
}

// broadcast is a record in memberlist's gossip queue; a later one with the same key replaces it. It may
// wait hours for a peer, so it is encoded at send time to keep its TTL current.
type broadcast struct {
	memberlist.Broadcast // nil: on a named broadcast, memberlist calls only the methods below

	from      string
	version   uint8
	entry     record.Entry // a copy, because memberlist reads it at any time
	stampOnly bool         // the record is too large for a packet
}

func (b *broadcast) Name() string {
	return string('0'+rune(b.entry.Key.Kind)) + b.entry.Key.Name
}

// Message encodes the broadcast. The result never grows between calls.
func (b *broadcast) Message() []byte {
	m := &message.Message{Kind: message.Records, From: b.from}
	if b.stampOnly {
		m.Kind = message.Notice
		m.Stamps = []record.Stamp{b.entry.Stamp}
	} else {
		m.Records = []record.Record{b.entry.WithTTL(b.entry.Expires, time.Now())}
	}
	return m.Encode(b.version)
}

func (b *broadcast) Finished() {}

// scheduleNotice adds a relayed record to the next notice. In a small cluster gossip transmits a record only three
// times, and often misses a peer that cannot hear the record's origin. Notices cost a packet for each pair of
// nodes, so a large cluster relies on gossip, which transmits more often there.
func (x *Replicator) scheduleNotice(s record.Stamp) {
	if len(x.Peers) > 1 && len(x.Peers) < membership.MaxBurstNodes {
		x.notices[s.Key] = s
	}
}

// NextNotice dequeues and encodes as many stamps as fit a packet, for all peers. It returns nil if there are none.
func (x *Replicator) NextNotice() (packet []byte) {
	if len(x.notices) == 0 {
		return nil
	}
	m := &message.Message{Kind: message.Notice, From: x.self}
	for key, s := range x.notices {
		m.Stamps = append(m.Stamps, s)
		longer := m.Encode(x.Members.ProtocolVersion())
		if packet != nil && len(longer) > x.PacketLimit() {
			break
		}
		packet = longer
		delete(x.notices, key)
	}
	return packet
}

// packetRepeats is how often a node resends its own record to each peer. Gossip picks peers at random, so a peer that
// has lost the direct packet could otherwise wait seconds for the next exchange of digests.
const packetRepeats = 2

// repeats has this node's records that went out in a packet and are to be sent again.
type repeats map[record.Key]repeat

type repeat struct {
	left int
	due  time.Time
}

// schedule replaces the repeats of a record's earlier version. A record that exceeds a packet goes over TCP, and needs none.
func (r repeats) schedule(key record.Key, fitsPacket bool, now time.Time) {
	delete(r, key)
	if fitsPacket {
		r[key] = repeat{left: packetRepeats, due: now.Add(membership.TickEvery)}
	}
}

func (r repeats) sendDue(peers map[string]*Peer, now time.Time) {
	for key, next := range r {
		if now.Before(next.due) {
			continue
		}
		for _, p := range peers {
			p.queueRecord(key)
		}
		r[key] = repeat{left: next.left - 1, due: now.Add(membership.TickEvery / 2)}
		if next.left == 1 {
			delete(r, key)
		}
	}
}
