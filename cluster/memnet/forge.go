package memnet

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"fmt"
)

// Packet types of memberlist.
const (
	deadNotice  = 5
	userMessage = 8
)

// Thief forges packets for tests, as an attacker with only the gossip key could.
type Thief struct {
	Label string
	gcm   cipher.AEAD
}

// NewThief returns a Thief for a cluster name and gossip key.
func NewThief(label string, key []byte) (*Thief, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, fmt.Errorf("the gossip key: %w", err)
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return nil, fmt.Errorf("the gossip key: %w", err)
	}
	return &Thief{label, gcm}, nil
}

// Death returns a packet that declares a node dead.
func (t *Thief) Death(node, from string, incarnation uint32) []byte {
	// A MessagePack map of three entries; the strings must fit a fixstr.
	b := []byte{deadNotice, 0x83}
	word := func(s string) { b = append(append(b, 0xa0|byte(len(s))), s...) }
	word("Incarnation")
	b = binary.BigEndian.AppendUint32(append(b, 0xce), incarnation)
	for _, s := range []string{"Node", node, "From", from} {
		word(s)
	}
	return t.seal(b)
}

// Drain returns a packet with an unsigned drain intent attributed to a node.
func (t *Thief) Drain(from, subject string, clock uint64) []byte {
	b := []byte{userMessage, 0xa7, 1, 1} // magic, version, records: see package cluster
	text := func(s string) { b = append(binary.AppendUvarint(b, uint64(len(s))), s...) }
	text(from)
	b = append(b, 1, 3) // one record, of kind intent
	text("drain/" + subject)
	b = append(binary.AppendUvarint(b, clock), 0)
	text(from)
	b = append(b, 0, 0) // no TTL
	text("\x00" + fmt.Sprintf(`{"kind":"drain","subject":%q,"who":"anna"}`, subject))
	return t.seal(b)
}

func (t *Thief) seal(text []byte) []byte {
	const labelled, encrypted = 244, 1
	b := append(append([]byte{labelled, byte(len(t.Label))}, t.Label...), encrypted)
	nonce := make([]byte, t.gcm.NonceSize())
	rand.Read(nonce)
	return t.gcm.Seal(append(b, nonce...), nonce, text, []byte(t.Label))
}
