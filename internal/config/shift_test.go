package config

import (
	"strings"
	"testing"
)

func TestRampIsRefusedWhereItCannotWork(t *testing.T) {
	for keys, want := range map[string]string{
		"failback: {ramp: 5m}":                  "",
		"failback: {ramp: 2s}":                  "at least 10s",
		"failback: {ramp: -1m}":                 "failback.ramp",
		"failback: {ramp: 5m, mode: never}":     "no effect with mode: never",
		"failback: {ramp: 5m}, via: [kernel]":   "(OSPF) carry no weights",
		"failback: {ramp: 5m}, announcers: all": "needs announcers: 1",
	} {
		_, err := Parse("rhid.yaml", []byte(`
bgp: {asn: 65010}
nodes: [{name: a, address: 10.1.0.1, routers: [{address: 10.1.0.2, asn: 65000}]}]
services: [{name: atm, vips: [10.255.0.10/32], check: {type: tcp, address: "a:80"}, `+keys+"}]\n"), nil)
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}
