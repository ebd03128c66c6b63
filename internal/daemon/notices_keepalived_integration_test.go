//go:build integration

package daemon

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// A failing script is called once for each transition, across a start, an outage, a reload and a recovery.
func TestKeepalivedScriptFollowsTransitions(t *testing.T) {
	server := listen(t, "")
	f := newFleet(t, sharing(server.Addr().String()), "a1", "a2", "b1")
	f.edit("check: echo", "check: echo, all_down: withdraw") // as keepalived does; a node that keeps its route stays MASTER
	script := filepath.Join(f.dir, "notify.sh")
	if err := os.WriteFile(script, []byte(`echo "$3" >>"$0.$RHID_HOST"; exit 1`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, node := range f.names {
		f.append(node, fmt.Sprintf("notify: [{name: vrrp, timeout: 41s, exec: {command: [/bin/sh, %q], keepalived: true}}]\n", script))
	}
	awaitState := func(node, want string) (calls []string) {
		t.Helper()
		f.eventually(node+" is "+want, func() error {
			text, err := os.ReadFile(script + "." + node)
			if calls = strings.Fields(string(text)); !strings.HasSuffix(string(text), want+"\n") {
				return errors.Join(err, fmt.Errorf("calls: %v", calls))
			}
			return nil
		})
		if len(slices.Compact(slices.Clone(calls))) != len(calls) {
			t.Errorf("%s repeats a state: %v", node, calls)
		}
		return calls
	}
	f.start(f.names...)
	awaitState("a1", "MASTER")
	awaitState("b1", "BACKUP")
	server.Close() //nolint:errcheck,gosec // a test server
	beforeReload := awaitState("a1", "FAULT")
	awaitState("b1", "FAULT")
	f.edit("timeout: 41s", "timeout: 42s")
	f.wantOutput("a1", "reload", 0)
	<-time.After(2 * time.Second) // nothing may happen
	if diff := cmp.Diff(beforeReload, awaitState("a1", "FAULT")); diff != "" {
		t.Errorf("the reload replayed calls:\n%s", diff)
	}
	listen(t, server.Addr().String())
	t.Log(awaitState("a1", "MASTER"), awaitState("b1", "BACKUP"))
}
