//go:build integration

package controlhttp

import (
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
)

// Only the socket's owner and its group may connect.
func TestSocketGroupPermissions(t *testing.T) {
	g, err := user.LookupGroup("daemon")
	if err != nil {
		t.Fatal(err)
	}
	gid, err := strconv.ParseUint(g.Gid, 10, 32)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for d := dir; d != "/tmp" && d != "/"; d = filepath.Dir(d) {
		if err := os.Chmod(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(dir, "s")
	l, err := Listen(path, g.Name)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	const nobody = 65534
	for name, c := range map[string]struct {
		cred syscall.Credential
		in   bool
	}{
		"in the group":     {syscall.Credential{Uid: nobody, Gid: uint32(gid)}, true},
		"also in it":       {syscall.Credential{Uid: nobody, Gid: nobody, Groups: []uint32{uint32(gid)}}, true},
		"not in it":        {syscall.Credential{Uid: nobody, Gid: nobody}, false},
		"in rhid's own":    {syscall.Credential{Uid: nobody, Gid: uint32(os.Getgid())}, false},
		"the owner itself": {syscall.Credential{Uid: uint32(os.Getuid()), Gid: nobody}, true},
	} {
		cmd := exec.Command("test", "-w", path)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &c.cred}
		if err := cmd.Run(); (err == nil) != c.in {
			t.Errorf("%s: may write: %v", name, err == nil)
		}
	}
}
