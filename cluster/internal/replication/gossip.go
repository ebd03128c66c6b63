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
	// One change of the membership alters every node's peer report, so a large cluster leaves those to gossip.
	isRepeated := e.Key.Kind != record.PeerReport || len(x.Peers) < membership.MaxBurstNodes
	if e.Ver.Origin != x.self {
		x.scheduleNotice(e.Stamp)
	} else if isRepeated {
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

const (
	// packetRepeats is how often a node resends its own record to each peer. Gossip picks peers at random, so a peer that
	// has lost the direct packet could otherwise wait seconds for the next exchange of digests.
	packetRepeats = 2
	// reminders is how often the node then sends only the record's stamp, at intervals that double from 0.2 s on. The
	// exchange of digests needs TCP, so nothing else would repair a longer burst of loss while no connection can be opened.
	reminders = 5
)

// repeats has this node's records that are to be sent again, or of which the peers are to be reminded.
type repeats map[record.Key]repeat

type repeat struct {
	fitsPacket bool
	done       int
	due        time.Time
}

// schedule replaces the repeats of a record's earlier version.
func (r repeats) schedule(key record.Key, fitsPacket bool, now time.Time) {
	r[key] = repeat{fitsPacket: fitsPacket, due: now.Add(membership.TickEvery)}
}

// sendRepeats sends the repeats and reminders that are due. A record that exceeds a packet needs no repeats, because receipts
// or TCP confirm it.
func (x *Replicator) sendRepeats(now time.Time) {
	for key, r := range x.repeats {
		if now.Before(r.due) {
			continue
		}
		isReminder := r.done >= packetRepeats
		if r.fitsPacket && !isReminder {
			for _, p := range x.Peers {
				p.queueRecord(key)
			}
		}
		if e := x.Store.Entries[key]; e != nil && isReminder {
			x.notices[key] = e.Stamp
		}
		r.done++
		r.due = now.Add(membership.TickEvery<<(r.done-1) - membership.TickEvery/2) // Half a tick early, so that no tick is missed.
		x.repeats[key] = r
		if r.done == packetRepeats+reminders {
			delete(x.repeats, key)
		}
	}
}
