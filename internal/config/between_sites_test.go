package config

import (
	"fmt"
	"testing"
)

func TestMayNeedBFDBetweenSites(t *testing.T) {
	const file = `
cluster: {insecure: true}
bgp: {asn: 65010}
sites: [{name: a, routers: [{address: 10.1.0.1, asn: 65000}]}, {name: b, routers: [{address: 10.2.0.1, asn: %d}]}]
nodes: [{name: a1, site: a, address: 10.1.0.11}, {name: a2, site: a, address: 10.1.0.12}, {name: b1, site: b, address: 10.2.0.11}]
services: [{name: atm, vips: [10.255.0.10/32], check: {type: tcp, address: "self:80"}, %s}]
`
	for name, tt := range map[string]struct {
		asn  int
		keys string
		want bool
	}{
		"two ASes":                    {65100, "main: a1", true},
		"one AS":                      {65000, "main: a1", false},
		"no prepends":                 {65100, "prepend: 0", false},
		"an active node in each site": {65100, "scope: site", false},
		"nodes of one site":           {65100, "order: [a1, a2]", false},
	} {
		cfg, err := Parse("rhid.yaml", fmt.Appendf(nil, file, tt.asn, tt.keys), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := cfg.MayNeedBFDBetweenSites(); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
