//go:build integration

package kernel

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"rhid/announce"
	"rhid/internal/test/lab"
)

// TestFigures measures kernel operations with 2,000 routes and 1,000 addresses, alongside 10,000 foreign routes.
func TestFigures(t *testing.T) {
	b := newHarness(t)
	s := testSettings()
	s.VIPs = nil
	for i := range 2000 {
		s.VIPs = append(s.VIPs, hostPrefix(netip.AddrFrom4([4]byte{10, 255, byte(i >> 8), byte(i)})))
	}
	for i := range 10_000 {
		dst := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 100, byte(i >> 8), byte(i)}), 32)
		b.must(b.h.RouteAdd(&netlink.Route{Dst: b.addr(dst.String()).IPNet, LinkIndex: loopback, Protocol: 186}))
	}
	w := b.world(s)
	var misses []string
	measure := func(what string, tries int, most time.Duration, do func() error) {
		took := time.Hour
		for range tries { // take the best, to exclude other load
			start := time.Now()
			b.must(do())
			took = min(took, time.Since(start))
		}
		t.Logf("%s: %v", what, took.Round(10*time.Microsecond))
		if took > most {
			misses = append(misses, fmt.Sprintf("%s took %v, more than %v", what, took, most))
		}
	}
	each := func(vips []netip.Prefix, do func(netip.Prefix) error) func() error {
		return func() error {
			for _, p := range vips {
				if err := do(p); err != nil {
					return err
				}
			}
			return nil
		}
	}
	readAll := func(target announce.Target) func() error {
		return func() error { _, err := target.Read(t.Context()); return err }
	}
	put := func(p netip.Prefix) error {
		return w.Routes().Put(t.Context(), announce.Route{Prefix: p, Attrs: announce.Attrs{Metric: 100}})
	}
	bind := func(p netip.Prefix) error {
		return w.Addresses().Put(t.Context(), announce.Route{Prefix: p, Local: announce.LocalAddress})
	}
	remove := func(target announce.Target) func(netip.Prefix) error {
		return func(p netip.Prefix) error { return target.Remove(t.Context(), p) }
	}
	lab.Measure(t, func() []string {
		measure("put 2000 routes", 1, 2*time.Second, each(s.VIPs, put))
		measure("read 2000 routes beside 10000 of others", 5, 250*time.Millisecond, readAll(w.Routes()))
		measure("put 1000 addresses", 1, 2*time.Second, each(s.VIPs[:1000], bind))
		measure("read 1000 addresses", 5, 250*time.Millisecond, readAll(w.Addresses()))
		measure("remove 1000 addresses", 1, 5*time.Second, each(s.VIPs[:1000], remove(w.Addresses())))
		measure("remove 2000 routes", 1, 2*time.Second, each(s.VIPs, remove(w.Routes())))
		return misses
	})
}
