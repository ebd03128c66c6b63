//go:build integration

package packaging

import (
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

const upgradeConfig = `
sites: [{name: here}]
nodes: [{name: lb-1, site: here, address: 10.0.0.1}]
services:
  - {name: web, vips: [10.255.0.1/32], via: [kernel], check: {type: exec, command: [/bin/true]}}
`

// TestDebUpgradesRunningRelease installs this tree's .deb over that of the latest release, while its daemon announces a VIP.
func TestDebUpgradesRunningRelease(t *testing.T) {
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	h := hostlab.StartHosts(t, hostlab.BuildReleasedDeb(t, lab.LatestRelease), upgradeConfig, 1)[0]
	property := func(name string) string { return h.Run("systemctl show --value rhid --property " + name) }
	routes := func() string {
		return h.Run("ip -o address show to 10.255.0.1/32; ip route show table all 10.255.0.1/32")
	}
	start := func() {
		t.Helper()
		h.Run("systemctl start rhid")
		h.Until("the VIP is announced", func() bool { return routes() != "" })
	}
	start()
	released := property("MainPID")
	announced := routes()
	t.Log("before the upgrade: " + h.Run("rhid version"))

	hostlab.Output(t, "cp", deb, h.File("/root/new.deb"))
	h.Run("dpkg -i /root/new.deb; dpkg --verify rhid")
	if pid := property("MainPID"); pid != released || routes() != announced {
		t.Fatalf("the upgrade disturbed the daemon: process %s is now %s, and the routes are\n%s", released, pid, routes())
	}
	if got := property("ExecStopPost"); !strings.Contains(got, "path=/usr/libexec/rhid/stop-post ") {
		t.Errorf("ExecStopPost is %s", got)
	}

	// crash kills the daemon and returns the routes that are left. Without the marker of the first election,
	// stop-post must not leave them to a restart. Restart=no keeps the next process from hiding the result.
	crash := func(dropIn string) string {
		t.Helper()
		h.Run("mkdir -p /etc/systemd/system/rhid.service.d")
		testfile.Write(t, h.File("/etc/systemd/system/rhid.service.d/test.conf"), "[Service]\nRestart=no\n"+dropIn, 0o644)
		h.Run("systemctl daemon-reload; rm /run/rhid/decided; kill -KILL " + property("MainPID"))
		h.Until("the unit has failed", func() bool { return property("ActiveState") == "failed" })
		return routes()
	}
	if left := crash(""); left != "" {
		t.Errorf("a crash of the released daemon left\n%s", left)
	}
	start()
	if version := h.Run("/proc/" + property("MainPID") + "/exe version"); !strings.Contains(version, hostlab.TestVersion) {
		t.Errorf("after a restart the daemon is %s", version)
	}
	if left := crash(""); left != "" {
		t.Errorf("a crash of the new daemon left\n%s", left)
	}
	start()
	if crash("ExecStopPost=\n") == "" {
		t.Error("the routes disappear without stop-post too, so this test shows nothing")
	}
}
