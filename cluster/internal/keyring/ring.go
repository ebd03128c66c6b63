package keyring

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"
)

// ErrNotEncrypted is returned for any change of a Ring without keys.
var ErrNotEncrypted = errors.New("the cluster is not encrypted: there is no key to replace")

// Ring has a node's gossip keys. It is safe for concurrent use.
type Ring struct {
	Memberlist *memberlist.Keyring // nil disables encryption

	save func(keys [][]byte) error
	mu   sync.Mutex // serialises changes
}

// NewRing returns a Ring with keys, of which the first encrypts. If save is set, it persists each change.
func NewRing(keys [][]byte, save func([][]byte) error) (*Ring, error) {
	if len(keys) == 0 {
		return &Ring{}, nil
	}
	ring, err := memberlist.NewKeyring(keys, keys[0])
	if err != nil {
		return nil, fmt.Errorf("make the key ring: %w", err)
	}
	return &Ring{Memberlist: ring, save: save}, nil
}

// Keys returns a copy of the list.
func (r *Ring) Keys() [][]byte {
	if r.Memberlist == nil {
		return nil
	}
	return slices.Clone(r.Memberlist.GetKeys())
}

// Change applies one step. It rolls back if saving fails, because the node would otherwise restart with outdated keys.
func (r *Ring) Change(op Op, key []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Memberlist == nil {
		return ErrNotEncrypted
	}
	before := r.Memberlist.GetKeys()
	after, err := op.Apply(before, key)
	if err != nil {
		return err
	}
	if err := Install(r.Memberlist, after); err != nil || r.save == nil {
		return err
	}
	if err := r.save(after); err != nil {
		return errors.Join(fmt.Errorf("save the keys: %w", err), Install(r.Memberlist, before))
	}
	return nil
}
