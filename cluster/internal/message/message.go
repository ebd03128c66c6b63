// Package message defines what nodes send each other, and its encoding.
package message

import (
	"bytes"
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"rhid/cluster/internal/keyring"
	"rhid/cluster/internal/record"
	"rhid/cluster/internal/wire"
)

const (
	wireMagic  = 0xA7
	maxKeySize = 32
)

// Kind says what a message is for.
type Kind uint8

// The kinds of messages. Numbers are part of the wire format.
const (
	Records   Kind = 1  // records
	Digest    Kind = 2  // all stamps of the sender, its clock, and the nonce of the hello it answers
	Hello     Kind = 3  // nonce, the sum of all stamps; asks for a digest
	Want      Kind = 4  // asks for the records of the stamps; for deltas, for all after the stamp
	Notice    Kind = 5  // stamps of new records; the receiver fetches those that it lacks
	KeyChange Kind = 6  // nonce, op, key, the receiver's incarnation; acknowledged by Answer
	Same      Kind = 8  // nonce, clock; replaces the digest when the hello's sum matches
	Ask       Kind = 9  // nonce, subject, argument
	Answer    Kind = 10 // nonce, error text (if any), body
	Removed   Kind = 11 // the sender's configuration no longer lists the receiver
	Fragment  Kind = 12 // number of the transfer, index, count, flags, body; a part of a message that exceeds a packet
	Receipt   Kind = 13 // number of the transfer, index of the first missing fragment, which later ones have arrived
)

// IsKnown reports whether this release defines the kind.
func (k Kind) IsKnown() bool {
	switch k {
	case Records, Digest, Hello, Want, Notice, KeyChange, Same, Ask, Answer, Removed, Fragment, Receipt:
		return true
	default:
		return false
	}
}

// NeedsTCP reports whether anti-entropy would not repair the loss of such a message.
func (k Kind) NeedsTCP() bool {
	return k == KeyChange || k == Ask || k == Answer
}

// IsFragmentOrReceipt reports whether an encoded message is of one of these two kinds.
func IsFragmentOrReceipt(b []byte) bool {
	return len(b) > 2 && (Kind(b[2]) == Fragment || Kind(b[2]) == Receipt)
}

// flagRepeated marks a fragment that is sent again. The receiver answers each with a receipt.
const flagRepeated = 1

// Message has the fields of all kinds.
type Message struct {
	Kind              Kind
	From              string
	Nonce             uint64
	Sum               uint64
	Clock             time.Time
	Stamps            []record.Stamp
	Records           []record.Record
	Op                keyring.Op
	Key               []byte
	Incarnation       uint64 // of the receiver of a signed key change
	Text              string
	Subject, Argument string
	Body              []byte
	Index, Count      uint64 // of fragments
	Flags             uint8  // of a fragment
	Arrived           uint64 // Bit i of a receipt says that the fragment Index+i has arrived.

	Signature     []byte        // by the sender, over the receiver and all preceding bytes
	Signed        int           // the number of bytes that Signature covers
	Authenticated bool          // the signature is valid, or no key is known for the sender
	Waited        time.Duration // in the inbox
}

// NeedsSignature reports whether the sender must sign. Records are signed by their origin,
// but a TTL comes from the sender. Fragments are parts of a message that is verified whole.
func (m *Message) NeedsSignature() bool {
	switch m.Kind {
	case Records:
		return slices.ContainsFunc(m.Records, func(r record.Record) bool { return r.TTL.Bounded })
	case Digest:
		return m.Nonce != 0
	case Hello, Want, Notice, Fragment, Receipt:
		return false
	default:
		return true
	}
}

// Receiver identifies the recipient in a signature. A key change is also bound to its
// incarnation, which prevents a replay after a restart.
func (m *Message) Receiver(name string, incarnation uint64) []byte {
	if m.Kind != KeyChange {
		incarnation = 0
	}
	return binary.AppendUvarint([]byte(name), incarnation)
}

var errMessage = errors.New("not a message of this cluster's protocol")

// ErrVersion is a message of a protocol version that this node does not speak.
var ErrVersion = errors.New("protocol version")

// Encode writes a message: magic byte, version, kind and fields.
func (m *Message) Encode(version uint8) []byte {
	w := wire.Codec{Buf: []byte{wireMagic, version, byte(m.Kind)}}
	m.fields(&w)
	return w.Buf
}

// Decode parses a message of protocol version low to high. It does not retain b.
func Decode(b []byte, low, high uint8) (*Message, error) {
	if len(b) < 3 || len(b) > wire.MaxMessage || b[0] != wireMagic {
		return nil, errMessage
	}
	if v := b[1]; v < low || v > high {
		return nil, fmt.Errorf("%w %d, this node understands %d to %d", ErrVersion, v, low, high)
	}
	w := &wire.Codec{Buf: b[3:], Decoding: true}
	m := &Message{Kind: Kind(b[2])}
	m.fields(w)
	if w.Err != nil {
		return nil, fmt.Errorf("message of kind %d from %q: %w", m.Kind, m.From, w.Err)
	}
	if at := len(b) - ed25519.SignatureSize; len(w.Buf) > ed25519.SignatureSize && b[at-1] == ed25519.SignatureSize {
		m.Signed = at - 1
		m.Signature = bytes.Clone(b[at:])
	}
	return m, nil
}

// fields encodes or decodes the sender and payload. Trailing bytes are ignored, so that later versions can add fields.
func (m *Message) fields(w *wire.Codec) {
	wire.String(w, &m.From, wire.MaxName)
	switch m.Kind {
	case Records:
		wire.List(w, &m.Records, (*record.Record).Fields)
	case Digest:
		w.Uvarint(&m.Nonce)
		w.Time(&m.Clock)
		wire.List(w, &m.Stamps, (*record.Stamp).Fields)
	case Hello:
		w.Uvarint(&m.Nonce)
		w.Uvarint(&m.Sum)
	case Same:
		w.Uvarint(&m.Nonce)
		w.Time(&m.Clock)
	case Want, Notice:
		wire.List(w, &m.Stamps, (*record.Stamp).Fields)
	case KeyChange:
		w.Uvarint(&m.Nonce)
		wire.Byte(w, &m.Op)
		wire.String(w, &m.Key, maxKeySize)
		if m.Incarnation != 0 || (w.Decoding && len(w.Buf) > 1+ed25519.SignatureSize) { // More than the signature follows.
			w.Uvarint(&m.Incarnation)
		}
	case Ask:
		w.Uvarint(&m.Nonce)
		wire.String(w, &m.Subject, wire.MaxName)
		wire.String(w, &m.Argument, wire.MaxArgument)
	case Answer:
		w.Uvarint(&m.Nonce)
		wire.String(w, &m.Text, wire.MaxErrorText)
		wire.String(w, &m.Body, wire.MaxPacked)
	case Fragment:
		w.Uvarint(&m.Nonce)
		w.Uvarint(&m.Index)
		w.Uvarint(&m.Count)
		wire.Byte(w, &m.Flags)
		wire.String(w, &m.Body, fragmentSize)
	case Receipt:
		w.Uvarint(&m.Nonce)
		w.Uvarint(&m.Index)
		w.Uvarint(&m.Arrived)
	}
}
