package config

import (
	"strings"
	"testing"
)

func TestAddressTargets(t *testing.T) {
	const file = `
cluster: {insecure: true}
sites: [{name: a}, {name: b}]
nodes: [{name: a1, site: a, address: 10.1.0.1}, {name: b1, site: b, address: 10.2.0.1}]
services: [SERVICES]
dns:
  zones:
    - zone: example
      nameservers: {ns1: [192.0.2.53], ns2: [198.51.100.53], ns3: [203.0.113.53]}
      names:
        - {name: www, services: [web], answers: &answers [{address: 192.0.2.1, site: a}, {address: 198.51.100.1, site: b}]}
        - {name: same, services: [web], answers: *answers}
`
	const (
		web        = `{name: web, check: {type: tcp, address: "self:80"}`
		front      = web + `}, {name: front, vips: [198.51.100.1/32], via: [kernel], ports: [443], check: {type: tcp, address: "self:80"}`
		echo       = "198.51.100.1:0(control) "
		nameServer = " 198.51.100.53:53(control)"
	)
	for services, want := range map[string]string{
		web + `}`:                     echo + "198.51.100.1:80" + nameServer,
		web + `, ports: [8443, 443]}`: echo + "198.51.100.1:443 198.51.100.1:8443" + nameServer,
		front + `, order: [b1]}`:      echo + "198.51.100.1:443" + nameServer,
		front + `}`:                   "198.51.100.1:443(front)",
		`{name: web, check: {type: tcp}, servers: {addresses: ["self:443"]}}`: echo + "198.51.100.1:443" + nameServer,
		`{name: web, check: {type: file, path: /run/up}}`:                     "",
	} {
		cfg, err := Parse("rhid.yaml", []byte(strings.Replace(file, "SERVICES", services, 1)), nil)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, target := range cfg.AddressTargets("a") {
			text := target.To.String()
			if target.IsControl {
				text += "(control)"
			} else if target.Service != "" {
				text += "(" + target.Service + ")"
			}
			got = append(got, text)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %q", services, got, want)
		}
	}
}
