package config

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// withVIPs has one service with count IPv4 VIPs and one IPv6 VIP, and services that lb1 never sends to its router.
func withVIPs(count int) *Config {
	vips := append(slices.Repeat([]netip.Prefix{netip.MustParsePrefix("10.0.0.1/32")}, count), netip.MustParsePrefix("fd00::1/128"))
	tor := Router{Name: "tor", Families: []string{"ipv4", "ipv6"}, Services: []string{"standby", "elsewhere", "ospf"}}
	return &Config{
		Nodes: []Node{{Name: "lb1", Routers: []Router{tor}}},
		Services: []Service{
			{Name: "standby", VIPs: vips, Via: []string{ViaBGP}, Order: []string{"lb2", "lb1"}},
			{Name: "elsewhere", VIPs: vips, Via: []string{ViaBGP}, Order: []string{"lb2"}},
			{Name: "ospf", VIPs: vips, Via: []string{ViaKernel}, Order: []string{"lb1"}},
			{Name: "other-router", VIPs: vips, Via: []string{ViaBGP}, Order: []string{"lb1"}},
		},
	}
}

func TestPrefixLimit(t *testing.T) {
	for vips, want := range map[int]int{0: 2000, 1333: 2000, 1334: 4000, 2200: 4000, 4096: 8000} {
		cfg := withVIPs(vips)
		tor := &cfg.Nodes[0].Routers[0]
		if diff := cmp.Diff([]int{want, 2000}, []int{cfg.PrefixLimit("lb1", tor, "ipv4"), cfg.PrefixLimit("lb1", tor, "ipv6")}); diff != "" {
			t.Errorf("%d VIPs (-want +got):\n%s", vips, diff)
		}
	}
}

func TestPrefixLimitWarnings(t *testing.T) {
	const rest = " its prefix limit of 2000, at which it ends the session; raise it to 4000 (rhid config router)"
	for _, tt := range []struct {
		before, after int
		want          []string
	}{
		{10, 1333, nil},
		{2200, 10, nil},
		{2200, 2300, nil},
		{1000, 1500, []string{"router tor: 1500 ipv4 VIPs approach" + rest}},
		{1000, 2001, []string{"router tor: 2001 ipv4 VIPs exceed" + rest}},
	} {
		if diff := cmp.Diff(tt.want, withVIPs(tt.after).PrefixLimitWarnings(withVIPs(tt.before), "lb1")); diff != "" {
			t.Errorf("from %d to %d VIPs (-want +got):\n%s", tt.before, tt.after, diff)
		}
	}
}
