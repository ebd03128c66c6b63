package cluster

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"syscall"

	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/keyring"
	"rhid/internal/sys/state"
	"rhid/internal/sys/textfile"
)

const newKeySize = 32 // bytes, for AES-256

// GenerateKey returns a new random key of 32 bytes.
func GenerateKey() []byte {
	k := make([]byte, newKeySize)
	rand.Read(k)
	return k
}

// KeyID identifies a key without revealing it, by a prefix of its SHA-256.
func KeyID(key []byte) string { return identity.KeyID(key) }

// LoadKeys reads a key file: one base64 key of 16, 24 or 32 bytes per line, of which the first encrypts. A
// # starts a comment. The error lists every invalid line.
func LoadKeys(path string) ([][]byte, error) {
	b, err := textfile.ReadSecret(path, os.ReadFile)
	if err != nil {
		return nil, fmt.Errorf("read the keys: %w", err)
	}
	return keyring.Parse(path, string(b))
}

// WriteKeys writes a key file atomically. A new file has mode 0600; an existing one keeps its owner and
// mode, or the write fails. Comments are lost.
func WriteKeys(path string, keys [][]byte) error {
	text := "# gossip keys, the first encrypts\n"
	for _, k := range keys {
		text += base64.StdEncoding.EncodeToString(k) + "\n"
	}
	mode := os.FileMode(0o600)
	var owner *state.Owner
	if fi, err := os.Stat(path); err == nil {
		mode = fi.Mode().Perm()
		if st, ok := fi.Sys().(*syscall.Stat_t); ok {
			owner = &state.Owner{UID: int(st.Uid), GID: int(st.Gid)}
		}
	}
	err := state.ReplaceFile(path, []byte(text), mode, owner)
	if errors.Is(err, syscall.EROFS) {
		return fmt.Errorf("%w; the packaged unit can write only to /var/lib/rhid, so move cluster.key_file there", err)
	}
	return err
}

// GossipKeys returns the current keys, of which the first encrypts; none with Settings.Insecure.
func (c *Cluster) GossipKeys() [][]byte { return c.keyring.Keys() }
