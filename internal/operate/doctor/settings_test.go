package doctor

import (
	"slices"
	"testing"

	"rhid/internal/config"
)

func TestBFDBetweenSitesIsSuggested(t *testing.T) {
	cfg, err := config.Parse("rhid.yaml", []byte(`
cluster: {insecure: true}
bgp: {asn: 65010}
sites: [{name: a, routers: [{address: 10.1.0.1, asn: 65000}]}, {name: b, routers: [{address: 10.2.0.1, asn: 65100}]}]
nodes: [{name: a1, site: a, address: 10.1.0.11}, {name: b1, site: b, address: 10.2.0.11}]
services: [{name: atm, vips: [10.255.0.10/32], check: {type: tcp, address: "self:80"}}]
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := summary(Configuration(cfg, "a1", "rhid.yaml")); !slices.Contains(got, "info link-between-sites a1") {
		t.Errorf("got %q", got)
	}
}
