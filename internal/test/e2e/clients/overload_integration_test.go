//go:build integration

package clients

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	globalMaxconn  = 100
	smallMaxconn   = 40 // of one frontend
	overloadLength = 20 * time.Second

	initCheck   = `{type: tcp, address: "self:443"}`
	socketCheck = "{type: haproxy, socket: /run/haproxy.sock, backend: servers, frontend: first, min_servers: 1}"
)

// overload is a proxy with a limit, and the load that exceeds it.
type overload struct {
	check     string // replaces the one that `rhid init` writes
	program   string
	start     func(p *pair, n *lab.Node)
	terminals string                   // the address of the long connections
	newClient func(*pair) *lab.Prober  // 10 a second
	begin     func(*pair) (end func()) // the overload
}

func TestOverloadKeepsRoute(t *testing.T) {
	t.Parallel()
	const maxconn = "maxconn 40"
	publishedCheck := replaceOnce(t, manualsNginxCheck(t), "127.0.0.1:8081", "self:443")
	runLabs(t, map[string]overload{
		"container":                       haproxyOverload(initCheck, maxconn, inContainer, crowdAt(firstPort)),
		"container with the socket check": haproxyOverload(socketCheck, maxconn, inContainer, crowdAt(firstPort)),
		"container at the global maxconn": haproxyOverload(socketCheck, "", inContainer, crowdAtOtherFrontend),
		"redirect":                        haproxyOverload(initCheck, maxconn, behindRedirect, crowdAt(firstPort)),
		"nginx http":                      nginxOverload(limitedCheck(443, 41), 1, 41, onHost),
		"nginx http with a free place":    nginxOverload(limitedCheck(443, 40), 1, 40, onHost),
		"nginx stream in a container":     nginxOverload(limitedCheck(8583, 40), 1, 40, inContainer),
		"nginx recipe in a container":     nginxOverload(publishedCheck, 2, 40, inContainer),
	}, func(t *testing.T, o overload) { o.fillAndFreeze(t) })
}

// fillAndFreeze requires that the route stays at a full proxy, and leaves a hung one.
// It returns how soon clients were served after the overload, and how soon the route moved after the freeze.
func (o overload) fillAndFreeze(t *testing.T) (served, moved time.Duration) {
	t.Helper()
	p := startOverloadPair(t, o)
	unharmed := p.unharmedTerminals(p.busyTerminals(o.terminals))
	end := o.begin(p)
	prober := o.newClient(p)
	t.Logf("alarms: %q", p.observe(overloadLength))
	p.wantNoMove()
	if alarms := p.Status(p.lb1).Alarms; !slices.ContainsFunc(alarms, isProxyFull) || prober.Result().Failed == 0 {
		t.Errorf("want the alarm proxy-full and failed clients, got %+v and %+v", alarms, prober.Result())
	}
	end()
	served = p.awaitServed(prober, p.lb1, time.Now())
	p.awaitSteadyState()
	p.wantNoMove()
	unharmed()

	p.busyTerminals(o.terminals)
	o.newClient(p)
	p.lb1.Freeze(o.program)
	frozen := time.Now()
	return served, p.awaitRoute(p.lb2).Sub(frozen)
}

// TestLimitForEachSourceRaisesNoAlarm has HAProxy reject a source that opens more than 10 connections in 10 s.
func TestLimitForEachSourceRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	const limit = `stick-table type ip size 100 expire 30s store conn_rate(10s)
  tcp-request connection track-sc0 src
  tcp-request connection reject if { sc0_conn_rate gt 10 }`
	p := startOverloadPair(t, haproxyOverload(initCheck, limit, onHost, nil))
	unharmed := p.unharmedTerminals(p.busyTerminals(firstPort))
	if alarms := p.observe(overloadLength); len(alarms) > 0 {
		t.Errorf("want no alarm, got %q", alarms)
	}
	p.wantNoMove()
	unharmed()
}

// limitedCheck is a check that only connects, for a server with a stated limit.
func limitedCheck(port, limit int) string {
	return fmt.Sprintf(`{type: tcp, address: "self:%d", connection_limit: %d}`, port, limit)
}

func isProxyFull(a control.Alarm) bool { return a.Code == control.AlarmProxyFull }

func startOverloadPair(t *testing.T, o overload) *pair {
	t.Helper()
	p := newPair(t, labcluster.Start(t, "testdata/clients.clab.yml", "lb-1", "lb-2"), "router")
	servers := p.Node("servers")
	servers.Must("ip", "addr", "add", "10.9.1.2/24", "dev", "eth1")
	servers.ServeHTTP(":8080")
	p.configure()
	for _, n := range p.hosts() {
		n.WriteFile(configFile, replaceOnce(t, n.Must("cat", configFile), initCheck, o.check))
		if out := n.Must("sh", "-c", "rhid config check "+configFile+" 2>&1"); strings.Contains(out, "overload") {
			t.Errorf("config check warns: %s", out)
		}
		o.start(p, n)
		p.daemons[n] = n.StartRhid(configFile)
	}
	t.Cleanup(p.explainFailure)
	p.awaitSteadyState()
	p.route = p.router.WatchFIB(vip + "/32")
	return p
}

func replaceOnce(t *testing.T, text, old, replacement string) string {
	t.Helper()
	if !strings.Contains(text, old) {
		t.Fatalf("want %q in:\n%s", old, text)
	}
	return strings.Replace(text, old, replacement, 1)
}

// A placement prepares a host for its proxy. It returns the prefix of the proxy's command, and the port that stands for 443.
type placement func(n *lab.Node) (prefix string, port int)

func onHost(*lab.Node) (prefix string, port int) { return "", 443 }

