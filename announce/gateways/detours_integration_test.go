//go:build integration

package gateways

import (
	"net/netip"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/lab"
)

func TestDetours(t *testing.T) {
	const both = " nexthop via 10.1.1.2 nexthop via 10.1.2.2"
	aroundFirst := []string{"0.0.0.0/1 via 10.1.2.2 dev eth2", "128.0.0.0/1 via 10.1.2.2 dev eth2"}
	for _, c := range []struct {
		name   string
		first  state // of the router on eth1; that on eth2 is up
		routes []string
		want   []string
	}{
		{"both routers work", up, []string{"default" + both}, nil},
		{"multipath", down, []string{"default" + both}, aroundFirst},
		{"hold-down", returning, []string{"default" + both}, aroundFirst},
		{"a backup route", down, []string{
			"default via 10.1.1.2", "default via 10.9.0.254 metric 5", "default via 10.1.2.2 metric 9",
		}, aroundFirst},
		{"no other router", down, []string{"default via 10.1.1.2", "default via 10.9.0.254 metric 5"}, nil},
		{"a default route on another link", down, []string{"default via 10.9.0.254", "default metric 5" + both}, nil},
		{"a routing daemon's route", down, []string{"default via 10.1.2.2 proto bgp", "default metric 5" + both}, nil},
		{"a host route", down, []string{"10.3.0.1" + both}, nil},
		{"a table and a source", down, []string{"10.4.0.0/15 table 151 src 10.9.0.1" + both}, []string{
			"10.4.0.0/16 via 10.1.2.2 dev eth2 table 151 src 10.9.0.1", "10.5.0.0/16 via 10.1.2.2 dev eth2 table 151 src 10.9.0.1",
		}},
		{"IPv6 beside IPv4 sessions", down, []string{"::/0 nexthop via fe80::1 dev eth1 nexthop via fe80::2 dev eth2"}, []string{
			"::/1 via fe80::2 dev eth2", "8000::/1 via fe80::2 dev eth2",
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			lab.InNamespace(t, func(t *testing.T) {
				for link, address := range map[string]string{"eth1": "10.1.1.3/31", "eth2": "10.1.2.3/31", "eth9": "10.9.0.1/24"} {
					lab.Command(t, "ip link add "+link+" up type bridge")
					lab.Command(t, "ip address add "+address+" dev "+link)
				}
				for _, route := range c.routes {
					lab.Command(t, "ip route add "+route)
				}
				routers := routerStates{netip.MustParseAddr("10.1.1.2"): c.first, netip.MustParseAddr("10.1.2.2"): up}
				for _, want := range []int{len(c.want), 0} { // The second pass has nothing to do.
					if done, err := reconcile(routers); err != nil || len(done.added) != want {
						t.Errorf("changes %v, error %v; want %d additions", done, err, want)
					}
				}
				if diff := cmp.Diff(c.want, kernelDetours(t)); diff != "" {
					t.Errorf("detours (-want +got):\n%s", diff)
				}
				if removed, err := Cleanup(); err != nil || len(removed) != len(c.want) || kernelDetours(t) != nil {
					t.Errorf("the cleanup has removed %v and left %v; error %v", removed, kernelDetours(t), err)
				}
			})
		})
	}
}

func kernelDetours(t *testing.T) (routes []string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "ip", "route", "show", "table", "all", "proto", "178").Output()
	if err != nil {
		t.Errorf("listing routes: %v", err)
	}
	for line := range strings.Lines(string(out)) {
		route, _, _ := strings.Cut(line, " metric ")
		routes = append(routes, route)
	}
	return routes
}
