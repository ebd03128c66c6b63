package identity

import (
	"crypto/ed25519"

	"rhid/cluster/internal/wire"
)

// Meta is a node's memberlist metadata: at most 113 bytes, where memberlist panics above 512.
// Trailing bytes are ignored.
type Meta struct {
	Low, High   uint8 // protocol versions
	Incarnation uint64
	Key         string // the node's public key
	signature   string // covers the preceding bytes, whose count is in signed
	signed      int
}

const metaMagic = 'R'

func (m *Meta) fields(w *wire.Codec) {
	wire.Byte(w, &m.Low)
	wire.Byte(w, &m.High)
	w.Uvarint(&m.Incarnation)
	wire.String(w, &m.Key, ed25519.PublicKeySize)
}

// ParseMeta decodes a node's metadata, and reports whether it is well-formed. It does not verify the signature.
func ParseMeta(b []byte) (Meta, bool) {
	var m Meta
	var magic uint8
	w := &wire.Codec{Buf: b, Decoding: true}
	wire.Byte(w, &magic)
	m.fields(w)
	m.signed = len(b) - len(w.Buf)
	wire.String(w, &m.signature, ed25519.SignatureSize)
	if w.Err != nil || magic != metaMagic || m.Low > m.High {
		return Meta{}, false
	}
	return m, true
}

// SignMeta encodes the metadata of this node.
func (id *Keys) SignMeta(self string, m Meta) []byte {
	m.Key = id.Public()
	w := wire.Codec{Buf: []byte{metaMagic}}
	m.fields(&w)
	return wire.AppendString(w.Buf, id.Sign(DomainMeta, []byte(self), w.Buf))
}
