package readback

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// discoveryTimeout keeps a routing daemon that hangs from delaying rhid's start for long.
const discoveryTimeout = 2 * time.Second

// Discovery is what a search for the host's routing daemons has found. Each list is sorted.
type Discovery struct {
	Present []string // These daemons have a control socket.
	Usable  []string // These daemons also answer, and run OSPF for the address family of each route.
}

// Discover searches for the routing daemons that can confirm the routes to some VIPs.
// It asks for no adjacency, because a host that has just booted has none yet.
func (s Settings) Discover(ctx context.Context, vips []netip.Prefix) Discovery {
	ctx, cancel := context.WithTimeout(ctx, discoveryTimeout)
	defer cancel()
	present := s.DetectDaemons()
	s.From = slices.Clone(present)
	for _, ipv6 := range []bool{false, true} {
		if !slices.ContainsFunc(vips, func(vip netip.Prefix) bool { return vip.Addr().Is6() == ipv6 }) {
			continue
		}
		for _, in := range Inspect(ctx, s, ipv6) {
			if in.Err != nil || len(in.Interfaces) == 0 {
				s.From = slices.DeleteFunc(s.From, func(name string) bool { return name == in.Daemon })
			}
		}
	}
	return Discovery{Present: present, Usable: s.From}
}

// DetectDaemons returns the names of the routing daemons whose control sockets exist.
func (s Settings) DetectDaemons() []string {
	exists := func(path string) bool { _, err := os.Lstat(path); return err == nil }
	return slices.DeleteFunc([]string{BIRD, FRR}, func(daemon string) bool { return !slices.ContainsFunc(s.sockets(daemon), exists) })
}

// MayQuery reports whether this process has the permission to open a control socket of a routing daemon.
func (s Settings) MayQuery(daemon string) bool {
	return slices.ContainsFunc(s.sockets(daemon), func(path string) bool { return unix.Access(path, unix.W_OK) == nil })
}

func (s Settings) sockets(daemon string) []string {
	if daemon == BIRD {
		return []string{s.BIRDSocket}
	}
	return []string{filepath.Join(s.FRRDirectory, "ospfd.vty"), filepath.Join(s.FRRDirectory, "ospf6d.vty")}
}