func behindRedirect(n *lab.Node) (prefix string, port int) {
	translate(n, "tcp dport 443 redirect to :9443")
	return "", 9443
}

// inContainer makes a network namespace, and publishes its ports as Docker does.
func inContainer(n *lab.Node) (prefix string, port int) {
	n.Sysctl("net.ipv4.ip_forward", "1")
	n.Must("sh", "-ec", `ip netns add rhid-proxy
		ip link add proxy0 type veth peer name eth0 netns rhid-proxy
		ip addr add 172.17.0.1/16 dev proxy0
		ip link set proxy0 up
		ip -n rhid-proxy addr add 172.17.0.2/16 dev eth0
		ip -n rhid-proxy link set eth0 up
		ip -n rhid-proxy link set lo up
		ip -n rhid-proxy route add default via 172.17.0.1`)
	translate(n, "tcp dport { 443, 8583 } dnat to 172.17.0.2")
	n.Must("nft", "table ip nat { chain postrouting { type nat hook postrouting priority 100; ip saddr 172.17.0.2 masquerade; }; }")
	return "nsenter --net=/run/netns/rhid-proxy ", 443
}

func translate(n *lab.Node, rule string) {
	for _, hook := range []string{"prerouting", "output"} {
		n.Must("nft", fmt.Sprintf("table ip nat { chain %[1]s { type nat hook %[1]s priority -100; fib daddr type local %s; }; }", hook, rule))
	}
}

func haproxyOverload(check, limit string, place placement, begin func(*pair) func()) overload {
	start := func(_ *pair, n *lab.Node) {
		prefix, port := place(n)
		n.WriteFile("/etc/haproxy/haproxy.cfg", fmt.Sprintf(`global
  maxconn %d
  nbthread 1
  stats socket /run/haproxy.sock level user
defaults
  mode tcp
  timeout connect 5s
  timeout client 1h
  timeout server 1h
frontend first
  bind :%d
  backlog 30
  %s
  default_backend servers
frontend second
  bind :8583
  default_backend servers
backend servers
  server app 10.9.1.1:8443
`, globalMaxconn, port, limit))
		n.Must("sh", "-c", prefix+"haproxy -D -f /etc/haproxy/haproxy.cfg")
	}
	newClient := func(p *pair) *lab.Prober { return p.client.Probe(firstPort, 100*time.Millisecond) }
	return overload{check: check, program: "haproxy", start: start, terminals: firstPort, newClient: newClient, begin: begin}
}

// manualBlock returns the first code block of a kind in the manual's section on nginx.
func manualBlock(t *testing.T, label string) string {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/how-to/load-balancers.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?s)## nginx.*?```" + label + "\n(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatalf("the manual has no %s block for nginx", label)
	}
	return string(block[1])
}

// manualsNginxCheck returns the manual's check, for two workers of 40 connections.
func manualsNginxCheck(t *testing.T) string {
	t.Helper()
	_, check, _ := strings.Cut(manualBlock(t, "yaml"), "web: ")
	return replaceOnce(t, strings.TrimSpace(check), "connection_limit: 8192", "connection_limit: 80")
}

// nginxOverload runs the manual's nginx with a lower limit, and with HTTP on the lab's first port.
func nginxOverload(check string, workers, connections int, place placement) overload {
	start := func(p *pair, n *lab.Node) {
		prefix, _ := place(n)
		config := manualBlock(p.t, "nginx fragment")
		config = replaceOnce(p.t, config, "worker_processes 2", fmt.Sprint("worker_processes ", workers))
		config = replaceOnce(p.t, config, "worker_connections 4096", fmt.Sprint("worker_connections ", connections))
		config = replaceOnce(p.t, config, vip+":80 ", firstPort+" ")
		config = replaceOnce(p.t, config, "http {", "pid /run/nginx.pid;\nhttp {\n  access_log off;")
		if strings.Contains(check, "self:") {
			config = strings.ReplaceAll(config, vip+":", "")
		}
		n.Sysctl("net.ipv4.ip_nonlocal_bind", "1")
		n.WriteFile("/tmp/nginx.conf", config)
		n.Must("mkdir", "-p", "/var/lib/nginx", "/var/log/nginx")
		n.Must("sh", "-c", prefix+"nginx -e /tmp/nginx.log -c /tmp/nginx.conf >/tmp/nginx.out 2>&1 || { cat /tmp/nginx.out; exit 1; }")
	}
	begin := func(p *pair) func() {
		slow := p.hold(firstPort, 2, "GET / HTTP/1.1\r\n") // requests that never end
		crowd := p.hold(secondPort, 2*workers*connections, "")
		return func() { slow(); crowd() }
	}
	newClient := func(p *pair) *lab.Prober { return p.client.Probe(secondPort, 100*time.Millisecond) }
	return overload{check: check, program: "nginx", start: start, terminals: secondPort, newClient: newClient, begin: begin}
}

func crowdAt(address string) func(*pair) func() {
	return func(p *pair) func() { return p.hold(address, smallMaxconn, "") }
}

func crowdAtOtherFrontend(p *pair) (end func()) { return p.hold(secondPort, globalMaxconn, "") }

// hold opens connections, whether or not the proxy keeps them, and sends a text on each.
func (p *pair) hold(address string, count int, text string) (release func()) {
	p.t.Helper()
	var held []net.Conn
	release = func() {
		for _, conn := range held {
			conn.Close()
		}
	}
	p.t.Cleanup(release)
	for range count {
		conn, err := p.client.Dial(netip.MustParseAddrPort(address), patience)
		if err != nil {
			p.t.Fatal(err)
		}
		held = append(held, conn)
		if text == "" {
			continue
		}
		if _, err := io.WriteString(conn, text); err != nil {
			p.t.Fatal(err)
		}
	}
	return release
}
