package model

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/config"
)

func TestAnsweringUDPPorts(t *testing.T) {
	const file = `
cluster: {name: test, insecure: true}
bgp: {asn: 65001}
sites: [{name: a, routers: [{address: 10.0.0.254, asn: 65000}]}]
nodes: [{name: lb-1, id: 1, site: a, address: 10.0.0.1}]
checks:
  echo: {type: udp, address: "self:7", send: hello}
  syslog: {type: udp, address: "self:514", send: hello, silence: ok}
  closed: {type: udp, address: "self:69", send: hello, invert: true}
  web: {type: tcp, address: "self:443"}
  dns: {type: dns, address: "self:53", query: example.org}
  dns-tcp: {type: dns, address: "self:53", query: example.org, transport: tcp}
  radius: {type: radius, request: status, secret: secret}
services: [{name: s, vips: [192.0.2.1/32], %s}]
`
	for keys, want := range map[string][]uint16{
		"check: {all: [syslog, closed, web, dns-tcp]}":                                         nil,
		"check: {any: [dns, echo, syslog]}":                                                    {7, 53},
		`check: radius, servers: {addresses: ["10.0.1.1:1812", "10.0.1.2:1812", "self:1645"]}`: {1645, 1812},
	} {
		cfg, err := config.Parse("rhid.yaml", fmt.Appendf(nil, file, keys), nil)
		if err != nil {
			t.Fatal(err)
		}
		m, err := New(cfg, "lb-1", Extra{})
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, m.Services[0].AnsweringUDPPorts()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", keys, diff)
		}
	}
}
