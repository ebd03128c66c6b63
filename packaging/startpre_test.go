package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestStartPreSetsTheSysctlsOnlyWhenLive(t *testing.T) {
	const ignore, announce = "proc/sys/net/ipv4/conf/all/arp_ignore", "proc/sys/net/ipv4/conf/all/arp_announce"
	for name, c := range map[string]struct{ shadow, flags, ignore, ownFile, want string }{
		"live":                {"", "", "0", "", "1\n2\narp_ignore 0\narp_announce 0\n"},
		"a stricter value":    {"0", "", "2", "", "2\n2\narp_announce 0\n"},
		"shadow":              {"1", "", "0", "", "0\n0\n"},
		"shadow by its flag":  {"", "--shadow", "0", "", "0\n0\n"},
		"the operator's file": {"", "", "0", "etc/sysctl.d/60-rhid.conf", "0\n0\n"},
	} {
		root := t.TempDir()
		files := map[string]string{
			ignore: c.ignore + "\n", announce: "0\n", "run/rhid-sysctls": "", "bin/systemctl": "echo 'argv[]=rhid run " + c.flags + " ;'",
		}
		if c.ownFile != "" {
			files[c.ownFile] = ""
		}
		for path, content := range files {
			path = filepath.Join(root, path)
			if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		cmd := exec.Command("sh", "-ec", `systemd/start-pre >&2; cd "$RHID_TEST_ROOT"; cat "$@"`, "sh", ignore, announce, "run/rhid-sysctls")
		cmd.Env = []string{"PATH=" + root + "/bin:/usr/bin:/bin", "RHID_TEST_ROOT=" + root, "RHID_SHADOW=" + c.shadow}
		if got, err := cmd.Output(); err != nil || string(got) != c.want {
			t.Errorf("%s: got %q (%v), want %q", name, got, err, c.want)
		}
	}
}
