//go:build integration

package packaging

import (
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

const oneNodeConf = `
sites: [{name: here}]
nodes: [{name: lb-1, site: here, address: 10.0.0.1}]
checks:
  always: {type: file, path: /etc/hostname}
services:
  - {name: web, vips: [10.255.0.1/32], order: [lb-1], via: [kernel], check: always}
`

func reloadUnderShippedUnit(t *testing.T, deb string) {
	const unprotected = oneNodeConf + "confirm_removals: false\n" // Each reload replaces the VIP, and systemd cannot confirm that.
	h := hostlab.StartHosts(t, deb, unprotected, 1)[0]
	reloads := func(conf string) {
		t.Helper()
		testfile.Write(t, h.File("/etc/rhid/rhid.yaml"), conf+"no_such_key: 1\n", 0o644)
		if out, err := h.Command("systemctl reload rhid").CombinedOutput(); err == nil {
			t.Errorf("systemctl reload succeeds with an unknown key: %s", out)
		}
		testfile.Write(t, h.File("/etc/rhid/rhid.yaml"), strings.Replace(conf, "10.255.0.1/", "10.255.0.2/", 1), 0o644)
		h.Run("systemctl is-active rhid; systemctl reload rhid")
		h.Until("the new VIP is announced", func() bool { return strings.Contains(h.Ask("ip route"), "10.255.0.2 ") })
	}
	h.Run("systemctl start rhid")
	reloads(unprotected)

	conf := unprotected + "control: {socket: /run/rhid/control.sock}\n"
	testfile.Write(t, h.File("/etc/rhid/rhid.yaml"), conf, 0o644)
	h.Run("systemctl restart rhid")
	testfile.Write(t, h.File("/etc/rhid/rhid.yaml"), strings.Replace(conf, "10.255.0.1/", "10.255.0.3/", 1), 0o644)
	h.Run("systemctl reload rhid")
	h.Until("the signal reloads with another socket", func() bool { return strings.Contains(h.Ask("ip route"), "10.255.0.3 ") })

	// The manual's drop-in for another socket.
	_, dropin, found := strings.Cut(testfile.Read(t, "..", "docs/how-to/operations.md"), "[Service]\nExecReload=\n")
	if !found {
		t.Fatal("the manual has no drop-in for ExecReload")
	}
	dropin, _, _ = strings.Cut(dropin, "```")
	h.Run("mkdir /etc/systemd/system/rhid.service.d")
	testfile.Write(t, h.File("/etc/systemd/system/rhid.service.d/override.conf"), "[Service]\nExecReload=\n"+dropin, 0o644)
	testfile.Write(t, h.File("/etc/rhid/rhid.yaml"), conf, 0o644)
	h.Run("systemctl daemon-reload; systemctl restart rhid")
	reloads(conf)
}
