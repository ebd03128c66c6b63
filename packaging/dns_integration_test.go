//go:build integration

package packaging

import (
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
)

const dnsConf = `
sites: [{name: here}]
nodes: [{name: lb-1, site: here, address: 10.0.0.1}]
services:
  - {name: web, check: {type: interface, device: lo}}
  - name: nameserver
    vips: [10.255.0.53/32]
    order: [lb-1]
    via: [kernel]
    servers: {addresses: ["self:53"]}
    check: {type: dns, query: _health.gslb.example, record: TXT}
dns:
  listen: ["self:53", "10.255.0.53:53"]
  zones:
    - zone: gslb.example
      nameservers: {ns1: [10.255.0.53]}
      names: [{name: www, services: [web], answers: [{address: 192.0.2.1, site: here}]}]
`

// dnsUnderShippedUnit shows that the confined server works behind a VIP that checks it, and
// finds the daemon's socket again after systemd has replaced its directory.
func dnsUnderShippedUnit(t *testing.T, deb string) {
	h := hostlab.StartHosts(t, deb, dnsConf+"confirm_removals: false\n", 1)[0] // The second start replaces an address.
	waitForAnswer := func(server, want string) {
		t.Helper()
		h.Until(server+" answers "+want, func() bool { return h.Ask("dig +short +time=1 @"+server+" www.gslb.example") == want })
	}
	const mainPID = "systemctl show --value -p MainPID rhid-dns"
	pid := h.Run("systemctl start rhid-dns; " + mainPID)
	waitForAnswer("10.255.0.53", "192.0.2.1")

	const onlyBindService = "0000000000000400"
	got := h.Run("stat -c %U /proc/" + pid + "; awk '/^Cap(Eff|Bnd)/ {print $2}' /proc/" + pid + "/status | uniq")
	if got != "rhid-dns\n"+onlyBindService {
		t.Errorf("user and capabilities: %q", got)
	}
	if got := h.Ask("setpriv --reuid rhid-dns --regid rhid-dns --init-groups rhid status; echo exit $?"); !strings.HasSuffix(got, "exit 3") {
		t.Errorf("rhid-dns can use the control socket: %s", got)
	}

	h.Run("systemctl stop rhid; test ! -e /run/rhid")
	waitForAnswer("10.0.0.1", "192.0.2.1")
	h.Run("sed -i s/192.0.2.1/192.0.2.2/ /etc/rhid/rhid.yaml; systemctl start --no-block rhid")
	waitForAnswer("10.255.0.53", "192.0.2.2")
	if got := h.Run(mainPID); got != pid {
		t.Errorf("the server restarted: process %s, was %s", got, pid)
	}
}
