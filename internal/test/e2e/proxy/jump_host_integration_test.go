//go:build integration

package proxy

import (
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

// The rules admit ssh, rhid's ports, BGP with BFD, and the service.
const (
	startUFW = `for port in 22/tcp 179/tcp 443/tcp 7946 7847/udp 4151/udp 3784/udp; do ufw allow $port; done
		sed -i '/^COMMIT/i -I ufw-not-local -d 10.255.0.0/24 -j RETURN' /etc/ufw/before.rules; ufw --force enable`
	startFirewalld = `firewall-offline-cmd --port=179:tcp --port=443:tcp --port=7946:tcp --port=7946:udp --port=7847:udp --port=4151:udp \
		--port=3784:udp; systemctl start dbus firewalld; firewall-cmd --state`
)

// TestPushFromJumpHost pushes only HAProxy's file, to a node with ufw and one with firewalld. The operator has the sudoers rule of
// SECURITY.md and a password, and root cannot log in.
func TestPushFromJumpHost(t *testing.T) {
	t.Parallel()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	p := newPairFrom(t, deb)
	jump := hostlab.BootJumpHost(t, p.client, deb)
	jump.Run("printf '10.1.0.11 lb-1\\n10.1.0.12 lb-2 prometheus\\n' >>/etc/hosts")
	for _, h := range p.hostsByName() {
		h.AdmitOperator(jump, "NOLOG_INPUT: NOLOG_OUTPUT: /usr/bin/rhid rollout-agent")
		h.Run("echo " + hostlab.Operator + ":sesame | chpasswd")
		h.ForbidRootLogin()
	}
	p.lb1.Run(startUFW)
	p.lb2.Run(startFirewalld)
	p.lb2.Run("echo '" + hostlab.Operator + " ALL=(root) /usr/bin/sh' >>/etc/sudoers.d/operator") // It is also Prometheus's host.
	r := &hostlab.Reader{T: t, Lab: p.Lab, Hosts: map[string]*hostlab.Host{jump.Name: jump}}
	run := func(line string) string { return r.Must(jump.Name, line) }
	wantFailure := func(line string, texts ...string) {
		t.Helper()
		_, err := jump.Stdout(line)
		for _, text := range texts {
			if err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("%s must fail and say %q, but: %v", line, text, err)
			}
		}
	}
	const login = " --sudo-password-file password"
	run("dpkg -x rhid_*.deb package && install -D -t bin package/usr/bin/* && echo prometheus >monitor-host")
	run("umask 077; echo sesame >password; rhid init --asn 65010 --router 10.1.0.1 --router-asn 65000 " +
		"--node lb-1=10.1.0.11,lb-2=10.1.0.12 --vip 10.255.0.10 --port 443 --haproxy 10.9.1.1:8443")
	wantFailure("rhid-push-files rhid.yaml", "status 1", "use --sudo")
	wantFailure("rhid-push-files rhid.yaml --sudo", "status 1", "--sudo-password-file")
	wantFailure("rhid-push-files"+login, "name the configuration's file")

	const firewallState = "nft -s list ruleset 2>/dev/null | sed '/^table [a-z0-9]* rhid/,/^}/d'; cksum /etc/nftables.conf; " +
		"systemctl show -p ActiveState -p UnitFileState nftables"
	before := map[*hostlab.Host]string{p.lb1: p.lb1.Ask(firewallState), p.lb2: p.lb2.Ask(firewallState)}
	run("rhid-push-files rhid.yaml" + login)
	r.Copy(jump.Name, "router-10.1.0.1.conf", "router")
	r.Must("router", "vtysh -f router-10.1.0.1.conf")
	r.Must("router", "sysctl -w net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.lan.send_redirects=0")
	run("rhid rollout rhid.yaml" + login)

	run("cp haproxy.cfg first.cfg && echo 'no such keyword' >>haproxy.cfg")
	wantFailure("rhid-push-files"+login, "status 2", "haproxy.cfg is not valid", "nothing was changed")
	out := run("cp first.cfg haproxy.cfg && echo '# second' >>haproxy.cfg && rhid-push-files --force --from lb-2" + login)
	if strings.Count(out, "HAProxy has loaded") != 2 || strings.Contains(out, "nftables") {
		t.Fatalf("the push must reload both proxies, and no firewall:\n%s", out)
	}
	p.lb2.Run("grep -q '# second' /etc/haproxy/haproxy.cfg && grep -q 10.1.0.12:9152 /etc/prometheus/rhid-nodes.yml")
	run(wayBack.FindStringSubmatch(out)[1] + " && cmp first.cfg haproxy.cfg")
	for h, want := range before {
		if got := h.Ask(firewallState); got != want {
			t.Errorf("the firewall of %s was:\n%s\nand is now:\n%s", h.Name, want, got)
		}
		h.Run("! grep '# second' /etc/haproxy/haproxy.cfg && test -z \"$(find " + jump.Home() + " -name 'haproxy*' -o -name nodes)\"")
	}

	p.lb1.Run("systemctl stop rhid")
	run("rhid-push-files" + login) // The second node has the running configuration.

	// With only the firewall's file, it is HAProxy that is left alone.
	p.lb2.Run("systemctl disable --now haproxy")
	p.lb2.Until("rhid has noticed that, so it is no harm of the push", func() bool {
		return p.lb2.Status().Services[0].State == control.StateDown
	})
	jump.WriteInHome("nftables.conf", "table inet extra\n", 0o644)
	run("rm haproxy.cfg && rhid-push-files" + login)
	p.lb2.Run("nft list table inet extra && ! systemctl is-active haproxy && ! systemctl is-enabled haproxy")
}
