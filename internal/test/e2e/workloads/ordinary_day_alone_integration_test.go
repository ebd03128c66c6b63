//go:build integration

package workloads

import (
	"fmt"
	"net"
	"slices"
	"testing"
	"time"
)

const (
	ms  = time.Millisecond
	sec = time.Second

	// After a reload, HAProxy takes a server out at its first failed check. A workload whose servers must stay up avoids these times.
	firstReload  = 45 * sec
	secondReload = 90 * sec
	// The workloads' events end by the second reload, which leaves time for a late page.
	dayLength = 110 * sec
)

// TestOrdinaryDayBehindHAProxy runs what banks' proxies, servers and clients do every day. None of it may move a service,
// reset a terminal, page anybody without a cause, or be reported as an outage that no client has had.
func TestOrdinaryDayBehindHAProxy(t *testing.T) {
	t.Parallel()
	l := startLab(t, slices.Concat(usualFiles(), mistakenClients(), absentServers(), floods()))
	l.run(dayLength, func() {
		l.at(firstReload)
		l.reloadProxies()
		l.at(secondReload)
		l.reloadProxies()
	})
	l.judge(func(t *testing.T, o outcome) {
		o.wantNoMove(t)
		o.wantPage(t)
		o.wantFates(t)
		o.wantTrueReport(t)
	})
}

// Parts of the workloads' proxies.
const (
	oneServer  = "server $S1:9000 check"
	twoServers = oneServer + "\n server $S2:9000 check"

	// slowChecks has HAProxy's own timers in place of those of `rhid init`.
	slowChecks = `
		default-server inter 2s fastinter 2s downinter 2s fall 3 rise 2
		`
	// healthPage checks a page on a port of its own, and not the clients' port.
	healthPage = `
		option httpchk GET /health
		default-server port 9001
		`
)

// steady is the ordinary traffic of a service.
var steady = crowd{every: 500 * ms}

func usualFiles() []workload {
	return []workload{{
		name:  "idle",
		proxy: twoServers,
	}, {
		name:   "tls-passthrough",
		proxy:  "balance leastconn\n server $S1:9443 check\n server $S2:9443 check",
		crowds: []crowd{{every: sec, tls: true}},
	}, {
		name:  "redirect-to-tls",
		ports: []int{443, 80},
		proxy: `mode http
			http-request redirect scheme https unless { ssl_fc }
			http-request deny if { path_beg /admin }
			` + twoServers,
		crowds: []crowd{{every: sec}, {every: 200 * ms, port: 80}, {every: sec, path: "/admin", expects: allMisfire}},
	}, {
		name: "sticky-cookie",
		proxy: `mode http
			cookie SERVER insert indirect nocache
			server $S1:9000 check cookie one
			server $S2:9000 check cookie two`,
		crowds: []crowd{{every: 200 * ms, header: "Cookie: SERVER=two"}},
		events: func(s *service) { s.at(10 * sec); s.serversAt("a", appPort, 2).refuse(15 * sec) },
	}, {
		name:   "sticky-source",
		proxy:  "stick-table type ip size 1k expire 1h\n stick on src\n" + twoServers,
		crowds: []crowd{steady},
		events: releaseInTurn(2),
	}, {
		name:   "short-queue",
		proxy:  "mode http\n default-server maxconn 8\n" + twoServers,
		crowds: []crowd{{every: 20 * sec, atOnce: 25, path: "/slow"}},
	}, {
		name:   "servers-without-port",
		ports:  []int{80, 81},
		proxy:  "server $S1 check port 80\n server $S2 check port 80",
		crowds: []crowd{steady, {every: 2 * sec, port: 81}},
		events: func(s *service) { s.at(10 * sec); s.serversAt("a", 81, 1).refuse(20 * sec) },
	}, {
		name: "reserve-switched-off",
		proxy: `mode http
			use_backend $NAME-reserve if { nbsrv($NAME) eq 0 }
			` + twoServers + `
			backend $NAME-reserve
			mode http
			server $S3:9000 check`,
		check:  `backend_ports: ["$NAME:80", "$NAME-reserve:80"]`,
		crowds: []crowd{steady},
		events: func(s *service) {
			s.at(5 * sec)
			slices.Concat(s.serversAt("a", appPort, 3), s.serversAt("b", appPort, 3)).refuse(70 * sec)
		},
	}}
}

