package routerconf

import (
	"fmt"
	"testing"

	"rhid/internal/config"
)

func TestEqualCostsOfOldFRRAreRefused(t *testing.T) {
	const text = `cluster: {insecure: true}
kernel: {%s}
nodes: [{name: a, address: 10.1.0.1}, {name: b, address: 10.1.0.2}]
services: [{name: atm, vips: [10.255.0.1/32], via: [kernel], check: {type: interface, device: lo}, %s}]
`
	const old = `ospf: {frr_version: "8.4"}`
	for name, tt := range map[string]struct {
		kernel, service string
		options         Options
		isRefused       bool
	}{
		"stated in the file":    {kernel: old, isRefused: true},
		"stated by the flag":    {options: Options{FRRVersion: "8.4"}, isRefused: true},
		"FRR 9.0":               {options: Options{FRRVersion: "9.0"}},
		"tiers":                 {kernel: old + ", next_hop: tier"},
		"equal costs are meant": {kernel: old, service: "metric: {step: 0}"},
		"BIRD on the hosts":     {kernel: old + ", readback: {from: [bird]}"},
		"the router's side":     {kernel: old, options: Options{Side: SideRouter}},
	} {
		cfg, err := config.Parse("rhid.yaml", fmt.Appendf(nil, text, tt.kernel, tt.service), nil)
		if err != nil {
			t.Fatal(err)
		}
		tt.options.Via = config.ViaKernel
		if err := CheckRanksHaveCosts(cfg, tt.options); (err != nil) != tt.isRefused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
