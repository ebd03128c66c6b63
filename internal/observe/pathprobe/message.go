package pathprobe

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"net/netip"
	"slices"

	"rhid/internal/sys/probemark"
)

// The wire format: version (1 byte), type (1), nonce (8), sender (8), address (16), and the first
// 16 bytes of an HMAC-SHA256 over these. An answer is no larger than a probe, so it cannot amplify.
const (
	wireVersion = probemark.PathProbeVersion
	typeProbe   = probemark.PathProbeType
	typeAnswer  = 2
	// typeRoutedAnswer goes to the prober's uplink.
	typeRoutedAnswer = 3

	senderOffset  = 10
	addressOffset = probemark.PathProbeAddressAt
	bodySize      = addressOffset + 16
	macSize       = messageSize - bodySize
	messageSize   = probemark.PathProbeSize
)

type message struct {
	kind   uint8
	nonce  uint64
	sender nodeID
	// address is the destination of a probe, so that a copy sent elsewhere is not answered.
	// In an answer it is the sender's uplink address, or unspecified. A routed answer has its Troubles here.
	address netip.Addr
}

// nodeID identifies a node in a message. It derives from the node's name, which unlike
// the configured id is the same in every version of the configuration.
type nodeID [8]byte

func idOf(name string) nodeID {
	sum := sha256.Sum256([]byte(name))
	return nodeID(sum[:8])
}

// codec signs with the first gossip key and accepts all of them, so probes survive a key rotation.
type codec struct {
	cluster string
	keys    [][]byte
	macs    []hash.Hash
	newMAC  func() hash.Hash  // See Options.NewMAC.
	sum     [sha256.Size]byte // authenticate writes its result here, which saves an allocation for each message.
}

func (c *codec) setKeys(keys [][]byte) {
	if len(keys) == 0 { // With cluster.insecure, the cluster's name still keeps clusters apart.
		keys = [][]byte{[]byte(c.cluster)}
	}
	if slices.EqualFunc(c.keys, keys, bytes.Equal) {
		return
	}
	c.keys = keys
	c.macs = nil
	for _, key := range keys {
		c.macs = append(c.macs, c.macFor(key))
	}
}

// macFor derives a key of the probes' own from a gossip key, and returns the MAC that uses it.
func (c *codec) macFor(key []byte) hash.Hash {
	if c.newMAC != nil {
		return c.newMAC()
	}
	derived := c.authenticate(hmac.New(sha256.New, key), []byte("rhid path probe\x00"+c.cluster))
	return hmac.New(sha256.New, bytes.Clone(derived))
}

// authenticate returns the MAC of the data. The result is valid until the next call.
func (c *codec) authenticate(mac hash.Hash, data []byte) []byte {
	mac.Reset()
	mac.Write(data)
	return mac.Sum(c.sum[:0])
}

func (c *codec) encode(m message) []byte {
	address := m.address.As16()
	b := append(make([]byte, 0, messageSize), wireVersion, m.kind)
	b = binary.BigEndian.AppendUint64(b, m.nonce)
	b = append(append(b, m.sender[:]...), address[:]...)
	return append(b, c.authenticate(c.macs[0], b)[:macSize]...)
}

func (c *codec) decode(b []byte) (m message, ok bool) {
	if len(b) != messageSize || b[0] != wireVersion {
		return message{}, false
	}
	signed := func(mac hash.Hash) bool { return hmac.Equal(c.authenticate(mac, b[:bodySize])[:macSize], b[bodySize:]) }
	if !slices.ContainsFunc(c.macs, signed) {
		return message{}, false
	}
	return message{
		kind: b[1], nonce: binary.BigEndian.Uint64(b[2:]), sender: nodeID(b[senderOffset:addressOffset]),
		address: netip.AddrFrom16([16]byte(b[addressOffset:bodySize])).Unmap(),
	}, true
}
