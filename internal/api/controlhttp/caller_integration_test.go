//go:build integration

package controlhttp

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"rhid/internal/api/control"
)

// The shell sets its own login UID as pam_loginuid does, which leaves it as sudo would.
func TestIntentNamesLoginUser(t *testing.T) {
	if socket := os.Getenv("RHID_TEST_SOCKET"); socket != "" { // the child process
		if err := NewClient(socket).Intend(t.Context(), control.Intent{Kind: "drain", Subject: "node:lb-1"}); err != nil {
			t.Fatal(err)
		}
		return
	}
	const script = `printf %s "$1" >/proc/self/loginuid && SUDO_USER=other RHID_TEST_SOCKET="$2" exec "$0" -test.run "$3"`
	for login, want := range map[string]string{
		"65534":    "nobody (uid 65534) as root (uid 0)",
		"54321":    "uid 54321 as root (uid 0)",
		"0":        "root (uid 0)",
		noLoginUID: "root (uid 0)",
	} {
		_, client, source := serve(t)
		if out, err := exec.Command("sh", "-c", script, os.Args[0], login, client.socket, t.Name()).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, strings.TrimSpace(string(out)))
		}
		if got := (<-source.intent).Who; got != want {
			t.Errorf("login UID %s: recorded %q, want %q", login, got, want)
		}
	}
}
