//go:build integration

package probe

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/internal/test/lab"
)

// webConfig has a path for each state. The %s after the port is for TLS options. Backend late has a server
// that times out, and backend empty has none.
const webConfig = `
defaults
  mode http
  timeout connect 200ms
  timeout client 5s
  timeout server 200ms
frontend web
  bind 127.0.0.1:%d %s
  http-request return status 200 content-type text/plain string "status: UP" if { path /ok }
  http-request redirect location /ok code 302 if { path /moved }
  use_backend late if { path /late }
  default_backend empty
backend late
  server a 127.0.0.1:7619
backend empty
`

// startWeb starts a HAProxy with webConfig.
func startWeb(t *testing.T, port int, secure string) *checktest.Server {
	t.Helper()
	path := filepath.Join(t.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(path, fmt.Appendf(nil, webConfig, port, secure), 0o600); err != nil {
		t.Fatal(err)
	}
	return checktest.StartServer(t, fmt.Sprint("tcp ", port), lab.HAProxy(t), "-db", "-f", path)
}

// The http and https checks against HAProxy, which selects the certificate by SNI, and against openssl.
func TestWebFailureModes(t *testing.T) {
	ca, other := newAuthority(t, "ours"), newAuthority(t, "theirs")
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		secure := "ssl"
		for _, c := range []struct {
			name     string
			from, to time.Duration
		}{
			{"web.example", -time.Hour, 90 * day}, // the first is for unknown names, too
			{"old.example", -90 * day, -3*day - time.Hour},
			{"new.example", 24 * time.Hour, 90 * day},
		} {
			cert, key := ca.certFiles(t, c.from, c.to, c.name)
			if err := os.Rename(key, cert+".key"); err != nil { // where HAProxy looks for it
				t.Error(err)
			}
			secure += " crt " + cert
		}
		ha := startWeb(t, 7621, secure)
		cert, key := ca.certFiles(t, -time.Hour, 90*day, "web.example")
		checktest.StartServer(t, "tcp 7622", "openssl",
			"s_server", "-accept", "7622", "-cert", cert, "-key", key, "-www", "-quiet", "-Verify", "1")
		startWeb(t, 7623, "")
		checktest.StartServer(t, "tcp 7619", "socat", "TCP4-LISTEN:7619,fork,reuseaddr", "SYSTEM:sleep 9") // for backend late
		as := func(ca *authority, name, path string) *httpsOptions {
			return &httpsOptions{Path: path, ExpectBody: "UP", CAFile: ca.file, ServerName: name}
		}
		up := as(ca, "web.example", "/ok")
		wantStates(t, []state{
			{"http, redirect followed", &httpOptions{Path: "/moved", ExpectBody: "UP", FollowRedirects: true}, 7623, "ok: HTTP status 200"},
			{"http, backend without servers", &httpOptions{Path: "/"}, 7623, "answer: HTTP status 503, wanted 200-299"},
			{"http, backend too slow", &httpOptions{Path: "/late"}, 7623, "answer: HTTP status 504, wanted 200-299"},
			{"healthy", up, 7621, "ok: HTTP status 200"},
			{"expired, not verified", &httpsOptions{Path: "/ok",
				ServerName: "old.example", SkipVerify: true}, 7621,
				"ok: HTTP status 200; certificate expired 3 days ago; warn_days is 14"},
			{"certificate expired", as(ca, "old.example", "/ok"), 7621, "tls: certificate expired 3 days ago"},
			{"not valid yet", as(ca, "new.example", "/ok"), 7621, "tls: certificate is not valid before ..."},
			{"wrong name", as(ca, "shop.example", "/ok"), 7621, "tls: certificate is for web.example, not for shop.example"},
			{"unknown authority", as(other, "web.example", "/ok"), 7621,
				"tls: certificate comes from an authority that is not trusted: CN=ours"},
			{"wants a client certificate", up, 7622, "tls: the target refused the TLS connection: certificate required"},
			{"hung process", up, while{7621, ha.Hung}, "timeout: connected, but the TLS handshake did not end within 300ms"},
		})
	})
}

// Checks report the kernel's reason why a target is unreachable.
func TestUnreachable(t *testing.T) {
	inNamespace(t, func(t *testing.T) {
		for _, line := range []string{
			"ip link set lo up",
			"ip address add 10.1.1.1/32 dev lo",
			"ip address add fd00::1/128 dev lo nodad",
			"ip route add unreachable 10.1.1.2/32",
			"ip route add prohibit 10.9.8.8/32",
			"ip link add name near type veth peer name distant",
			"ip link set dev near up",
			"ip link set dev distant up",
			"ip address add 10.1.2.1/24 dev near",
		} {
			ipCommand(t, line)
		}
		setSysctl(t, "net.ipv4.neigh.near.retrans_time_ms", "50") // the neighbour entry fails after 3 unanswered requests
		to := func(host string, limit time.Duration) checks.Target { return checks.Target{Host: host, Limit: limit} }
		alien := to("10.1.1.1", probeLimit)
		alien.Source = netip.MustParseAddr("10.1.9.9")
		one := &icmpOptions{}
		four := func(maxLoss int) *icmpOptions {
			return &icmpOptions{Count: 4, Spacing: 10 * time.Millisecond, MaxLoss: maxLoss}
		}
		ignores := func(t *testing.T) func() {
			setSysctl(t, "net.ipv4.icmp_echo_ignore_all", "1")
			return func() { setSysctl(t, "net.ipv4.icmp_echo_ignore_all", "0") }
		}
		requests := "icmp type echo-request"
		half := "icmp type echo-request numgen inc mod 2 0"
		wantStates(t, []state{
			{"healthy", four(0), to("10.1.1.1", probeLimit), "ok: ...4 of 4 echo requests answered, round trip ..."},
			{"healthy, IPv6", one, to("fd00::1", probeLimit), "ok: ...1 of 1 echo requests answered, round trip ..."},
			{"50 % loss, max_loss 50", four(50), while{to("10.1.1.1", shortLimit), checktest.Dropped(half)},
				"ok: ...2 of 4 echo requests answered, round trip ..."},
			{"50 % loss, max_loss 20", four(20), while{to("10.1.1.1", shortLimit), checktest.Dropped(half)},
				"answer: ...2 of 4 echo requests answered within 300ms, at most 20% may be lost..."},
			{"black hole", four(20), while{to("10.1.1.1", shortLimit), checktest.Dropped(requests)},
				"timeout: ...no answer within 300ms (0 of 4 echo requests answered)..."},
			{"answers no echo requests", one, while{to("10.1.1.1", shortLimit), ignores},
				"timeout: ...no answer within 300ms (0 of 1 echo requests answered)..."},
			{"source not on this host", one, alien, "internal: source address 10.1.9.9 is not on this host..."},
			{"no route, UDP", &udpOptions{Send: "x"}, checks.Target{Host: "10.9.9.9", Port: 80},
				"network: network unreachable: this host has no route to the target"},
		})
		for _, o := range []checks.Options{one, &tcpOptions{}, &httpOptions{}} {
			to := func(host string) checks.Target { return checks.Target{Host: host, Port: 80} }
			wantStates(t, []state{
				{"unreachable", o, to("10.1.1.2"), "network: host unreachable: nothing answers for the target's address"},
				{"dead neighbour", o, to("10.1.2.2"), "network: host unreachable: nothing answers for the target's address"},
				{"no route", o, to("10.9.9.9"), "network: network unreachable: this host has no route to the target"},
				{"prohibited by a route", o, to("10.9.8.8"), "internal: this host blocks the outgoing packet: firewall or prohibiting route"},
			})
		}
	})
}
