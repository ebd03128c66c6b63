package replication

import (
	"maps"
	"slices"
	"time"

	"rhid/cluster/internal/message"
	"rhid/cluster/internal/record"
)

const batchBytes = 512 << 10 // total body size per message

// NextMessage dequeues a message, or returns nil. It is built just before sending to keep TTLs current, as
// the previous send may have taken seconds.
func (x *Replicator) NextMessage(p *Peer, now time.Time) *message.Message {
	m := x.dequeue(p, now)
	p.sending = m != nil
	return m
}

func (x *Replicator) dequeue(p *Peer, now time.Time) *message.Message {
	o := &p.out
	if !p.mayRead() {
		// Still answer hellos: one can arrive before memberlist reports the peer alive.
		*o = outbox{hellosToAnswer: o.hellosToAnswer}
	}
	switch {
	case len(o.records) > 0: // records are the most urgent
		return x.batch(p, now)
	case len(o.statesAfter) > 0:
		node := slices.Min(slices.Collect(maps.Keys(o.statesAfter)))
		m := &message.Message{Kind: message.Records, Records: x.recordsAfter(node, o.statesAfter[node])}
		delete(o.statesAfter, node)
		return m
	case len(o.messages) > 0 && !p.Requesting:
		m := o.messages[0]
		o.messages = o.messages[1:]
		return m
	case len(o.hellosToAnswer) > 0:
		e := o.hellosToAnswer[0]
		o.hellosToAnswer = o.hellosToAnswer[1:]
		if e.Sum == x.Store.Sum() {
			return &message.Message{Kind: message.Same, Nonce: e.Nonce, Clock: x.Wall()}
		}
		return x.Digest(e.Nonce)
	case len(o.want) > 0:
		m := &message.Message{Kind: message.Want, Stamps: slices.Collect(maps.Values(o.want))}
		for i, s := range m.Stamps {
			if s.Key.Kind == record.Delta { // the peer needs to know where to start
				_, m.Stamps[i].Ver = x.deltasOf(s.Key.Name)
			}
		}
		o.want = nil
		return m
	case o.hello:
		o.hello = false
		return x.hello()
	}
	return nil
}

func (x *Replicator) hello() *message.Message {
	return &message.Message{Kind: message.Hello, Nonce: x.Sync.nonce, Sum: x.Store.Sum()}
}

// batch dequeues records into one message, up to batchBytes unless a single record is larger.
func (x *Replicator) batch(p *Peer, now time.Time) *message.Message {
	m := &message.Message{Kind: message.Records}
	size := 0
	queued := p.out.records
	for _, k := range slices.SortedFunc(maps.Keys(queued), record.Key.Compare) {
		r, ok := x.Store.Get(k, now)
		size += len(r.Body)
		if size > batchBytes && len(m.Records) > 0 {
			break
		}
		delete(queued, k)
		if ok {
			m.Records = append(m.Records, r)
		}
		if k == record.State.Of(x.self) {
			p.stateSent = r.Ver
			p.stateSentAt = now
		}
	}
	return m
}

// Digest lists the stamps of all records. nonce is that of the hello which it answers, or 0.
func (x *Replicator) Digest(nonce uint64) *message.Message {
	return &message.Message{
		Kind: message.Digest, From: x.self, Nonce: nonce,
		Clock: x.Wall(), Stamps: x.Store.Stamps(),
	}
}

// PacketLimit returns the largest message size that fits a packet with memberlist's headers, the label and
// encryption. A larger broadcast would stay queued for ever.
func (x *Replicator) PacketLimit() int { return 1250 - len(x.IDs.Cluster) }

// BeginTransfer begins to send an encoded message as fragments.
func (x *Replicator) BeginTransfer(b []byte) *message.Transfer {
	x.transfers++
	return message.NewTransfer(x.transfers, b)
}
