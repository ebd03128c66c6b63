//go:build integration

package host

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/test/lab"
)

const plainHelper = "RHID_TEST_PLAIN"

// TestPlainHelper is what TestExecHasNoCapabilities runs with the unit's capabilities.
func TestPlainHelper(t *testing.T) {
	if os.Getenv(plainHelper) == "" {
		return
	}
	own, err := os.ReadFile("/proc/self/status")
	if err != nil || !strings.Contains(string(own), "CapAmb:\t0000000000003400") {
		t.Fatalf("the test itself is not like the unit: %v\n%s", err, own)
	}
	res := runExec(t, execOptions{Shell: true,
		Command: []string{"grep -c '^Cap[PEA].*:.0000000000000000' /proc/self/status; ip link add dev rhid-evil type dummy"}})
	if !strings.Contains(res.Detail, ": 3") || res.OK {
		t.Errorf("of the permitted, effective and ambient capabilities some are not empty, or a link could be added: %+v", res)
	}
	own, err = os.ReadFile("/proc/self/status")
	if err != nil || !strings.Contains(string(own), "CapAmb:\t0000000000003400") {
		t.Errorf("the daemon lost its own: %v", err)
	}
}

func runExec(t *testing.T, o execOptions) checks.Result {
	t.Helper()
	p, err := o.Prober(checks.Target{Limit: 20 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	return p.Probe(ctx)
}

// An exec check must not inherit rhid's capabilities, with which it could change routes and addresses.
func TestExecHasNoCapabilities(t *testing.T) {
	dir := t.TempDir()
	for d := dir; d != "/tmp" && d != "/"; d = filepath.Dir(d) {
		if err := os.Chmod(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	copied := filepath.Join(dir, "test")
	lab.Command(t, "install -m 755 "+self+" "+copied)
	const caps = "+net_admin,+net_raw,+net_bind_service" // those of the systemd unit
	cmd := exec.Command("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--inh-caps="+caps, "--ambient-caps="+caps,
		copied, "-test.run=^TestPlainHelper$", "-test.v")
	cmd.Dir = "/"
	cmd.Env = append(os.Environ(), plainHelper+"=1")
	if b, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(b), "PASS: TestPlainHelper") {
		t.Errorf("%v\n%s", err, b)
	}
}

// A check that runs as another user cannot read the daemon's private files.
func TestExecAsAnotherUser(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	o := execOptions{User: "nobody", Shell: true, WarningIs: "ok", Command: []string{"id -un; id -G | wc -w >&2; test ! -r " + key}}
	if res := runExec(t, o); !res.OK || res.Detail != "nobody" {
		t.Errorf("as nobody: %+v", res)
	}
	o.Command = []string{"cat " + key}
	o.WarningIs = "fail"
	if res := runExec(t, o); res.OK || strings.Contains(res.Detail, "secret") {
		t.Errorf("the key was read: %+v", res)
	}
	for _, name := range []string{"root", "no-such-user"} {
		if _, err := (&execOptions{User: name, Command: []string{"true"}}).Prober(checks.Target{}); err == nil {
			t.Errorf("a check of user %s was taken", name)
		}
	}
}