func mistakenClients() []workload {
	// HAProxy cannot verify a server's certificate for a wrong name, and counts that as a failure to connect.
	const verifiesHost = `mode http
		timeout connect 3s
		retries 3
		default-server inter 3s ssl verify required ca-file $CERTIFICATE sni req.hdr(host)
		server $S1:9443 check
		server $S2:9443 check`
	const retriesErrors = "mode http\n retries 3\n retry-on all-retryable-errors\n" + twoServers
	const withCertbot = `mode http
		use_backend $NAME-certbot if { path_beg /.well-known/ }
		` + twoServers + `
		backend $NAME-certbot
		mode http
		server certbot 127.0.0.1:8888`
	const certbotPorts = `backend_ports: ["$NAME:80", "$NAME-certbot:80"]`
	challenge := crowd{every: 50 * sec, from: 5 * sec, to: secondReload, path: "/.well-known/acme-challenge/x", expects: allMisfire}
	wrongHost := func(from time.Duration) crowd {
		return crowd{every: 333 * ms, from: from, to: from + 25*sec, host: "10.255.0.1", expects: allMisfire}
	}
	return []workload{{
		name:   "wrong-host",
		proxy:  verifiesHost,
		crowds: []crowd{{every: 100 * ms, to: 30 * sec}, wrongHost(5 * sec)},
	}, {
		name:   "wrong-host-only-source",
		proxy:  "source $SOURCE\n" + verifiesHost,
		access: onlySource,
		crowds: []crowd{wrongHost(30 * sec)},
	}, {
		name:   "wrong-host-only-user",
		proxy:  verifiesHost,
		access: onlyProxysUser,
		crowds: []crowd{wrongHost(60 * sec)},
	}, {
		name:   "certbot",
		proxy:  withCertbot,
		check:  certbotPorts,
		crowds: []crowd{steady, challenge},
	}, {
		name:   "certbot-at-night",
		proxy:  withCertbot,
		check:  certbotPorts,
		crowds: []crowd{challenge},
	}, {
		name:   "broken-page",
		proxy:  retriesErrors,
		crowds: []crowd{steady, {every: 500 * ms, from: 5 * sec, to: 40 * sec, path: "/broken", expects: allMisfire}},
	}, {
		name:   "flaky-page",
		proxy:  retriesErrors,
		crowds: []crowd{{every: 25 * ms, from: 60 * sec, to: 85 * sec, path: "/flaky"}},
	}, {
		name:   "scanners-tcp",
		proxy:  twoServers,
		crowds: scanners(),
	}, {
		name:   "scanners-http",
		proxy:  "mode http\n timeout http-request 2s\n" + twoServers,
		crowds: scanners(),
	}}
}

// scanners reset their connections, send nonsense, or send nothing.
func scanners() []crowd {
	return []crowd{
		{every: 10 * sec, atOnce: 50, instead: func(conn net.Conn) error { return conn.(*net.TCPConn).SetLinger(0) }},
		{every: sec, instead: func(conn net.Conn) error { _, err := fmt.Fprint(conn, "SSH-2.0-scanner\r\n\r\n"); return err }},
		{every: sec, to: secondReload, instead: func(net.Conn) error { time.Sleep(3 * sec); return nil }},
	}
}

