package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Only the file that has the secret must be private, so that operators can still read the others.
func TestOnlyTheFileWithTheSecretIsExposed(t *testing.T) {
	const hook = "notify: [{name: n, webhook: {url: \"https://chat.example.com/send?access_token=TOKEN\"}}]\n"
	for name, c := range map[string]struct{ main, included, want string }{
		"in the main file":   {hook, "log: {level: info}\n", "rhid.yaml"},
		"in an include":      {"", hook, "more.yaml"},
		"in a file":          {strings.Replace(hook, "TOKEN", "${file:/etc/rhid/token}", 1), "log: {level: info}\n", ""},
		"no secret is there": {strings.Replace(hook, "?access_token=TOKEN", "", 1), "log: {level: info}\n", ""},
	} {
		for mode, isExposed := range map[os.FileMode]bool{0o644: true, 0o640: false} {
			dir := t.TempDir()
			for file, text := range map[string]string{"rhid.yaml": right + "\ninclude: [more.yaml]\n" + c.main, "more.yaml": c.included} {
				if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				if err := os.Chmod(filepath.Join(dir, file), mode); err != nil {
					t.Fatal(err)
				}
			}
			cfg, sources, err := LoadSources(filepath.Join(dir, "rhid.yaml"), "")
			if err != nil {
				t.Fatal(err)
			}
			got := ""
			for _, e := range ExposedSources(cfg, sources) {
				got += filepath.Base(e.File)
			}
			if (isExposed && got != c.want) || (!isExposed && got != "") {
				t.Errorf("%s, mode %#o: %q is exposed", name, mode, got)
			}
		}
	}
}

func TestWrongSecretIsRefusedWithoutQuotingIt(t *testing.T) {
	for check, want := range map[string]string{
		`type: http, path: "health?token=hunter2"`:                "must begin with /",
		`type: iso8583, fields: {"2": "hunter2-hunter2-hunter2"}`: "cannot be written",
		`type: http, host: "${file:/etc/rhid/host}"`:              "host",
		`type: tcp, expect: "${file:/etc/rhid/answer}"`:           "cannot refer to a file",
		`type: tcp, send: "${file:token}"`:                        "needs an absolute path",
	} {
		_, err := Parse("rhid.yaml", []byte(strings.Replace(right, "type: http,", check+",", 1)), nil)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", check, err, want)
		}
	}
}
