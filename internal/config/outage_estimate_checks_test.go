package config

import "testing"

func TestMissesHang(t *testing.T) {
	const text = `
bgp: {asn: 65010}
sites: [{name: east, routers: [{address: 10.1.0.1, asn: 65000}]}]
nodes: [{name: lb-1, site: east, address: 10.1.0.11}]
checks:
  process: {type: process, name: haproxy}
  link: {type: interface, device: eth0}
  page: {type: http, address: "self:80"}
services:
  - name: web
    vips: [10.255.0.10/32]
    `
	for keys, want := range map[string]bool{
		"check: process":                true,
		"check: {all: [process, link]}": true,
		"check: {all: [process, page]}": false,
		"check: process\n    preference: {nodes: {lb-1: 100}, penalties: {page: 20}}": false,
	} {
		cfg, err := Parse("rhid.yaml", []byte(text+keys+"\n"), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := cfg.MissesHang(&cfg.Services[0]); got != want {
			t.Errorf("%s: got %t", keys, got)
		}
	}
}
