package model

import (
	"testing"

	"rhid/internal/config"
)

func TestOurASFollowsLocalASN(t *testing.T) {
	cfg, err := config.Parse("rhid.yaml", []byte(`bgp: {asn: 65010}
cluster: {insecure: true}
nodes:
  - {name: lb1, address: 10.1.0.11, routers: [{address: 10.1.0.1, asn: 65010, local_asn: 65021}]}
  - {name: lb2, address: 10.1.0.12, routers: [{address: 10.1.0.1, asn: 65010, local_asn: 65022}]}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := New(cfg, "lb1", Extra{})
	if err != nil {
		t.Fatal(err)
	}
	for origin, want := range map[uint32]bool{65021: true, 65022: true, 65010: false} {
		if got := m.OurAS([]uint32{65010, origin}); got != want {
			t.Errorf("origin AS %d: got %v, want %v", origin, got, want)
		}
	}
}