func absentServers() []workload {
	const threeServers = twoServers + "\n server $S3:9000 check"
	return []workload{{
		name:   "rolling-release",
		proxy:  threeServers,
		crowds: []crowd{{every: 200 * ms}},
		events: releaseInTurn(3),
	}, {
		name:   "rolling-release-health-page",
		proxy:  "mode http" + healthPage + threeServers,
		crowds: []crowd{{every: 200 * ms}},
		events: releaseInTurn(3),
	}, {
		name:   "one-server-silent",
		proxy:  twoServers,
		crowds: []crowd{{every: 200 * ms}},
		events: func(s *service) { s.at(10 * sec); s.serversAt("a", appPort, 2).ignore(15 * sec) },
	}, {
		name: "slow-checks-no-redispatch",
		proxy: `timeout connect 5s
			retries 3
			no option redispatch
			default-server inter 10s fastinter 10s fall 3
			` + threeServers,
		crowds: []crowd{{every: 100 * ms, to: secondReload, expects: someFail}},
		events: func(s *service) {
			for _, start := range []time.Duration{8 * sec, 54 * sec} {
				s.at(start)
				s.serversAt("a", appPort, 2).refuse(25 * sec)
			}
		},
	},
		atNight(workload{name: "night", proxy: slowChecks + oneServer}, appPort),
		atNight(workload{name: "night-health-page", proxy: healthPage + oneServer}, appPort),
		atNight(workload{name: "night-one-retry", proxy: "retries 1" + slowChecks + oneServer}, appPort),
		atNight(workload{name: "night-only-source", proxy: "source $SOURCE\n retries 1" + slowChecks + oneServer, access: onlySource}, appPort),
		atNight(workload{name: "night-only-user", proxy: "retries 1" + healthPage + oneServer, access: onlyProxysUser}, appPort),
		atNight(workload{name: "night-without-port", proxy: "retries 1" + healthPage + "server $S1 check"}, 80),
	}
}

// releaseInTurn restarts some servers one after the other, before and after the first reload.
func releaseInTurn(servers int) func(*service) {
	return func(s *service) {
		for _, start := range []time.Duration{10 * sec, 60 * sec} {
			s.at(start)
			for number := 1; number <= servers; number++ {
				s.serversAt("a", appPort, number).refuse(4 * sec)
				time.Sleep(4 * sec)
			}
		}
	}
}

// atNight takes a workload's only server away for 0.75 s, several times. Each time the only client comes, waits for
// the server to speak first, and gives up.
func atNight(w workload, port int) workload {
	const first, every, end = 8 * sec, 23 * sec, secondReload
	awaitGreeting := func(conn net.Conn) error { _, err := conn.Read(make([]byte, 1)); return err }
	w.crowds = []crowd{{every: every, from: first + 30*ms, to: end, patience: 700 * ms, instead: awaitGreeting, expects: someFail}}
	w.events = func(s *service) {
		for start := first; start < end; start += every {
			s.at(start)
			s.serversAt("a", port).stop()
			time.Sleep(750 * ms)
			s.serversAt("a", port).start()
		}
	}
	return w
}

func floods() []workload {
	return []workload{{
		name:   "flood",
		proxy:  twoServers,
		crowds: []crowd{{every: 100 * ms, atOnce: 15, from: 35 * sec, to: 50 * sec}},
	}, {
		name:        "rush-of-sign-ons",
		proxy:       twoServers,
		slowServers: true,
		crowds:      []crowd{{every: 20 * sec, atOnce: 130, from: 15 * sec, to: secondReload}},
	}, {
		// The backlog stays full, so the server ignores most SYNs, including those of rhid.
		name:        "lasting-flood",
		proxy:       healthPage + oneServer,
		slowServers: true,
		crowds:      []crowd{{every: 25 * ms, from: 50 * sec, to: 85 * sec, patience: 3 * sec, expects: someFail}},
	}, {
		// All clients have one address, so they time out in the queue of one server.
		name:   "full-server",
		proxy:  "mode http\n balance source\n timeout queue 2s\n default-server maxconn 4\n" + twoServers,
		crowds: []crowd{{every: 100 * ms, from: 5 * sec, to: 35 * sec, path: "/slow", expects: someFail}},
		page:   "RhidProxyFull",
	}}
}
