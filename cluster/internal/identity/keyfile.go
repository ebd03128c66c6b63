package identity

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"rhid/internal/sys/state"
)

// KeyFile holds the seed of the private key in base64, in the state directory.
const KeyFile = "node.key"

// LoadOrCreate reads or generates the node's key. It fails if a new key cannot be saved, because peers
// would reject the node after a restart. If the file's permissions are too open, it returns both the key
// and an error.
func LoadOrCreate(d *state.Dir) (ed25519.PrivateKey, error) {
	path := d.Path(KeyFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		seed := make([]byte, ed25519.SeedSize)
		rand.Read(seed)
		if err := d.WriteOnce(KeyFile, []byte(base64.StdEncoding.EncodeToString(seed)+"\n"), 0o600); err != nil {
			return nil, err
		}
		return ed25519.NewKeyFromSeed(seed), nil
	}
	if err != nil {
		return nil, err
	}
	seed, err := base64.StdEncoding.DecodeString(strings.TrimSpace(string(text)))
	if err != nil || len(seed) != ed25519.SeedSize {
		return nil, fmt.Errorf("%s holds none; without the file this node gets a new one, which the others must be told to trust", path)
	}
	if fi, err := os.Stat(path); err == nil && fi.Mode().Perm()&0o077 != 0 {
		err = fmt.Errorf("other users can read %s and impersonate this node: chmod 600 it, or remove it for a new one", path)
		return ed25519.NewKeyFromSeed(seed), err
	}
	return ed25519.NewKeyFromSeed(seed), nil
}
