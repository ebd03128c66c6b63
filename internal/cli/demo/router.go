package demo

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"rhid/announce/bfd"
	"rhid/announce/bgp"
)

// These are the timers of the router's configuration from `rhid init`.
const (
	holdTime      = 9 * time.Second
	bfdInterval   = 300 * time.Millisecond
	bfdMultiplier = 3
)

const gracefulShutdown = 0xFFFF0000 // the community of RFC 8326

// router has a BGP session with each node, and makes the network forward the VIP along the best route that it has learnt.
type router struct {
	layout  *layout
	network network
	trace   func(format string, args ...any) // receives every change of a route
	speaker *bgp.Speaker

	routes  map[string]string // the attributes of each node's route, by the node's name
	nextHop netip.Addr
}

// startRouter listens for the nodes. The sessions end with the process.
func startRouter(ctx context.Context, l *layout, n network, trace func(string, ...any)) (*router, error) {
	settings := bgp.Settings{ASN: routerASN, RouterID: l.Sites[0].Router, Port: int(l.BGPPort), Allowed: []netip.Prefix{l.vipPrefix()}}
	var peers []bfd.Peer
	for _, s := range l.Sites {
		settings.ListenAddresses = append(settings.ListenAddresses, s.Router)
		for _, node := range s.Nodes {
			settings.Neighbours = append(settings.Neighbours, bgp.Neighbour{
				Name: node.Name, Address: node.Address, ASN: nodeASN, Password: l.Password, Passive: true, IPv4: true, IPv6: true,
				Hold: holdTime, Keepalive: holdTime / 3, ConnectRetry: time.Second, MaxPrefixes: 100,
			})
			peers = append(peers, bfd.Peer{Name: node.Name, Address: node.Address, Interval: bfdInterval, Multiplier: bfdMultiplier})
		}
	}
	log := slog.New(slog.DiscardHandler)
	speaker, err := bgp.Start(ctx, settings, log)
	if err != nil {
		return nil, fmt.Errorf("starting the router: %w", err)
	}
	if !l.Loopback { // BFD has a fixed port, which the router and the nodes cannot share.
		bfd.Start(peers, bfd.Hooks{Alive: func() bool { return true }, Down: speaker.Lost}, log)
	}
	return &router{layout: l, network: n, trace: trace, speaker: speaker}, nil
}

// run follows the routes until ctx ends, or until the network refuses one.
func (r *router) run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.speaker.Sighted():
		case <-r.speaker.Changes():
		}
		routes := slices.DeleteFunc(r.speaker.Sightings()[r.layout.vipPrefix()], func(s bgp.Sighting) bool { return !s.Here })
		if best := bestNextHop(routes); best != r.nextHop {
			if err := r.network.forwardTo(best); err != nil {
				return fmt.Errorf("the router cannot change its route to %s: %w", r.layout.VIP, err)
			}
			r.nextHop = best
		}
		r.traceChanges(routes)
	}
}

// bestNextHop selects a route as FRR does: one that is not shutting down, then the shortest AS path, the lowest MED and the oldest.
// It returns the invalid address if there is no route.
func bestNextHop(routes []bgp.Sighting) netip.Addr {
	if len(routes) == 0 {
		return netip.Addr{}
	}
	localPreference := func(s bgp.Sighting) int {
		if slices.Contains(s.Communities, gracefulShutdown) {
			return 0
		}
		return 100
	}
	best := slices.MinFunc(routes, func(a, b bgp.Sighting) int {
		return cmp.Or(cmp.Compare(localPreference(b), localPreference(a)),
			cmp.Compare(len(a.ASPath), len(b.ASPath)), cmp.Compare(a.MED, b.MED), a.At.Compare(b.At))
	})
	return netip.MustParseAddr(best.Neighbour)
}

func (r *router) traceChanges(routes []bgp.Sighting) {
	current := map[string]string{}
	for _, node := range r.layout.nodes() {
		if i := slices.IndexFunc(routes, func(s bgp.Sighting) bool { return s.Neighbour == node.Address.String() }); i >= 0 {
			current[node.Name] = describeRoute(routes[i])
		}
		switch before, now := r.routes[node.Name], current[node.Name]; {
		case before == now:
		case before == "":
			r.trace("+ %s from %s: %s", r.layout.vipPrefix(), node.Name, now)
		case now == "":
			r.trace("- %s from %s", r.layout.vipPrefix(), node.Name)
		default:
			r.trace("~ %s from %s: %s", r.layout.vipPrefix(), node.Name, now)
		}
	}
	r.routes = current
}

func describeRoute(route bgp.Sighting) string {
	text := fmt.Sprintf("MED %d, AS path %v", route.MED, route.ASPath)
	if slices.Contains(route.Communities, gracefulShutdown) {
		text += ", GRACEFUL_SHUTDOWN"
	}
	return text
}
