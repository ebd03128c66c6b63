package rollout

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"rhid/internal/sys/textfile"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("want an error with %q, got %v", text, err)
	}
}

func write(t *testing.T, path, content string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(content), 0o600))
}

// readText reads a file in any encoding.
func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := textfile.Read(path)
	must(t, err)
	return string(text)
}

// edit replaces a text in a file, and saves that as UTF-8.
func edit(t *testing.T, path, old, now string) {
	t.Helper()
	text := readText(t, path)
	if !strings.Contains(text, old) {
		t.Fatalf("%s lacks %q:\n%s", path, old, text)
	}
	write(t, path, strings.Replace(text, old, now, 1))
}

func utf16(t *testing.T, text string) string {
	t.Helper()
	encoded, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	must(t, err)
	return encoded
}

func asFiles(text string) []file { return []file{{Content: []byte(text)}} }

// marked returns a text as 0.5.0 fetched it.
func marked(text, at string) string {
	return text + "\n# Fetched at " + at + ", when the nodes had " + hashOf(asFiles(text)) + ". rhid rollout reads this line.\n"
}
