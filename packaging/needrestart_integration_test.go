//go:build integration

package packaging

import (
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

const needrestartConfig = `
sites: [{name: here}]
nodes: [{name: lb-1, site: here, address: 10.0.0.1}]
services:
  - {name: web, vips: [10.255.0.1/32], via: [kernel], check: {type: exec, command: [/bin/true]}}
`

// TestUpgradeRestartsNothing upgrades with apt while needrestart is in automatic mode, as it is on Ubuntu.
func TestUpgradeRestartsNothing(t *testing.T) {
	t.Parallel()
	dist := hostlab.BuildPackages(t, "package")
	h := hostlab.StartHosts(t, testfile.Only(t, filepath.Join(dist, "*.deb")), needrestartConfig, 1)[0]
	units := []string{"rhid.service", "rhid-exec.service", "rhid-dns.service"}
	h.Run("systemctl start " + strings.Join(units, " "))
	h.Run(`echo '$nrconf{restart} = "a";' >/etc/needrestart/conf.d/automatic.conf`)
	processes := func() (ids []string) {
		for _, unit := range units {
			ids = append(ids, h.Run("systemctl show --property MainPID --value "+unit))
		}
		return ids
	}
	upgrade := func(wantRestart bool) {
		t.Helper()
		before := processes()
		out := h.Run("DEBIAN_FRONTEND=noninteractive apt-get install --yes --reinstall /rhid.deb")
		for i, id := range processes() {
			if restarted := id != before[i]; restarted != wantRestart || !strings.Contains(out, units[i]) {
				t.Errorf("%s was process %s and is %s; want it listed, and a restart: %t\n%s", units[i], before[i], id, wantRestart, out)
			}
		}
	}
	upgrade(false)

	// An operator's removal of the file lasts. This also shows that needrestart would act.
	h.Run("rm /etc/needrestart/conf.d/rhid.conf")
	upgrade(true)

	staged := t.TempDir()
	hostlab.Output(t, "env", "BIN="+filepath.Join(dist, "../bin"), "PREFIX=/usr/local", "DESTDIR="+staged, "./install.sh")
	hostlab.Output(t, "cp", "-r", filepath.Join(staged, "usr/local/lib/rhid"), h.File("/usr/local/lib"))
	h.Run("/usr/local/lib/rhid/setup")
	upgrade(false)
}
