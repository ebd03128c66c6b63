//go:build integration

package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/api/control"
)

const preflightConfig = `
nodes: [{name: a, address: 127.0.0.1}]
checks:
  signal: {type: exec, timeout: 20s, interval: 30s, warning_is: fail, shell: true, command: ["kill -0 PID"]}
  secret: {type: exec, timeout: 20s, interval: 30s, warning_is: fail, command: [cat, DIR/rhid.yaml]}
  who: {type: exec, timeout: 20s, interval: 30s, shell: true, command: ["echo $(id -un) $(grep -E 'CapEff|NoNewPrivs' /proc/self/status)"]}
  file: {type: file, timeout: 20s, interval: 30s, path: DIR/private/flag}
  ping: {type: icmp, timeout: 20s, interval: 30s, address: 127.0.0.1}
services: [{name: s, vips: [10.255.0.10/32], via: [kernel], check: ping}]
`

// preflightFiles writes a configuration and a flag file for root alone, and two user databases.
func preflightFiles(t *testing.T, dir string) {
	t.Helper()
	if err := os.Mkdir(filepath.Join(dir, "private"), 0o700); err != nil {
		t.Fatal(err)
	}
	const root = "root:x:0:0::/root:/bin/sh\n"
	for name, text := range map[string]string{
		"rhid.yaml":    strings.NewReplacer("DIR", dir, "PID", fmt.Sprint(os.Getpid())).Replace(preflightConfig),
		"private/flag": "0\n",
		"private/bare": root, "private/installed": root + "rhid:x:60001:60001::/:/bin/false\nrhid-check:x:60002:60002::/:/bin/false\n",
	} {
		mode := map[bool]os.FileMode{true: 0o600, false: 0o644}[name == "rhid.yaml"]
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
}

// The users exist only in a mount namespace.
func TestPreflightHasTheDaemonsIdentity(t *testing.T) {
	bin := buildForAll(t)
	dir := filepath.Dir(bin)
	preflightFiles(t, dir)
	const asUnits, asRoot = "with the identity of the systemd units", "ran as root, because this host has no user rhid"
	for _, tt := range []struct {
		users, check string
		status       int
		detail, note string
	}{
		{"installed", "signal", exitNo, "not permitted", asUnits},
		{"installed", "secret", exitNo, "Permission denied", "user rhid cannot load the configuration"},
		{"installed", "file", exitNo, "may not read", "ProtectHome"},
		{"installed", "who", 0, "rhid-check CapEff: 0000000000000000 NoNewPrivs: 1", asUnits},
		{"installed", "ping", 0, "", asUnits},
		{"installed", "absent", exitNo, "", `rhid: check "absent" on node a: not found`},
		{"bare", "signal", 0, "", asRoot},
		{"bare", "file", 0, "", asRoot},
	} {
		cmd := exec.Command("unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/passwd && exec "$@"`,
			filepath.Join(dir, "private", tt.users), bin, "checks", "test", tt.check, "-c", "rhid.yaml", "--node", "a", "-o", "json")
		var out, notes bytes.Buffer
		cmd.Dir = dir
		cmd.Stdout = &out
		cmd.Stderr = &notes
		err := cmd.Run()
		if cmd.ProcessState.ExitCode() != tt.status || !strings.Contains(strings.Join(strings.Fields(notes.String()), " "), tt.note) {
			t.Errorf("%s, %s: %v, want status %d and %q:\n%s%s", tt.users, tt.check, err, tt.status, tt.note, &out, &notes)
		}
		if tt.check == "absent" {
			continue
		}
		var ran []control.CheckTest
		if err := json.Unmarshal(out.Bytes(), &ran); err != nil || len(ran) != 1 || !strings.Contains(ran[0].Result.Detail, tt.detail) {
			t.Errorf("%s, %s: %v, want one result with %q:\n%s", tt.users, tt.check, err, tt.detail, &out)
		}
	}
}
