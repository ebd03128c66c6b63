package config

import (
	"errors"
	"strings"
	"testing"
)

// An unknown keyword or an out-of-range number is rejected at its key, before a prober is created. Values
// at the bounds are accepted.
func TestBoundsOfOptions(t *testing.T) {
	tests := []struct{ options, key, wrong, right string }{
		{"type: tcp, expect: x", "match", "suffix", "prefix"},
		{"type: udp, send: x", "silence", "golden", "ok"},
		{"type: icmp", "count", "101", "3"},
		{"type: icmp", "max_loss", "100", "99"},
		{"type: icmp", "max_rtt", "-1ns", "1ms"},
		{"type: smtp", "tls", "maybe", "starttls"},
		{"type: ftp", "tls", "implicit", "explicit"},
		{"type: radius, secret: s, user: u", "request", "acct", "access"},
		{"type: radius, secret: s, user: u", "auth", "eap", "chap"},
		{"type: radius, secret: s, user: u", "expect", "nothing", "any"},
		{"type: dns, query: a.example", "record", "ANY", "TXT"},
		{"type: dns, query: a.example", "expect_rcode", "FINE", "REFUSED"},
		{"type: dns, query: a.example", "transport", "doh", "tcp"},
		{"type: dns, query: a.example, expect: [10.0.0.1]", "match", "prefix", "exact"},
		{"type: dns", "query", `""`, "a.example"},
		{"type: iso8583", "header", "x", "ascii4"},
		{"type: iso8583", "encoding", "ebcdic", "bcd"},
		{"type: iso8583", "bitmap", "x", "hex"},
		{"type: ldap", "tls", "ssl", "ldaps"},
		{"type: tls", "warn_days", "-2", "-1"},
		{"type: tls, warn_days: -1", "fail_days", "3651", "3650"},
		{"type: held", "keepalive", "2h", "1h"},
		{"type: haproxy", "backend", `""`, "a"},
		{"type: haproxy, backend: a", "min_weight", "101", "100"},
		{"type: haproxy, backend: a", "min_servers", "4097", "4096"},
		{"type: haproxy, backend: a", "max_5xx", "-1", "99"},
		{"type: haproxy, backend: a", "max_errors", "100", "99"},
		{"type: haproxy, backend: a", "max_queue", "-1", "0"},
		{"type: haproxy, backend: a", "over", "2h", "1h"},
		{"type: haproxy-rate", "backend", `""`, "a"},
		{"type: tcp-diag", "count", "bytes", "segments"},
		{"type: capture, device: lo", "count", "bytes", "windows"},
		{"type: capture, device: lo", "sample", "2048", "1024"},
		{"type: capture, device: lo", "max_packets", "1000001", "1000000"},
		{"type: exec, command: [/bin/true]", "warning_is", "maybe", "fail"},
		{"type: file, path: /x", "max_age", "-1ns", "1m"},
		{"type: process, name: x", "min", "-1", "2"},
		{"type: unit, unit: a.service", "states", "[up]", "[active, failed]"},
		{"type: interface", "device", `""`, "eth0"},
		{"type: route", "prefix", `""`, "10.0.0.0/8"},
		{"type: route, prefix: 10.0.0.0/8", "table", "-1", "4294967295"},
		{"type: route, prefix: 10.0.0.0/8", "protocol", "256", "255"},
		{"type: load", "cpu", "101", "100"},
		{"type: load", "memory", "-1", "99"},
		{"type: load", "files", "200", "1"},
		{"type: load", "conntrack", "-5", "80"},
	}
	for _, tt := range tests {
		errs := func(value string) Errors {
			text := apply(t, []edit{{"{type: http, interval: 1s}", "{" + tt.options + ", " + tt.key + ": " + value + ", address: self}"}})
			_, err := Parse("rhid.yaml", []byte(text), fakeFiles)
			var out Errors
			if err != nil && !errors.As(err, &out) {
				t.Fatal(err)
			}
			return out
		}
		var at []string
		for _, e := range errs(tt.wrong) {
			at = append(at, e.Path)
		}
		if text := strings.Join(at, " "); !strings.Contains(text, "checks.web."+tt.key) {
			t.Errorf("%s: %s %s: errors at %q", tt.options, tt.key, tt.wrong, text)
		}
		for _, e := range errs(tt.right) {
			if strings.HasPrefix(e.Path, "checks.web."+tt.key) {
				t.Errorf("%s: %s %s: %v", tt.options, tt.key, tt.right, e)
			}
		}
	}
}
