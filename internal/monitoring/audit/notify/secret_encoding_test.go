package notify

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSecretFileSavedOnWindows(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	for _, content := range []string{"\ufeffpw\r\n", "\xff\xfep\x00w\x00\r\x00\n\x00"} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := readSecret(path); got != "pw" {
			t.Errorf("%q: got %q, %v", content, got, err)
		}
	}
}
