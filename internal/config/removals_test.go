package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const protectedFile = `confirm_removals: true
cluster: {insecure: true}
bgp: {asn: 65010}
sites:
  - name: s
    routers:
      - {address: 192.0.2.8, asn: 65000}
      - {address: 192.0.2.9, asn: 65000}
nodes:
  - {name: a, site: s, address: 192.0.2.1}
  - {name: b, site: s, address: 192.0.2.2}
checks: {up: {type: interface, device: lo}}
services:
  - {name: web, vips: [10.255.0.10/32, 10.255.0.11/32], order: [a], check: up}
  - {name: pos, vips: [10.255.0.20/32], check: up}
dns:
  listen: ["self:53", "self:5353"]
  zones:
    - zone: bank.example
      nameservers: {ns1: [192.0.2.53, 192.0.2.54]}
      records: [{name: "@", txt: [one], mx: [10 mail.example.]}]
      names:
        - {name: atm, services: [web], answers: [{address: 192.0.2.80, site: s}, {address: 192.0.2.81, site: s}]}
        - {name: www, services: [web], answers: [{address: 192.0.2.82, site: s}]}
`

func TestRemovalsNameWhatClientsLose(t *testing.T) {
	line := func(part string) string {
		for text := range strings.Lines(protectedFile) {
			if strings.Contains(text, part) {
				return text
			}
		}
		t.Fatalf("no line has %q", part)
		return ""
	}
	_, dns, _ := strings.Cut(protectedFile, "dns:")
	for name, c := range map[string]struct{ edits, want []string }{
		"a setting":         {[]string{"asn: 65010", "asn: 65010, hold: 30s", "txt: [one]", "txt: [two]"}, nil},
		"an addition":       {[]string{"order: [a]", "order: [b, a]", "0.20/32", "0.20/32, 10.255.0.21/32"}, nil},
		"another spelling":  {[]string{"name: www", "name: WWW.bank.example.", "zone: bank.example", "zone: Bank.Example."}, nil},
		"a VIP that moves":  {[]string{", 10.255.0.11/32", "", "0.20/32", "0.20/32, 10.255.0.11/32"}, nil},
		"a service":         {[]string{line("name: pos"), ""}, []string{"service pos", "VIP 10.255.0.20/32 of pos"}},
		"a renamed service": {[]string{"name: pos", "name: till"}, []string{"service pos"}},
		"a mistyped VIP":    {[]string{"0.11/32", "0.19/32"}, []string{"VIP 10.255.0.11/32 of web"}},
		"a node":            {[]string{line("name: b,"), ""}, []string{"node b"}},
		"a standby":         {[]string{"name: pos,", "name: pos, order: [a],"}, []string{"b from the order of pos"}},
		"a router": {
			[]string{line("192.0.2.9"), ""},
			[]string{"the session of a with router 192.0.2.9", "the session of b with router 192.0.2.9"},
		},
		"a router's service": {
			[]string{"192.0.2.9,", "192.0.2.9, services: [web],"},
			[]string{"the route of 10.255.0.20/32 from a to router 192.0.2.9", "the route of 10.255.0.20/32 from b to router 192.0.2.9"},
		},
		"a name":        {[]string{line("name: www"), ""}, []string{"DNS name www.bank.example"}},
		"an answer":     {[]string{", {address: 192.0.2.81, site: s}", ""}, []string{"address 192.0.2.81 of DNS name atm.bank.example"}},
		"a record":      {[]string{", mx: [10 mail.example.]", ""}, []string{"the MX records of bank.example"}},
		"a name server": {[]string{", 192.0.2.54", ""}, []string{"name server 192.0.2.54 of DNS zone bank.example"}},
		"a listener":    {[]string{`, "self:5353"`, ""}, []string{"the DNS listener self:5353"}},
		"all of DNS": {[]string{"dns:" + dns, ""}, []string{
			"DNS zone bank.example", "DNS name atm.bank.example", "DNS name www.bank.example",
			"the TXT records of bank.example", "the MX records of bank.example",
		}},
		"the key":         {[]string{"confirm_removals: true", "confirm_removals: false"}, []string{"the protection of confirm_removals"}},
		"the key's value": {[]string{"removals: true", "removals: false"}, []string{"the protection of confirm_removals"}},
	} {
		running, err := Parse("running.yaml", []byte(protectedFile), nil)
		if err != nil {
			t.Fatal(err)
		}
		next, err := Parse("next.yaml", []byte(strings.NewReplacer(c.edits...).Replace(protectedFile)), nil)
		if err != nil || next.Written.Digest == running.Written.Digest {
			t.Fatalf("%s: the edit is invalid or changes nothing: %v", name, err)
		}
		if diff := cmp.Diff(c.want, Removals(running, next)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
