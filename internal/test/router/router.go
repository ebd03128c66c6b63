// Package router is a small in-process BGP router that accepts sessions from rhid nodes and reports their
// paths. Tests use it where there is no FRR. It neither forwards traffic nor
// changes kernel routes.
package router

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"time"

	"rhid/announce/bgp"
)

// Settings of a Router.
type Settings struct {
	ASN     uint32
	Address netip.Addr // to listen on; also the router id
	Port    int
	Hosts   []Host
}

// Host is a rhid host that may open a session.
type Host struct {
	Name    string
	Address netip.Addr
	ASN     uint32
}

// Path is one path that a host announces.
type Path struct {
	Prefix netip.Prefix
	From   string // name of the host
	bgp.Sighting
}

// Router is a running router: a Speaker that announces nothing.
type Router struct {
	speaker *bgp.Speaker
	hosts   map[string]string // names by address
	ended   bool
}

// Start listens and waits for the hosts to connect. It sees paths within 10.0.0.0/8 and fd00::/8. A process may
// have only one Router, and no other Speaker.
func Start(ctx context.Context, set Settings) (*Router, error) {
	r := &Router{hosts: map[string]string{}}
	st := bgp.Settings{
		ASN: set.ASN, RouterID: set.Address, Port: set.Port, ListenAddresses: []netip.Addr{set.Address},
		Allowed: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("fd00::/8")},
	}
	for _, h := range set.Hosts {
		r.hosts[h.Address.String()] = h.Name
		st.Neighbours = append(st.Neighbours, bgp.Neighbour{
			Name: h.Name, Address: h.Address, ASN: h.ASN, Passive: true, Hold: 3 * time.Second, Keepalive: time.Second,
			ConnectRetry: time.Second, IPv4: true, IPv6: true, MaxPrefixes: 10_000,
		})
	}
	var err error
	if r.speaker, err = bgp.Start(ctx, st, slog.New(slog.DiscardHandler)); err != nil {
		return nil, fmt.Errorf("starting the router on %s:%d: %w", set.Address, set.Port, err)
	}
	return r, nil
}

// Changes receives a value when Paths may have changed.
func (r *Router) Changes() <-chan struct{} { return r.speaker.Changes() }

// Paths returns every path, by prefix, the one with the lowest MED first.
func (r *Router) Paths() []Path {
	var out []Path
	for p, from := range r.speaker.Overlaps() {
		for _, st := range from {
			out = append(out, Path{Prefix: p, From: r.hosts[st.Neighbour], Sighting: st})
		}
	}
	slices.SortFunc(out, func(a, b Path) int {
		return cmp.Or(a.Prefix.Compare(b.Prefix), cmp.Compare(a.MED, b.MED), strings.Compare(a.From, b.From))
	})
	return out
}

// Stop ends all sessions. Another call does nothing.
func (r *Router) Stop(ctx context.Context) error {
	if r.ended {
		return nil
	}
	r.ended = true
	return r.speaker.Stop(ctx, "")
}

// Attributes formats the path's attributes in conventional notation.
func (p Path) Attributes() string {
	parts := []string{fmt.Sprintf("MED %d", p.MED), "AS path " + strings.Trim(fmt.Sprint(p.ASPath), "[]")}
	for _, c := range p.Communities {
		name := fmt.Sprintf("%d:%d", c>>16, c&0xffff)
		if c == 0xFFFF0000 { // RFC 8326
			name = "GRACEFUL_SHUTDOWN"
		}
		parts = append(parts, name)
	}
	for _, c := range p.LargeCommunities {
		parts = append(parts, c.String())
	}
	return strings.Join(parts, ", ")
}
