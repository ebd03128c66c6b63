package config

import (
	"fmt"
	"strings"
	"testing"
)

// clusterText is a configuration with one node for each letter of sites.
func clusterText(settings, sites string) string {
	var text strings.Builder
	fmt.Fprintf(&text, "cluster: {insecure: true, %s}\nsites: [{name: a}, {name: b}, {name: c}]\nnodes:\n", settings)
	for i, site := range sites {
		fmt.Fprintf(&text, "- {name: n%d, site: %c, address: 10.0.0.%d}\n", i, site, i+1)
	}
	return text.String()
}

func TestWarnings(t *testing.T) {
	for _, tt := range []struct{ settings, sites, want string }{
		{"partition: quorum", "aabb", ":1:38: cluster.partition: losing site a or b leaves no majority (2 of 4 nodes)"},
		{"partition: quorum", "aabbb", "losing site b leaves no majority (2 of 5 nodes)"},
		{"partition: quorum", "aabc", "losing site a leaves"},
		{"partition: quorum", "aa", "losing either node"},
		{"partition: quorum", "aabbc", ""},
		{"partition: quorum", "aaa", ""},
		{"partition: quorum", "a", ""},
		{"partition: announce", "aabb", ""},
		{"port: 7847", "ab", "cluster.port: 7847 is also the default probe_port"},
		{"port: 7847, path_probes: false", "ab", ""},
		{"port: 7847, probe_port: 7848", "ab", ""},
	} {
		got := mustParse(t, clusterText(tt.settings, tt.sites)).Written.Warnings.Error()
		if !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s in sites %s: got %q, want %q", tt.settings, tt.sites, got, tt.want)
		}
	}
}

func TestCheckWarnings(t *testing.T) {
	for options, want := range map[string]string{
		"mysql":                                      "checks.db: every probe is a failed login",
		"mysql, user: a":                             "an account without a password",
		"mysql, user: a, password: b":                "",
		"postgres, user: a":                          "even if the user or the database does not exist",
		"postgres, user: a, password: b":             "",
		"postgres, user: a, query: SELECT 1":         "",
		"radius, secret: s, user: a, expect: reject": "can lock the account",
	} {
		text := clusterText("", "a") + "checks: {db: {address: '10.0.1.1:1', type: " + options + "}}\n"
		got := mustParse(t, text).Written.Warnings.Error()
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", options, got, want)
		}
	}
}

func TestProbePortMustDifferFromGossipPort(t *testing.T) {
	for _, settings := range []string{"probe_port: 7946", "port: 7847, probe_port: 7847"} {
		_, err := Parse("rhid.yaml", []byte(clusterText(settings, "ab")), nil)
		if err == nil || !strings.Contains(err.Error(), "is also cluster.port") {
			t.Errorf("%s: error is %v", settings, err)
		}
	}
}

func TestGossipOnDefaultProbePortCanBeShown(t *testing.T) {
	shown, err := Show(mustParse(t, clusterText("port: 7847", "ab")))
	if err != nil {
		t.Fatal(err)
	}
	if port := mustParse(t, string(shown)).Cluster.Port; port != 7847 {
		t.Errorf("port is %d", port)
	}
}

func TestNameCutOffFromItsWildcard(t *testing.T) {
	for _, tt := range []struct{ names, record, want string }{
		{"", "_acme-challenge.pay.app", "pay.app.g.test. no longer gets the answers of *.app.g.test."},
		{"", "a.b.pay.app", "pay.app.g.test. no longer"},
		{"", "_acme-challenge.app", ""},
		{"", "_acme-challenge.www", ""},
		{", {name: pay.app, services: [atm], answers: [{address: 192.0.2.1, site: a}]}", "_acme-challenge.pay.app", ""},
	} {
		text := pairText("", "", "asn: 65000", "") + `dns: {listen: ["10.0.1.2:53"], zones: [{zone: g.test, nameservers: {ns1: [10.0.1.2]},
  names: [{name: "*.app", services: [atm], answers: [{address: 192.0.2.1, site: a}]}` + tt.names + `],
  records: [{name: ` + tt.record + `, txt: [token]}]}]}`
		if got := mustParse(t, text).Written.Warnings.Error(); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s: got %q, want %q", tt.record, got, tt.want)
		}
	}
}
