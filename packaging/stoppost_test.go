package packaging

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/test/testfile"
)

// TestStopPost runs the unit's ExecStopPost script with each SERVICE_RESULT.
// A script that records its argument replaces rhid.
func TestStopPost(t *testing.T) {
	tests := []struct {
		result  string // SERVICE_RESULT
		decided bool   // the marker is there
		cleanup bool   // wanted
	}{
		{"success", true, false},
		{"success", false, false},
		{"signal", true, false},
		{"core-dump", true, false},
		{"oom-kill", true, false},
		{"signal", false, true},
		{"core-dump", false, true},
		{"oom-kill", false, true},
		{"watchdog", true, true},
		{"timeout", true, true},
		{"exit-code", true, true},
		{"exit-code", false, true},
		{"protocol", false, true},
		{"start-limit-hit", true, true},
		{"", true, true}, // not started by systemd: be safe
	}
	for _, tt := range tests {
		name := tt.result + "/fresh"
		if tt.decided {
			name = tt.result + "/decided"
		}
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			trace := filepath.Join(dir, "trace")
			rhid := filepath.Join(dir, "rhid")
			testfile.Write(t, rhid, "#!/bin/sh\necho \"$@\" >"+trace+"\n", 0o755)
			if tt.decided {
				testfile.Write(t, filepath.Join(dir, "decided"), "", 0o644)
			}
			cmd := exec.Command("systemd/stop-post")
			cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "RHID=" + rhid, "RUNTIME_DIRECTORY=" + dir}
			if tt.result != "" {
				cmd.Env = append(cmd.Env, "SERVICE_RESULT="+tt.result)
			}
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("stop-post: %v\n%s", err, out)
			}
			got, err := os.ReadFile(trace)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Fatal(err)
			}
			want := ""
			if tt.cleanup {
				want = "cleanup --keep-connections"
			}
			if g := strings.TrimSpace(string(got)); g != want {
				t.Errorf("rhid was run with %q, want %q", g, want)
			}
			if _, err := os.Stat(filepath.Join(dir, "decided")); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the marker is still there for the next life (%v)", err)
			}
		})
	}
}

// A shadow has installed nothing, so what has rhid's marks is not its own to remove.
func TestStopPostAfterShadow(t *testing.T) {
	dir := t.TempDir()
	marker := filepath.Join(dir, "shadow")
	testfile.Write(t, marker, "", 0o600)
	cmd := exec.Command("systemd/stop-post")
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "RHID=/bin/false", "RUNTIME_DIRECTORY=" + dir, "SERVICE_RESULT=watchdog"}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("stop-post ran the cleanup: %v\n%s", err, out)
	}
	if _, err := os.Stat(marker); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the marker would keep a later live run from being cleaned up (%v)", err)
	}
}
