package notify

import (
	"fmt"
	"net"
	"path/filepath"
	"testing"

	"rhid/internal/config"
)

func newShadow(hook *config.Hook, roles map[string]string) *Notifier {
	n := newNotifier(config.Notify{Exec: hook})
	n.ShadowRoles = func() map[string]string { return roles }
	return n
}

func TestShadowFindsACommandThatCannotRun(t *testing.T) {
	script := func(text string) []string { return []string{"/bin/sh", "-c", text, "notify"} }
	for _, c := range []struct {
		command      []string
		isKeepalived bool
		want         string
	}{
		{script(`echo begin; echo "cannot create /run/state: Read-only file system" >&2; true`), true, "ReadWritePaths"},
		{script(`exit 3`), true, "exit status 3"},
		{[]string{"/etc/passwd"}, true, "give that user access"},
		{[]string{filepath.Join(t.TempDir(), "absent")}, true, "its path"},
		{[]string{filepath.Join(t.TempDir(), "absent")}, false, "not found"},
	} {
		n := newShadow(&config.Hook{Command: c.command, Keepalived: c.isKeepalived}, map[string]string{"pos": "MASTER"})
		n.tryCommand(t.Context())
		n.wantAlarm(t, c.want)
	}
}

func TestShadowRepeatsOnlyKeepalivedsRoleAndReachesNobody(t *testing.T) {
	server, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	connect := fmt.Sprintf("bash -c 'exec 3<>/dev/tcp/127.0.0.1/%d' && printf connected", server.Addr().(*net.TCPAddr).Port)
	hook, wantOutput := shellHook(t, `printf '%s ' "$2" "$3"; `+connect)
	roles := map[string]string{"pos": "BACKUP"}
	n := newShadow(hook, roles)
	n.tryCommand(t.Context())
	// It is no keepalived script yet, so that has not called it.

	hook.Keepalived = true
	n.tryCommand(t.Context())
	n.tryCommand(t.Context())
	roles["pos"] = "MASTER"
	n.tryCommand(t.Context())
	wantOutput("pos BACKUP pos MASTER ")
	if alarms := n.Alarms(); alarms != nil {
		t.Errorf("a script that only lacks the network raises %v", alarms)
	}
}
