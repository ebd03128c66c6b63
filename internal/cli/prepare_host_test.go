package cli

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// preparationScript returns the script that rhid prepare-host would run for a host's file.
func preparationScript(t *testing.T, dir, hostFile string) string {
	t.Helper()
	var out bytes.Buffer
	if status := Run(Build{}, []string{"prepare-host", "--print", filepath.Join(dir, hostFile)}, &out, &out); status != 0 {
		t.Fatalf("exit status %d:\n%s", status, &out)
	}
	return out.String()
}

func TestPrepareHostRefusesBadArguments(t *testing.T) {
	dir, _, _ := initFiles(t, ospfPairFlags+"--ospf frr")
	for arguments, want := range map[string]string{
		"":                              "give either",
		"--routes DIR/host-lb-1.conf":   "give either",
		"--print DIR/host-missing.conf": "no such file",
		"--print DIR/rhid.yaml":         "not a host's file",
	} {
		var out bytes.Buffer
		status := Run(Build{}, strings.Fields("prepare-host "+strings.ReplaceAll(arguments, "DIR", dir)), &out, &out)
		if status != exitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%q: want %q, got exit status %d:\n%s", arguments, want, status, &out)
		}
	}
}

// TestScriptOfInitOnlyCallsRhid runs prepare-host.sh with a stand-in for rhid that echoes its arguments.
func TestScriptOfInitOnlyCallsRhid(t *testing.T) {
	dir, _, _ := initFiles(t, ospfPairFlags+"--ospf frr")
	var help bytes.Buffer
	Run(Build{}, []string{"prepare-host", "--help"}, &help, &help)
	for helpText, want := range map[string]string{help.String(): "prepare-host host 1.conf", "unknown command": "install or upgrade"} {
		const standIn = "#!/bin/sh\nif [ \"$2\" = --help ]; then echo \"$HELP\"; else echo \"$1\" \"$2\"; fi\n"
		bin := t.TempDir()
		if err := os.WriteFile(filepath.Join(bin, "rhid"), []byte(standIn), 0o700); err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), "sh", filepath.Join(dir, "prepare-host.sh"), "host 1.conf")
		cmd.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "HELP=" + helpText}
		if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("want %q, got %v:\n%s", want, err, out)
		}
	}
}
