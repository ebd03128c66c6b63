// Package record defines the units of replication, and the store that keeps the newest of each.
package record

import (
	"bytes"
	"cmp"
	"strings"
	"time"

	"rhid/cluster/internal/wire"
)

// Kind says what a record holds.
type Kind uint8

// The kinds of records. Numbers are part of the wire format.
const (
	State      Kind = 1 // a node's whole state; keyed by node
	PeerReport Kind = 2 // a node's live peers; keyed by node
	Intent     Kind = 3 // an operator override; keyed by kind and subject
	Delta      Kind = 4 // a change to a node's state; keyed by node
)

// Known reports whether this version knows the kind. Later versions may add kinds.
func (k Kind) Known() bool { return k >= State && k <= Delta }

// NeededToSettle reports whether such records must be synchronised before a node is settled. Peer reports
// are exempt, because they change with every membership change.
func (k Kind) NeededToSettle() bool {
	return k == State || k == Delta || k == Intent
}

// OfNode reports whether such records originate only from the node named in their key.
func (k Kind) OfNode() bool {
	return k == State || k == Delta || k == PeerReport
}

// Of returns the key of a record of this kind.
func (k Kind) Of(name string) Key { return Key{k, name} }

// Key identifies a record. A newer version with the same key replaces it.
type Key struct {
	Kind Kind
	Name string
}

// Compare orders keys by kind and name.
func (k Key) Compare(o Key) int {
	return cmp.Or(cmp.Compare(k.Kind, o.Kind), strings.Compare(k.Name, o.Name))
}

// An incarnation identifies one run of a node.
const (
	StartCountShift = 32      // an incarnation is the start count followed by 32 random bits
	MaxStartCount   = 1 << 31 // keeps a forged incarnation from exhausting the range
)

// Version orders the records of one key. In a node's records, Hi is its incarnation and Lo the sequence
// number; in an intent, Hi is the Lamport time. Origin is the node that created the record.
type Version struct {
	Hi, Lo uint64
	Origin string
}

// Compare is positive if v is the later version.
func (v Version) Compare(o Version) int {
	return cmp.Or(cmp.Compare(v.Hi, o.Hi), cmp.Compare(v.Lo, o.Lo), strings.Compare(v.Origin, o.Origin))
}

// Stamp is a record without its body.
type Stamp struct {
	Key Key
	Ver Version
}

// Fields encodes or decodes the stamp.
func (s *Stamp) Fields(w *wire.Codec) {
	wire.Byte(w, &s.Key.Kind)
	wire.String(w, &s.Key.Name, wire.MaxName)
	w.Uvarint(&s.Ver.Hi)
	w.Uvarint(&s.Ver.Lo)
	wire.String(w, &s.Ver.Origin, wire.MaxName)
}

// Encode appends the stamp to b, in the form that is signed and hashed.
func (s Stamp) Encode(b []byte) []byte {
	w := wire.Codec{Buf: b}
	s.Fields(&w)
	return w.Buf
}

// Record is the unit of replication. Its body is kept byte for byte, so that fields from a newer version
// survive an older relay.
type Record struct {
	Stamp
	Body []byte
	TTL  TTL

	Signer string // public key that verified it; "" if unverified
}

// Newer reports whether r replaces o. If different bodies share a version, which takes a copied state
// directory or a forgery, the body breaks the tie so that all nodes converge.
func (r Record) Newer(o Record) bool {
	return cmp.Or(r.Ver.Compare(o.Ver), bytes.Compare(r.Body, o.Body)) > 0
}

// Fields encodes or decodes the record.
func (r *Record) Fields(w *wire.Codec) {
	r.Stamp.Fields(w)
	var flags uint8
	if r.TTL.Bounded {
		flags |= ttlBounded
	}
	if r.TTL.Estimated {
		flags |= ttlEstimated
	}
	left := uint64(r.TTL.Left.Milliseconds())
	wire.Byte(w, &flags)
	w.Uvarint(&left)
	if left > uint64(MaxTTL.Milliseconds()) {
		w.Fail()
		return
	}
	r.TTL = TTL{Bounded: flags&ttlBounded != 0, Left: time.Duration(left) * time.Millisecond, Estimated: flags&ttlEstimated != 0}
	wire.String(w, &r.Body, wire.MaxPacked)
}
