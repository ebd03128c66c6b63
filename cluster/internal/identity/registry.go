package identity

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/record"
	"rhid/cluster/internal/wire"
)

// ErrNotSigned is the error for a message or record that may be forged.
var ErrNotSigned = errors.New("not signed with the node's trusted key")

// ErrReplacedKey is the error for metadata with a node's previous key. It raises no problem, because peers keep relaying
// the old key until they trust the new one.
var ErrReplacedKey = errors.New("the node's key has been replaced")

// Registry knows which key each node must sign with. The caller serialises access.
type Registry struct {
	Keys

	self   string
	peers  map[string]*peerKeys
	events *events.Queue
}

type peerKeys struct {
	configured string // "" means trust on first use
	checked    string // last verified metadata
	untrusted  string // the rejected key that the peer presents
	refused    bool   // its metadata had another key or none, since it was last accepted
	replaced   string // the key that was trusted before the present one
}

// NewRegistry returns a registry without peers.
func NewRegistry(self string, keys Keys, queue *events.Queue) *Registry {
	if keys.Pinned == nil {
		keys.Pinned = map[string][]byte{}
	}
	return &Registry{Keys: keys, self: self, peers: map[string]*peerKeys{}, events: queue}
}

// SetPeer adds a peer, or changes its configured key.
func (r *Registry) SetPeer(name, configured string) {
	if r.peers[name] == nil {
		r.peers[name] = new(peerKeys)
	}
	r.peers[name].configured = configured
}

// RemovePeer forgets a peer, but keeps its pinned key.
func (r *Registry) RemovePeer(name string) { delete(r.peers, name) }

// IsPeer reports whether name is a configured node other than this one.
func (r *Registry) IsPeer(name string) bool { return r.peers[name] != nil }

// KeyOf returns a node's public key, or "" if none is known; its messages are then not verified.
func (r *Registry) KeyOf(name string) string {
	switch p := r.peers[name]; {
	case r.Private == nil:
		return ""
	case name == r.self:
		return r.Public()
	case p == nil:
		return ""
	default:
		return cmp.Or(p.configured, string(r.Pinned[name]))
	}
}

// PresentsUntrustedKey reports a peer whose last metadata was refused for its key.
func (r *Registry) PresentsUntrustedKey(name string) bool {
	return r.IsPeer(name) && r.peers[name].untrusted != ""
}

// VerifyMetadata checks the signature and the key of a peer's metadata b, and pins the key on first use. The argument
// current is the key of the peer's last accepted metadata. The result otherKey is true if b is validly signed, but with
// a key that is not trusted.
func (r *Registry) VerifyMetadata(name string, b []byte, current string, alive bool) (otherKey bool, err error) {
	p := r.peers[name]
	if r.Private == nil || p == nil || p.checked == string(b) {
		return false, nil
	}
	m, _ := ParseMeta(b)
	switch known := r.KeyOf(name); {
	case m.Key == "" && known == "":
		return false, nil
	case m.Key == "":
		p.untrusted = ""
		p.refused = true
		return false, fmt.Errorf("%s presents no key, but %s is trusted (rhid keys trust %s)", name, KeyID([]byte(known)), name)
	case !r.Verify(m.Key, DomainMeta, []byte(m.signature), []byte(name), b[:m.signed]):
		return false, fmt.Errorf("invalid signature on the metadata of %s", name)
	case known == "":
		r.pin(name, m.Key)
	case known != m.Key && alive && m.Key == p.replaced:
		return true, ErrReplacedKey
	case known != m.Key:
		p.untrusted = m.Key
		p.refused = true
		return true, fmt.Errorf("%s presents key %s, but %s is trusted; if the host was reinstalled: rhid keys trust %s, on every other host",
			name, KeyID([]byte(m.Key)), KeyID([]byte(known)), name)
	}
	if p.untrusted != "" && m.Key != current { // a new key has been trusted
		p.replaced = current
	}
	if p.refused { // the new key has been trusted, or the node has its old key again
		r.events.Clear(events.Identity, name)
	}
	p.refused = false
	p.checked = string(b)
	p.untrusted = ""
	return false, nil
}

func (r *Registry) pin(name, key string) {
	r.Pinned[name] = []byte(key)
	r.events.Unsaved = true
	r.events.WakeLoop()
}

// Trust replaces a peer's pinned key, and returns the new key. An empty key means the key that the peer presents.
func (r *Registry) Trust(node, key string) (string, error) {
	p := r.peers[node]
	switch {
	case r.Private == nil:
		return "", errors.New("nodes have no keys of their own here: the gossip has none, or there is no state directory")
	case p == nil:
		return "", fmt.Errorf("%q is not another node of this cluster", node)
	case p.configured != "":
		return "", fmt.Errorf("the key of %s is set in the configuration: change its public_key", node)
	}
	key = cmp.Or(key, p.untrusted)
	r.pin(node, key)
	p.checked = ""
	return key, nil
}

// Seal signs a text, and makes it the body of a record.
func (id *Keys) Seal(r *record.Record, text []byte) (err error) {
	r.Body, err = wire.Pack(id.SignRecord(r.Stamp.Encode(nil), text))
	r.Signer = id.Public()
	return err
}

// KeyID identifies a key without revealing it, by a prefix of its SHA-256.
func KeyID(key []byte) string {
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:4])
}
