//go:build integration

package proxy

import (
	"slices"
	"testing"
	"time"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// stopWait is what the manual promises for three failed health checks and the move.
const stopWait = 3500 * time.Millisecond

// TestHAProxyClosesItsListeners has terminals, so that the worker lives on without a listener.
func TestHAProxyClosesItsListeners(t *testing.T) {
	p := newPair(t)
	p.lb1.Run(proxyExitInit)
	p.start()
	p.lb1.Run("rhid failback --wait 1m")

	p.closeListeners("systemctl kill --signal USR1 --kill-whom main haproxy")
	p.lb1.Run("systemctl kill --signal KILL haproxy || true; systemctl restart haproxy")
	p.failBack()
	p.closeListeners(`printf 'listen wrong\n  bind 10.255.0.99:443\n' >>/etc/haproxy/haproxy.cfg; systemctl reload haproxy || true`)
}

const nginxConfig = `include /etc/nginx/modules-enabled/*.conf;
pid /run/nginx.pid;
events {}
stream { server { listen 443; proxy_pass 10.9.1.1:8443; } }
`

// Debian's unit lets nginx's workers keep their connections for 5 s.
func TestNginxStopsGracefully(t *testing.T) {
	p := newPair(t)
	for _, h := range []*hostlab.Host{p.lb1, p.lb2} {
		testfile.Write(t, h.File("/etc/nginx/nginx.conf"), nginxConfig, 0o644)
		h.Run("mkdir -p /var/log/nginx; systemctl start nginx")
	}
	p.lb1.Run("cd /root; rhid init --node lb-1=10.1.0.11,lb-2=10.1.0.12 --router 10.1.0.1 --router-asn 65000 --asn 65010 " +
		"--vip 10.255.0.10 --port 443")
	p.lb1.Run(`cd /root; sed -i -E 's|^    check: .*|    check: {all: [port, nginx]}|' rhid.yaml
		printf 'checks:\n  port: {type: tcp, address: "self:443"}\n' >>rhid.yaml
		printf '  nginx: {type: process, pid_file: /run/nginx.pid, name: nginx}\n' >>rhid.yaml`)
	p.rollOut()
	p.lb1.Run("rhid failback --wait 1m")
	p.closeListeners("systemctl stop --no-block nginx")
}

func (p *pair) closeListeners(command string) {
	p.t.Helper()
	held := p.client.StartTerminals(service, lab.TerminalOptions{Held: 16, RequestEvery: 200 * time.Millisecond})
	defer held.Stop()
	p.lb1.Until("the terminals", func() bool { return p.lb1.Run("ss -Htn state established sport = 443") != "" })
	servers, outage := p.watchClient(func() { p.lb1.Run(command) })
	p.t.Logf("%s: served by %v, and clients have waited for %s", command, servers, outage)
	if len(servers) > 2 || !slices.Contains(servers, "lb-1") || outage > stopWait {
		p.t.Errorf("%s: served by %v after %s, want at most one move within %s", command, servers, outage, stopWait)
	}
}
