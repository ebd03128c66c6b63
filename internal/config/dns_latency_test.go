package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestDNSLatency(t *testing.T) {
	const telecom = "{site: beijing, link: bj-telecom, addresses: [203.0.113.11]}"
	for _, tt := range []struct{ prefer, section, want string }{
		{"region", "sources: [" + telecom + "]", "paths []"},
		{"latency", "", "paths [beijing shanghai]"},
		{"isp, latency", "sources: [" + telecom + "]", "paths [beijing/bj-telecom shanghai]"},
		{"latency", "sources: [" + telecom + ", " + telecom + "]", "a source for beijing/bj-telecom already"},
		{"latency", "sources: [{site: bejing, addresses: [203.0.113.11]}]", `did you mean "beijing"`},
		{"latency", "sources: [{site: beijing, link: sh-telecom, addresses: [203.0.113.11]}]", "would use beijing/sh-telecom"},
		{"latency", "sources: [{site: beijing, addresses: [0.0.0.0]}]", "resolvers cannot reply"},
		{"latency", "sources: [{site: beijing, addresses: []}]", "addresses: "},
		{"latency", "deny: [10.0.0.1/8]", "10.0.0.0/8"},
		{"latency", "margin: 100%", "below 100%"},
		{"latency", "max_resolvers: 2001", "2000"},
	} {
		cfg, err := parseDNSExample("bj", "[region, isp]", "["+tt.prefer+"]", `listen: ["self:53"]`, "latency: {"+tt.section+"}")
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint("paths ", cfg.DNS.LatencyPaths())
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("prefer %s with %q: %s, want %s", tt.prefer, tt.section, got, tt.want)
		}
	}
}
