// Package keyring parses gossip key files and applies the steps of a key rotation.
package keyring

import (
	"errors"
	"slices"

	"github.com/hashicorp/memberlist"
)

// Install replaces the keyring's keys; the first encrypts. It removes from the end, because memberlist's
// RemoveKey otherwise shifts a slice that readers hold.
func Install(r *memberlist.Keyring, keys [][]byte) (err error) {
	for _, k := range keys {
		err = errors.Join(err, r.AddKey(k))
	}
	if err = errors.Join(err, r.UseKey(keys[0])); err != nil {
		return err
	}
	old := r.GetKeys()
	if len(old) == len(keys) {
		return nil
	}
	for _, k := range slices.Backward(old[1:]) {
		err = errors.Join(err, r.RemoveKey(k))
	}
	for _, k := range keys[1:] {
		err = errors.Join(err, r.AddKey(k))
	}
	return err
}

// MaxKeys is the capacity of a keyring.
const MaxKeys = 16
