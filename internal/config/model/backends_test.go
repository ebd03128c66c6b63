package model

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// A local OSPF daemon that readback does not query is detected, so that an alarm can report it.
func TestUnqueriedOSPFDaemonIsDetected(t *testing.T) {
	for _, tt := range []struct {
		name       string
		socket     string // of the running daemon
		via, asked bool
		want       []string
	}{
		{"frr runs OSPF", "ospfd.vty", true, false, []string{"frr"}},
		{"bird runs", "bird.ctl", true, false, []string{"bird"}},
		{"it is asked", "ospfd.vty", true, true, nil},
		{"frr without OSPF", "bgpd.vty", true, false, nil},
		{"no kernel route", "ospfd.vty", false, false, nil},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, tt.socket), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		var b Backends
		b.Kernel.Readback.FRRDirectory = dir
		b.Kernel.Readback.BIRDSocket = filepath.Join(dir, "bird.ctl")
		if tt.via {
			b.Kernel.Routed = []netip.Prefix{netip.MustParsePrefix("10.255.0.10/32")}
		}
		if tt.asked {
			b.Kernel.Readback.From = []string{"frr"}
		}
		if got := b.Unread(); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}
