package model

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"rhid/internal/config"
)

// The sockets are plain files here, so no routing daemon answers.
func TestOnlyLateRoutingDaemonIsReported(t *testing.T) {
	const text = `bgp: {asn: 65010}
kernel: {readback: {frr_directory: %[1]q, bird_socket: "%[1]s/bird.ctl", %s}}
nodes: [{name: a, address: 10.0.1.2, routers: [{address: 10.0.1.1, asn: 65000}]}]
services: [{name: atm, vips: [10.255.0.10/32], via: [%s], check: {type: interface, device: lo}}]
`
	for _, tt := range []struct {
		name, socket, from, via string
		isThereAtStart          bool
		want                    []string
	}{
		{name: "FRR starts later", socket: "ospfd.vty", via: "kernel", want: []string{"frr"}},
		{name: "BIRD starts later", socket: "bird.ctl", via: "kernel", want: []string{"bird"}},
		{name: "it was of no use at the start", socket: "bird.ctl", via: "kernel", isThereAtStart: true},
		{name: "it is named", socket: "ospfd.vty", from: "from: [frr]", via: "kernel"},
		{name: "read-back is off", socket: "ospfd.vty", from: "from: []", via: "kernel"},
		{name: "FRR without OSPF", socket: "bgpd.vty", via: "kernel"},
		{name: "no kernel route", socket: "ospfd.vty", via: "bgp"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			createSocket := func() {
				if err := os.WriteFile(filepath.Join(dir, tt.socket), nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if tt.isThereAtStart {
				createSocket()
			}
			cfg, err := config.Parse("rhid.yaml", fmt.Appendf(nil, text, dir, tt.from, tt.via), nil)
			if err != nil {
				t.Fatal(err)
			}
			m, err := New(cfg, "a", Extra{})
			if err == nil {
				m, err = m.WithDiscoveredDaemons(t.Context())
			}
			if err == nil {
				m, err = m.Holding(nil) // A reload keeps what was found.
			}
			if err != nil {
				t.Fatal(err)
			}
			createSocket()
			if got := m.Unread(); !slices.Equal(got, tt.want) {
				t.Errorf("got %v, want %v", got, tt.want)
			}
			if got := m.Kernel.Readback.From; !slices.Equal(got, cfg.Kernel.Readback.From) {
				t.Errorf("read-back asks %v, of which none has answered", got)
			}
		})
	}
}
