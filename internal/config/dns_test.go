package config

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const dnsExample = `dns:
  listen: ["self:53"]
  clients: {file: /etc/rhid/clients.csv}      # prefix, region, ISP; or mmdb: FILE
  regions: {north: [beijing, shanghai], south: [shanghai, beijing]}
  zones:
    - zone: gslb.bank.example
      nameservers: {ns1: [203.0.113.53], ns2: [198.51.100.53]}
      names:
        - name: ebank
          ttl: 30s
          services: [web, app]
          prefer: [region, isp]               # or [isp, region]
          answers:
            - {address: 203.0.113.10, site: beijing, isp: telecom, link: bj-telecom, weight: 70}
            - {address: 198.51.100.10, site: shanghai, isp: telecom, link: sh-telecom, weight: 30}
        - {name: ebank2, backup_of: ebank}
cluster: {insecure: true}
sites:
  - {name: beijing, links: [{name: bj-telecom, check: {type: icmp, address: 203.0.113.1}}]}
  - {name: shanghai, links: [{name: sh-telecom, check: {type: icmp, address: 198.51.100.1}}]}
  - {name: wuhan}
nodes: [{name: bj, site: beijing, address: 10.1.0.1}, {name: sh, site: shanghai, address: 10.2.0.1}]
services:
  - {name: web, check: {type: tcp, address: "self:80"}}
  - {name: app, check: {type: tcp, address: "self:81"}}
`

func parseDNSExample(node string, replacements ...string) (*Config, error) {
	return currentDefaults.parse("rhid.yaml", []byte(strings.NewReplacer(replacements...).Replace(dnsExample)), node, nil, nil)
}

func TestDNSShowAndDiff(t *testing.T) {
	old, oldErr := parseDNSExample("bj")
	next, err := parseDNSExample("bj", "ttl: 30s", "trickle: 0.5%", "weight: 30", "weight: 0")
	if err = errors.Join(oldErr, err); err != nil {
		t.Fatal(err)
	}
	if _, err := Show(next); err != nil {
		t.Error(err)
	}
	const name = "dns.zones.gslb.bank.example.names.ebank."
	if diff := cmp.Diff([]string{name + "answers.#2.weight: 30 -> 0", name + `trickle: (none) -> "0.5%"`}, Diff(old, next)); diff != "" {
		t.Error(diff)
	}
}

func TestOnlyHostKeysOfDNSMayVaryByNode(t *testing.T) {
	for old, mayVary := range map[string]bool{"self:53": true, "gslb.bank.example": false} {
		varying := map[bool]string{true: "self:5${n}", false: "z${n}.example"}[mayVary]
		edits := []string{old, varying, "name: bj,", "name: bj, vars: {n: 1},", "name: sh,", "name: sh, vars: {n: 2},"}
		bj, bjErr := parseDNSExample("bj", edits...)
		sh, err := parseDNSExample("sh", edits...)
		if err = errors.Join(bjErr, err); err != nil {
			t.Fatal(err)
		}
		if same := bj.Written.Shared["dns"] == sh.Written.Shared["dns"]; same != mayVary {
			t.Errorf("%s: equal digests: %v", varying, same)
		}
	}
}

func TestDNSErrors(t *testing.T) {
	for _, tt := range []struct{ old, new, line, message string }{
		{"self:53", "ns1:53", "2", "not an IP address and port"},
		{`listen: ["self:53"]`, "socket: /run/rhid/rhid.sock", "2", "also a socket in control"},
		{`listen: ["self:53"]`, "shed: {step: 0.5%}", "2", "whole percentage"},
		{"{file:", "{mmdb: /a, file:", "3", "either file or mmdb"},
		{"/etc/rhid/", "", "3", "absolute path"},
		{"clients: {", "# {", "4", "no effect without clients"},
		{"south:", "North:", "4", "case-insensitive"},
		{"[beijing,", "[bejing,", "4", `did you mean "beijing"`},
		{"gslb.bank", "gslb..bank", "6", "not a domain name"},
		{"[203.0.113.53]", "[]", "7", "needs an address"},
		{"30s", "1500ms", "10", "whole seconds"},
		{"[web, app]", "[web, app, db]", "11", `no service "db"`},
		{"[web, app]", "[web]", "25", "vips: is required, unless a name"},
		{"[region, isp]", "[isp, isp]", "12", "listed twice"},
		{"203.0.113.10", "0.0.0.0", "14", "clients cannot connect"},
		{"link: bj-telecom", "link: bj-telcom", "14", `did you mean "bj-telecom"`},
		{"link: sh-telecom", "link: bj-telecom", "15", "link of site beijing"},
		{"shanghai, isp: telecom, link: sh-telecom", "wuhan", "15", "has a node in wuhan"},
		{"ebank2", "EBANK", "16", "already"},
		{"ebank2", "ns1", "16", "already"},
		{"ebank2", "网银", "16", "Punycode"},
		{"ebank2", "m.gslb.bank.example", "16", "leave the zone out"},
		{"ebank2", "m.example.", "16", "outside the zone"},
		{"of: ebank", "of: ebank2", "16", "no name with answers"},
		{"of: ebank", "of: ebank, trickle: 1%", "16", "cannot be combined"},
		{"name: web,", "name: web, keep_connections: true,", "24", "needs vips"},
	} {
		_, err := parseDNSExample("bj", tt.old, tt.new)
		var errs Errors
		single := errors.As(err, &errs) && len(errs) == 1
		if !single || !strings.HasPrefix(err.Error(), "rhid.yaml:"+tt.line+":") || !strings.Contains(err.Error(), tt.message) {
			t.Errorf("%s: got %v, want one error in line %s with %q", tt.new, err, tt.line, tt.message)
		}
	}
}
