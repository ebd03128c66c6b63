package message

import (
	"bytes"
	"math/bits"

	"rhid/cluster/internal/wire"
)

// This file carries a message that exceeds a packet as fragments, which the receiver confirms with receipts.

const (
	// fragmentSize lets a fragment with the usual names pass a link with IPv6's minimum MTU of 1,280 bytes.
	fragmentSize = 1024
	maxFragments = wire.MaxMessage / fragmentSize
	// Window is how many fragments may be on their way. They fit into a socket's default receive buffer.
	Window = 32
	// receiptEvery is the number of fragments after which the receiver confirms them, so that the window moves on.
	receiptEvery = Window / 4
	// lateTransfers is how many transfers before the current one are recognised as outdated. Any other number begins a
	// new transfer, because a sender that restarts begins at its new incarnation.
	lateTransfers = 1 << 16
)

// Transfer is the sender's state of one fragmented message.
type Transfer struct {
	number    uint64
	message   []byte
	count     uint64
	confirmed uint64 // All fragments before this index have arrived.
	arrived   uint64 // Bit i says that the fragment confirmed+i has arrived.
	next      uint64 // the index at which Next goes on
	sent      uint64 // All fragments before this index have been sent at least once.
}

// NewTransfer begins to send an encoded message. A sender numbers its transfers consecutively.
func NewTransfer(number uint64, message []byte) *Transfer {
	return &Transfer{number: number, message: message, count: uint64(len(message)+fragmentSize-1) / fragmentSize}
}

// Next returns the fragments that the window allows to be sent now.
func (t *Transfer) Next() (fragments []*Message) {
	for t.next = max(t.next, t.confirmed); t.next < min(t.count, t.confirmed+Window); t.next++ {
		if t.arrived&(1<<(t.next-t.confirmed)) != 0 {
			continue
		}
		rest := t.message[t.next*fragmentSize:]
		m := &Message{Kind: Fragment, Nonce: t.number, Index: t.next, Count: t.count, Body: rest[:min(len(rest), fragmentSize)]}
		if t.next < t.sent {
			m.Flags = flagRepeated
		}
		fragments = append(fragments, m)
	}
	t.sent = max(t.sent, t.next)
	return fragments
}

// Rewind makes Next repeat the fragments that have no receipt.
func (t *Transfer) Rewind() { t.next = t.confirmed }

// Confirm takes a receipt, and reports whether it names a fragment that was not known to have arrived.
func (t *Transfer) Confirm(receipt *Message) (progress bool) {
	if receipt.Nonce != t.number || receipt.Index < t.confirmed || receipt.Index > t.sent {
		return false
	}
	arrived := t.arrived>>(receipt.Index-t.confirmed) | receipt.Arrived
	progress = receipt.Index > t.confirmed || bits.OnesCount64(arrived) > bits.OnesCount64(t.arrived)
	t.confirmed = receipt.Index
	t.arrived = arrived
	return progress
}

// IsComplete reports whether the receiver has confirmed the whole message.
func (t *Transfer) IsComplete() bool { return t.confirmed == t.count }

// Assembly is the receiver's state of a peer's latest transfer. The zero value is ready for use.
type Assembly struct {
	number   uint64
	count    uint64
	received uint64
	complete uint64            // All fragments before this index have arrived.
	bodies   map[uint64][]byte // by index; nil once the message is whole
}

// Add takes a fragment. It returns a receipt if one is due, and the encoded message when its last fragment arrives.
func (a *Assembly) Add(fragment *Message) (receipt *Message, whole []byte) {
	isValid := fragment.Index < fragment.Count && fragment.Count <= maxFragments
	age := a.number - fragment.Nonce
	if !isValid || (a.count > 0 && age > 0 && age <= lateTransfers) {
		return nil, nil
	}
	if age != 0 || fragment.Count != a.count {
		*a = Assembly{number: fragment.Nonce, count: fragment.Count, bodies: map[uint64][]byte{}}
	}
	if !a.has(fragment.Index) {
		a.bodies[fragment.Index] = fragment.Body
		a.received++
		for a.has(a.complete) {
			a.complete++
		}
		if a.complete == a.count {
			whole = a.join()
		}
	}
	if whole != nil || a.received%receiptEvery == 0 || fragment.Flags&flagRepeated != 0 {
		receipt = a.receipt()
	}
	return receipt, whole
}

func (a *Assembly) has(index uint64) bool {
	_, ok := a.bodies[index]
	return ok || index < a.complete
}

// join returns the whole message, and frees the fragments.
func (a *Assembly) join() []byte {
	inOrder := make([][]byte, a.count)
	for index, body := range a.bodies {
		inOrder[index] = body
	}
	a.bodies = nil
	return bytes.Join(inOrder, nil)
}

func (a *Assembly) receipt() *Message {
	m := &Message{Kind: Receipt, Nonce: a.number, Index: a.complete}
	for i := range uint64(Window) {
		if a.has(a.complete + i) {
			m.Arrived |= 1 << i
		}
	}
	return m
}
