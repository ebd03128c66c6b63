package probe

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestSecretOf(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"one": "s3cret\r\nrest\n", "bare": "s3cret", "empty": "\nsecond\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	tests := []struct{ inline, file, want, fails string }{
		{"", "", "", ""},
		{"inline", "", "inline", ""},
		{"", "one", "s3cret", ""},
		{"", "bare", "s3cret", ""},
		{"", "empty", "", "is empty"},
		{"", "missing", "", "no such file"},
	}
	for _, tt := range tests {
		if tt.file != "" {
			tt.file = filepath.Join(dir, tt.file)
		}
		got, err := ReadSecret(tt.inline, tt.file)
		if got != tt.want || (err != nil) != (tt.fails != "") || (err != nil && !strings.Contains(err.Error(), tt.fails)) {
			t.Errorf("%q %q: %q, %v; want %q, %s", tt.inline, tt.file, got, err, tt.want, tt.fails)
		}
	}
}

// Keys with secret names are tagged, so that they are never printed, and have a _file variant. Request
// data may hold a secret, and is tagged too.
func TestSecretsAreMarked(t *testing.T) {
	sent := []string{"send", "send_hex", "headers", "body"}
	for _, typ := range Types() {
		rt := reflect.TypeOf(typ.New()).Elem()
		for f := range rt.Fields() {
			key := f.Tag.Get("yaml")
			secret := key == "password" || key == "secret" || strings.HasSuffix(key, "_password")
			if (secret || slices.Contains(sent, key)) && f.Tag.Get("secret") == "" {
				t.Errorf("%s: key %s must have the tag secret, or another name", typ.Name, key)
			}
			if _, ok := rt.FieldByName(f.Name + "File"); secret && !ok {
				t.Errorf("%s: key %s has no %s_file beside it", typ.Name, key, key)
			}
		}
	}
}
