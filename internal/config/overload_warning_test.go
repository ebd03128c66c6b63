package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// overloadText takes the keys of the service.
func overloadText(service string) string {
	return `nodes: [{name: a1, address: 10.0.1.2}]
checks:
  proxy: {type: http, address: "127.0.0.1:8081"}
  pid: {type: process, name: haproxy}
  app: {type: tcp, address: "10.9.1.1:80"}
services:
- {name: atm, vips: [10.255.0.1/32], via: [kernel], ` + service + "}\n"
}

func TestOverloadWarnings(t *testing.T) {
	const (
		socket  = "check: {type: haproxy, socket: /run/h, backend: b"
		watched = `check: {type: tcp, address: "self:81"}`
		proxy   = "rhid.yaml:3:10: checks.proxy: an overload would withdraw service atm from every node in turn: " +
			"a full nginx closes this check's connection or answers 500, as a broken server does; " +
			"set connection_limit to the number of connections that the server can hold, or set all_down: keep"
	)
	for service, want := range map[string]string{
		"check: proxy":                                           proxy,
		"check: proxy, all_down: keep":                           "",
		"check: app":                                             "",
		"check: {all: [app, proxy]}":                             proxy,
		"check: {any: [pid, proxy]}":                             "",
		"check: {at_least: 2, of: [pid, proxy]}":                 proxy,
		"check: {at_least: 2, of: [pid, app, proxy]}":            "",
		`check: {type: tcp, address: "self:80"}`:                 "",
		`check: {type: tls, address: "[::1]:443"}`:               `"atm": check: an overload`,
		`check: {type: http, address: "localhost:80"}`:           "set connection_limit",
		`check: {type: http, address: "10.0.1.2:80"}`:            "set connection_limit",
		`check: {type: http}, servers: {addresses: ["self:80"]}`: "set connection_limit",
		`check: {type: tcp, address: "self:80", invert: true}`:   "",
		`check: {type: held, address: "self:80"}`:                "",
		`check: {type: haproxy, address: "self:1", backend: b}`:  "",
		"check: {type: load, cpu: 90}":                           "overload names",

		`check: {type: udp, address: "self:514", send: x, silence: ok}`:                                "",
		`check: {type: dns, address: "self:53", query: a, transport: tcp}`:                             "drops or delays",
		`check: {type: dns, query: a}, servers: {addresses: ["127.0.0.1:53"]}`:                         "drops or delays",
		`check: {type: dns, address: "10.255.0.1:53", query: a, allow_vip: true}, vip: {bind: always}`: "drops or delays",
		`check: {type: dns, address: "self:53", query: a}, announcers: all`:                            "drops or delays",
		`check: {type: dns, address: "self:53", query: a}, all_down: keep`:                             "",
		`check: {type: dns, address: "10.9.1.1:53", query: a}`:                                         "",

		"check: {score: {up: 60, down: 40, of: [{check: pid}, {check: proxy}]}}":            "",
		"check: {score: {up: 60, down: 40, of: [{check: pid}, {check: proxy, weight: 2}]}}": proxy,

		`check: {type: http, address: "172.17.0.2:80"}`:                           "set connection_limit",
		`check: {type: http, address: "self:80"}`:                                 "set connection_limit",
		`check: {type: capture, address: "self:80", device: lo, may_raise: true}`: "watch the backends",

		`check: {type: http, address: "self:8081"}`:                                             "set connection_limit",
		`check: {type: tcp, address: "self:80", expect: x}`:                                     "set connection_limit",
		`check: {type: http, address: "self:8081", watch_backlog: true, connection_limit: 512}`: "",
		`check: {type: http, address: "self:8404"}`:                                             "",
		`check: {type: http, address: "10.9.1.1:80"}`:                                           "",

		watched:                                           "",
		watched + ", degraded: down":                      "",
		socket + "}, degraded: down":                      "",
		socket + ", max_sessions: 100}":                   "check.max_sessions: an overload",
		socket + ", max_queue: 100}":                      "check.max_queue: an overload",
		socket + ", watch_maxconn: true}, degraded: down": "",
	} {
		got := mustParse(t, overloadText(service)).Written.Warnings.Error()
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", service, got, want)
		}
	}
}

