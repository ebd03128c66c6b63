package model

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/config"
)

// Changes lists what a reload affects, and nothing else.
func TestChangesListsReloadEffects(t *testing.T) {
	const file = `bgp: {asn: 65010}
nodes: [{name: lb1, address: 10.1.0.11, routers: [{name: a, address: 10.1.0.1, asn: 65001}, {name: b, address: 10.1.0.2, asn: 65001}]}]
services:
  - {name: atm, vips: [10.255.0.10/32], servers: {addresses: ["10.9.1.1:1", "10.9.1.2:1"]}, check: {type: tcp}}
  - {name: pos, vips: [10.255.0.11/32], servers: {addresses: ["10.9.1.1:2"]}, check: {type: tcp}}
`
	build := func(text string) *Model {
		t.Helper()
		cfg, err := config.Parse("rhid.yaml", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		m, err := New(cfg, "lb1", Extra{})
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	for _, tt := range []struct {
		old, now string
		want     []string
	}{
		{"", "", nil},
		{"name: b,", "name: b, local_asn: 65020,", []string{"BGP session with b (10.1.0.2) changes"}},
		{"name: b,", "name: b, local_asn: 65010,", nil},
		{"{name: b, address: 10.1.0.2, asn: 65001}", "{name: b, address: 10.1.0.2, asn: 65001, hold: 12s}",
			[]string{"BGP session with b (10.1.0.2) changes"}},
		{", {name: b, address: 10.1.0.2, asn: 65001}", "", []string{"BGP session with b (10.1.0.2) ends"}},
		{`, "10.9.1.2:1"`, `, "10.9.1.3:1"`, []string{"check atm@10.9.1.2:1 ends", "check atm@10.9.1.3:1 is new"}},
		{"10.255.0.11/32", "10.255.0.12/32", []string{"VIP 10.255.0.11/32 of pos ends", "VIP 10.255.0.12/32 of pos is new"}},
		{"check: {type: tcp}}\n  - {name: pos", "check: {type: tcp, fall: 5}, metric: {base: 7}}\n  - {name: pos",
			[]string{"check atm@10.9.1.1:1 changes", "check atm@10.9.1.2:1 changes", "VIP 10.255.0.10/32 of atm changes"}},
	} {
		var got []string
		for _, change := range build(file).Changes(build(strings.Replace(file, tt.old, tt.now, 1))) {
			got = append(got, change.String())
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%q to %q (-want +got):\n%s", tt.old, tt.now, diff)
		}
	}
}

// A node's default ID is its place in the list, and its routes carry that ID.
func TestRetiringANodeChangesNoVIP(t *testing.T) {
	build := func(others string) *Model {
		cfg, err := config.Parse("rhid.yaml", []byte(`cluster: {insecure: true}
nodes: [`+others+`{name: c, address: 10.1.0.13}]
services: [{name: atm, vips: [10.255.0.10/32], via: [kernel], check: {type: interface, device: lo}}]`), nil)
		if err != nil {
			t.Fatal(err)
		}
		m, err := New(cfg, "c", Extra{})
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	const a, b = "{name: a, address: 10.1.0.11}, ", "{name: b, address: 10.1.0.12}, "
	for _, others := range []string{b, ""} {
		if changes := build(a + b).Changes(build(others)); changes != nil {
			t.Errorf("with %q: %q", others, changes)
		}
	}
}
