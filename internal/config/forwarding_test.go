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
		{"keep_connections_for: 1h", "", "add keep_connections: true"},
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
