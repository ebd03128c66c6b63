package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestDiffShowsOldAndNewWithoutSecrets(t *testing.T) {
	const (
		atm  = "  - {name: atm, vips: [10.255.0.10/32], servers: {addresses: ['10.9.1.1:8080']}, check: web, failback: {delay: 10s}}\n"
		pos  = "  - {name: pos, vips: [10.255.0.11/32], servers: {addresses: ['10.9.1.1:9090']}, check: web}\n"
		file = `bgp: {asn: 65010}
nodes: [{name: lb1, address: 10.1.0.11, routers: [{name: a, address: 10.1.0.1, asn: 65001}]}]
notify: [{name: chat, webhook: {url: "https://chat.example/secret1"}}]
checks: {web: {type: http}, run: {type: exec, command: [/bin/true, secret2]}}
services:
` + atm + pos
	)
	parseText := func(text string) *Config {
		cfg, err := Parse("rhid.yaml", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		return cfg
	}
	for _, tt := range []struct{ old, next, want string }{
		{"10s", "10000ms", ""},
		{"type: http", "type: http, fall: 3", ""},
		{"type: http", "type: tcp", "checks.web.type: http -> tcp"},
		{"type: http", "type: tcp, expect: hi", "checks.web.type: http -> tcp\nchecks.web.expect: (none) -> hi"},
		{"asn: 65001", "asn: 65001, bfd: {}", "nodes.lb1.routers.a.bfd: (none) -> {}"},
		{"10s", "2m", "services.atm.failback.delay: 10s -> 2m"},
		{"8080", "8088", `services.atm.servers.addresses: ["10.9.1.1:8080"] -> ["10.9.1.1:8088"]`},
		{"secret1", "secret3", `notify.chat.webhook.url: "********" -> "********"`},
		{"secret2", "secret2, secret3", `checks.run.command: ["********"] -> ["********"]`},
		{"type: http", "type: http, headers: {Token: secret3}", `checks.web.headers: (none) -> {Token: "********"}`},
		{"bgp:", "cluster: {port: 7000}\nbgp:", "cluster.port: 7946 -> 7000"},
		{atm + pos, pos + atm, "services: order [atm pos] -> [pos atm]"},
	} {
		got := Diff(parseText(file), parseText(strings.Replace(file, tt.old, tt.next, 1)))
		if diff := cmp.Diff(tt.want, strings.Join(got, "\n")); diff != "" {
			t.Errorf("%q to %q (-want +got):\n%s", tt.old, tt.next, diff)
		}
	}
}
