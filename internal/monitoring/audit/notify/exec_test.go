package notify

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rhid/checks/host"
	"rhid/internal/api/control"
	"rhid/internal/config"
)

// shellHook returns a hook that runs script, and a function that compares its output so far.
func shellHook(t *testing.T, script string) (*config.Hook, func(want string)) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "output")
	return &config.Hook{Command: []string{"/bin/sh", "-c", `exec >>"$0"; ` + script, path}}, func(want string) {
		t.Helper()
		if got, err := os.ReadFile(path); string(got) != want {
			t.Errorf("output %q (%v), want %q", got, err, want)
		}
	}
}

func TestCommandGetsEachAlertOnce(t *testing.T) {
	hook, wantOutput := shellHook(t, `[ "$RHID_DETAIL" != bad ] && printf '%.8s,' "$RHID_DETAIL"`)
	n := newNotifier(config.Notify{Exec: hook})
	n.addEvents("a\x00b", "bad", strings.Repeat("x", 200_000), "last")
	for range 3 {
		n.step(t)
	}
	wantOutput(`a\x00b,xxxxxxxx,last,`)
	n.wantAlarm(t, "was rejected")
}

func TestKeepalivedCallsWaitForTheRunnerAndAreNotRepeated(t *testing.T) {
	hook, wantOutput := shellHook(t, `printf '%s ' "$3"; exit 1`)
	hook.Keepalived = true
	n := newNotifier(config.Notify{Exec: hook})
	for _, event := range []string{
		"announce/chosen", "announced as asked for again/", "hold/handover", "announce/chosen",
		"withdraw/pool-down", "standby recovered/failback-hold", "announce/chosen",
	} {
		what, code, _ := strings.Cut(event, "/")
		n.Journal.Add(control.Event{Kind: "service", Service: "pos", What: what, Code: code})
	}
	n.readJournal()
	t.Setenv(host.ExecSocket, filepath.Join(t.TempDir(), "absent"))
	n.deliverTransitions(t.Context())
	n.wantAlarm(t, "rhid-exec")
	t.Setenv(host.ExecSocket, "")
	n.deliverTransitions(t.Context())
	n.deliverTransitions(t.Context())
	wantOutput("MASTER FAULT BACKUP MASTER ")
	n.wantAlarm(t, "exit status 1")
}
