package cluster

import (
	"bytes"
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/cluster/internal/keyring"
	"rhid/cluster/internal/wire"
)

type messageKind uint8

// The kinds of messages. Numbers are part of the wire format.
const (
	messageRecords   messageKind = 1  // records
	messageDigest    messageKind = 2  // all stamps of the sender, its clock, and the nonce of the hello it answers
	messageHello     messageKind = 3  // nonce, the sum of all stamps, features; asks for a digest
	messageWant      messageKind = 4  // asks for the records of the stamps; for deltas, for all after the stamp
	messageNotice    messageKind = 5  // stamps of new records; the receiver fetches those that it lacks
	messageKeyChange messageKind = 6  // nonce, op, key; acknowledged by messageAnswer
	messageSame      messageKind = 8  // nonce, clock; replaces the digest when the hello's sum matches
	messageAsk       messageKind = 9  // nonce, subject, argument
	messageAnswer    messageKind = 10 // nonce, error text (if any), body
	messageRemoved   messageKind = 11 // the sender's configuration no longer lists the receiver
)

// needsTCP reports whether anti-entropy would not repair the loss of such a message.
func (k messageKind) needsTCP() bool {
	return k == messageKeyChange || k == messageAsk || k == messageAnswer
}

// featureDeltas is CapabilityStateDeltas as a bit of a hello, which can arrive before its sender's state.
const featureDeltas = 1

type message struct {
	kind              messageKind
	from              string
	nonce             uint64
	sum               uint64
	features          uint8 // of a hello's sender
	clock             time.Time
	stamps            []stamp
	records           []record
	op                keyring.Op
	key               []byte
	text              string
	subject, argument string
	body              []byte

	signature     []byte // by the sender, over the receiver and all preceding bytes
	signed        int
	authenticated bool          // the signature is valid, or no key is known for the sender
	waited        time.Duration // in the inbox
}

// needsSignature reports whether the sender must sign. Records are signed by their origin,
// but a TTL comes from the sender.
func (m *message) needsSignature() bool {
	switch m.kind {
	case messageRecords:
		return slices.ContainsFunc(m.records, func(r record) bool { return r.ttl.bounded })
	case messageDigest:
		return m.nonce != 0
	case messageHello, messageWant, messageNotice:
		return false
	default:
		return true
	}
}

// receiver identifies the recipient in a signature. A key change is also bound to its
// incarnation, which prevents a replay after a restart.
func (m *message) receiver(name string, incarnation uint64) []byte {
	if m.kind != messageKeyChange {
		incarnation = 0
	}
	return binary.AppendUvarint([]byte(name), incarnation)
}

var errMessage = errors.New("not a message of this cluster's protocol")

type versionError struct{ got, low, high uint8 }

func (e *versionError) Error() string {
	return fmt.Sprintf("protocol version %d, this node understands %d to %d", e.got, e.low, e.high)
}

// encode writes a message: magic byte, version, kind and fields.
func (m *message) encode(version uint8) []byte {
	w := wire.Codec{Buf: []byte{wireMagic, version, byte(m.kind)}}
	m.fields(&w)
	return w.Buf
}

// decode parses a message of protocol version low to high. It does not retain b.
func decode(b []byte, low, high uint8) (*message, error) {
	if len(b) < 3 || len(b) > maxMessage || b[0] != wireMagic {
		return nil, errMessage
	}
	if v := b[1]; v < low || v > high {
		return nil, &versionError{v, low, high}
	}
	w := &wire.Codec{Buf: b[3:], Decoding: true}
	m := &message{kind: messageKind(b[2])}
	m.fields(w)
	if w.Err != nil {
		return nil, fmt.Errorf("message of kind %d from %q: %w", m.kind, m.from, w.Err)
	}
	if at := len(b) - ed25519.SignatureSize; len(w.Buf) > ed25519.SignatureSize && b[at-1] == ed25519.SignatureSize {
		m.signed, m.signature = at-1, bytes.Clone(b[at:])
	}
	return m, nil
}

// fields encodes or decodes the sender and payload. Trailing bytes are ignored, so that later versions can add fields.
func (m *message) fields(w *wire.Codec) {
	wire.String(w, &m.from, maxName)
	switch m.kind {
	case messageRecords:
		wire.List(w, &m.records, (*record).fields)
	case messageDigest:
		w.Uvarint(&m.nonce)
		w.Time(&m.clock)
		wire.List(w, &m.stamps, (*stamp).fields)
	case messageHello:
		w.Uvarint(&m.nonce)
		w.Uvarint(&m.sum)
		if m.features != 0 || w.Decoding && len(w.Buf) > 0 { // older versions omit it
			wire.Byte(w, &m.features)
		}
	case messageSame:
		w.Uvarint(&m.nonce)
		w.Time(&m.clock)
	case messageWant, messageNotice:
		wire.List(w, &m.stamps, (*stamp).fields)
	case messageKeyChange:
		w.Uvarint(&m.nonce)
		wire.Byte(w, &m.op)
		wire.String(w, &m.key, maxKeySize)
	case messageAsk:
		w.Uvarint(&m.nonce)
		wire.String(w, &m.subject, maxName)
		wire.String(w, &m.argument, MaxArgument)
	case messageAnswer:
		w.Uvarint(&m.nonce)
		wire.String(w, &m.text, maxErrorText)
		wire.String(w, &m.body, wire.MaxPacked)
	}
}

// broadcast is a record in memberlist's gossip queue; a later one with the same key replaces it. It may
// wait hours for a peer, so it is encoded at send time to keep its TTL current.
type broadcast struct {
	memberlist.Broadcast // nil: on a named broadcast, memberlist calls only the methods below

	from      string
	version   uint8
	entry     entry // a copy, because memberlist reads it without Cluster.mu
	stampOnly bool  // the record is too large for a packet
}

func (b *broadcast) Name() string {
	return string('0'+rune(b.entry.key.kind)) + b.entry.key.name
}

// Message encodes the broadcast. The result never grows between calls.
func (b *broadcast) Message() []byte {
	m := &message{kind: messageRecords, from: b.from}
	if b.stampOnly {
		m.kind, m.stamps = messageNotice, []stamp{b.entry.stamp}
	} else {
		m.records = []record{b.entry.withTTL(b.entry.expires, time.Now())}
	}
	return m.encode(b.version)
}

func (b *broadcast) Finished() {}
