package model

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"rhid/internal/config"
)

func TestTunnelReachesOnlyTheOwnLANUnlessTheFileAsks(t *testing.T) {
	const text = `cluster: {insecure: true}
sites: [{name: east}, {name: west}]
nodes:
  - {name: a1, site: east, address: 10.1.0.11}
  - {name: a2, site: east, address: 10.1.0.12}
  - {name: a3, site: east, address: 10.1.1.13}
  - {name: b1, site: west, address: 10.1.0.21}
services: [{name: atm, vips: [10.255.0.10/32], via: [kernel], check: {type: tcp, address: "self:80"}, %s}]
`
	lan := netip.MustParsePrefix("10.1.0.0/24")
	for name, tt := range map[string]struct {
		keys string
		lan  netip.Prefix
		want []string
	}{
		"only the facts":           {"", lan, []string{"a2"}},
		"an address on a loopback": {"", netip.Prefix{}, nil},
		"no standby on the LAN":    {"order: [a1, b1]", lan, nil},
		"refused":                  {"keep_connections: false", lan, nil},
		"asked":                    {"keep_connections: true", netip.Prefix{}, []string{"a2", "a3", "b1"}},
	} {
		cfg, err := config.Parse("rhid.yaml", fmt.Appendf(nil, text, tt.keys), nil)
		if err != nil {
			t.Fatal(err)
		}
		m, err := New(cfg, "a1", Extra{LAN: tt.lan})
		if err != nil {
			t.Fatal(err)
		}
		var admitted []string
		for _, peer := range m.DesiredForwarding(nil).Peers {
			admitted = append(admitted, peer.Name)
		}
		if got := m.Services[0].TunnelPeers; !slices.Equal(got, tt.want) || !slices.Equal(admitted, tt.want) {
			t.Errorf("%s: the service has the peers %v and the tunnel %v, want %v", name, got, admitted, tt.want)
		}
	}
}
