package config

import (
	"fmt"
	"strings"
	"testing"
)

const forwardingConfig = `cluster: {insecure: true}
nodes: [{name: a, address: 10.1.0.1}, {name: b, address: 10.1.0.2}]
services: [{name: atm, vips: [10.255.0.10/32], via: [kernel], check: {type: tcp, address: "self:80"}, %s}]
%s
`

func TestBadForwardingSettingsAreRefused(t *testing.T) {
	for _, tt := range []struct{ service, top, want string }{
		{"keep_connections: true, keep_connections_for: 0s", "", "keep_connections_for"},
		{"keep_connections: true", "forwarding: {port: 7946}", "also cluster.port"},
		{"keep_connections: true", "forwarding: {port: 7847}", "also cluster.probe_port"},
		{"keep_connections: true", "forwarding: {mark_bit: 31}", "mark_bit"},
	} {
		_, err := Parse("rhid.yaml", fmt.Appendf(nil, forwardingConfig, tt.service, tt.top), nil)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

func TestForwardingDefaults(t *testing.T) {
	absent := mustParse(t, fmt.Sprintf(forwardingConfig, "", ""))
	empty := mustParse(t, fmt.Sprintf(forwardingConfig, "", "forwarding: {}"))
	if absent.Tunnel() != *empty.Forwarding {
		t.Errorf("without the section: %+v, with an empty one: %+v", absent.Tunnel(), empty.Forwarding)
	}
}

func TestWhichNodesMayKeepConnections(t *testing.T) {
	const text = `cluster: {insecure: true}
sites: [{name: east, routers: [%s]}, {name: west, routers: [{address: 10.2.0.1, asn: 65002}]}]
nodes:
  - {name: a1, site: east, asn: 65100, address: 10.1.0.11, routers: [%s]}
  - {name: a2, site: east, asn: 65100, address: 10.1.0.12, routers: [%s]}
  - {name: b1, site: west, asn: 65100, address: 10.2.0.11}
services: [{name: atm, vips: [10.255.0.10/32], check: {type: tcp, address: "self:80"}, %s}]
%s
`
	const shared = "{address: 10.1.0.1, asn: 65001}"
	for name, tt := range map[string]struct {
		site, a1, a2, service, top string
		withinSite, betweenSites   bool
	}{
		"only the facts":        {site: shared, withinSite: true},
		"asked":                 {site: shared, service: "keep_connections: true", withinSite: true, betweenSites: true},
		"refused":               {site: shared, service: "keep_connections: false"},
		"only UDP":              {site: shared, service: "udp_ports: [53]"},
		"the port is taken":     {site: shared, top: "forwarding: {port: 7946}"},
		"a routed link to each": {a1: "{address: 10.1.1.0, asn: 65001}", a2: "{address: 10.1.2.0, asn: 65001}"},
	} {
		cfg := mustParse(t, fmt.Sprintf(text, tt.site, tt.a1, tt.a2, tt.service, tt.top))
		withinSite := cfg.MayKeepConnections(&cfg.Services[0], "a1", "a2")
		betweenSites := cfg.MayKeepConnections(&cfg.Services[0], "a1", "b1")
		if withinSite != tt.withinSite || betweenSites != tt.betweenSites || cfg.KeepsConnections() != tt.withinSite {
			t.Errorf("%s: within the site %t, between the sites %t, anywhere %t", name, withinSite, betweenSites, cfg.KeepsConnections())
		}
	}
}
