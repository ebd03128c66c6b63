package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"rhid/internal/sys/textfile"
)

func TestLoadKeysRefusesAVaultFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "gossip.keys")
	// The second line is valid base64 of 24 bytes.
	if err := os.WriteFile(path, []byte("$ANSIBLE_VAULT;1.1;AES256\n62313365396662343061393464336163\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := LoadKeys(path); !errors.Is(err, textfile.ErrVault) {
		t.Errorf("got %v, want the error for a vault file", err)
	}
}