// A new check type needs a row here, which says whether too many clients make it fail on the node that has them.
func TestEveryCheckTypeDecidesOnOverload(t *testing.T) {
	const own = `address: "self:9000"`
	decisions := map[string]struct {
		keys  string
		fails bool
	}{
		// These wait behind the clients.
		"http":     {own, true},
		"https":    {own, true},
		"grpc":     {own, true},
		"iso8583":  {own, true},
		"ldap":     {own, true},
		"postgres": {own + ", user: u, password_file: /p", true},
		"mysql":    {own + ", user: u, password_file: /p", true},
		"tls":      {own, true},
		"smtp":     {own, true},
		"ftp":      {own, true},
		"udp":      {own + ", send: x", true},
		"dns":      {own + ", query: example.com", true},
		"radius":   {own + ", secret_file: /s, request: status", true},
		// These measure the load, or count the clients that it turns away.
		"load":        {"cpu: 90", true},
		"utilisation": {"device: eth0, capacity: 1Gbit", true},
		"tcp-diag":    {own + ", may_raise: true", true},
		"capture":     {own + ", device: lo, may_raise: true", true},
		// The accept queue shows that a server is only full.
		// A full proxy keeps its connections, and answers on its socket. Its error counters judge the servers behind it.
		"tcp":          {own, false},
		"held":         {own, false},
		"haproxy":      {"socket: /run/h, backend: b", false},
		"haproxy-rate": {"socket: /run/h, backend: b, may_raise: true", false},
		// These do not involve the server's clients.
		"icmp":      {"address: self", false},
		"bfd":       {"router: 10.0.1.1", false},
		"file":      {"path: /run/ready", false},
		"process":   {"name: haproxy", false},
		"unit":      {"unit: haproxy.service", false},
		"interface": {"device: eth0", false},
		"route":     {"prefix: 10.9.0.0/16", false},
		// Only the operator knows what these test.
		"exec":   {"command: [/bin/true]", false},
		"report": {"may_raise: true", false},
	}
	const node = "bgp: {asn: 65010}\nnodes: [{name: a1, address: 10.0.1.2, routers: [{address: 10.0.1.1, asn: 65000, bfd: {}}]}]\n"
	for _, typ := range Types() {
		t.Run(typ.Name, func(t *testing.T) {
			decision, decided := decisions[typ.Name]
			if !decided {
				t.Fatal("decide whether an overload fails this type, and add its row")
			}
			text := node + "services: [{name: atm, vips: [10.255.0.1/32], check: {type: " + typ.Name + ", " + decision.keys + "}}]\n"
			if got := mustParse(t, text).Written.Warnings.Error(); strings.Contains(got, "an overload") != decision.fails {
				t.Errorf("got %q, want a warning of overload: %v", got, decision.fails)
			}
		})
	}
}

func TestOverloadWarningNamesSharedCheckOnce(t *testing.T) {
	text := overloadText("check: proxy") + "- {name: pos, vips: [10.255.0.2/32], via: [kernel], check: proxy}\n"
	if got := mustParse(t, text).Written.Warnings; len(got) != 1 {
		t.Errorf("got %v, want one warning", got)
	}
}

func TestOverloadWarningsOfGroupsAndLinks(t *testing.T) {
	group := func(effect string) string {
		return overloadText("check: pid") + "groups: [{name: g, services: [atm], check: proxy, effect: " + effect + "}]\n"
	}
	link := func(effect string) string {
		const node = "address: 10.0.1.2"
		return strings.Replace(overloadText("check: pid"), node, node+", links: [{name: l, check: proxy, effect: "+effect+"}]", 1)
	}
	for text, want := range map[string]bool{group("down"): true, group("standby"): false, link("down"): true, link("alarm"): false} {
		if got := mustParse(t, text).Written.Warnings.Error(); strings.Contains(got, "checks.proxy: an overload") != want {
			t.Errorf("got %q, want a warning: %v, for\n%s", got, want, text)
		}
	}
}

func TestShippedFilesOutlastOverload(t *testing.T) {
	for _, pattern := range []string{"../../packaging/examples/*.yaml", "../../lab/containerlab/*/rhid.yaml"} {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: no files: %v", pattern, err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if got := mustParse(t, string(text)).Written.Warnings.Error(); strings.Contains(got, "an overload") {
				t.Errorf("%s: %s", file, got)
			}
		}
	}
}

func TestWrongLimitWatches(t *testing.T) {
	for check, want := range map[string]string{
		`http, address: "10.9.1.1:80", connection_limit: 512`:                      "add watch_backlog: true",
		`udp, address: "self:53", send: x, watch_backlog: true`:                    "is for checks that connect to a TCP port",
		`tcp-diag, address: "self:80", watch_backlog: true`:                        "is for checks that connect to a TCP port",
		`haproxy, socket: /run/h, backend: b, watch_backlog: true`:                 "is for checks that connect to a TCP port",
		`tcp, address: "self:80", invert: true, watch_backlog: true`:               "cannot be combined with invert",
		`tcp, address: "localhost:80", resolve: all, watch_backlog: true`:          "cannot be combined with resolve: all",
		`haproxy, socket: /run/h, backend: b, frontend: none, watch_maxconn: true`: "needs a frontend",
		`haproxy, socket: /run/h, backend: b, server: s, watch_maxconn: true`:      "needs a frontend",
	} {
		_, err := Parse("rhid.yaml", []byte(overloadText("check: {type: "+check+"}")), nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", check, err, want)
		}
	}
}
