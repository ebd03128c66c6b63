package kernel

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"rhid/announce"
	"rhid/announce/kernel/readback"
)

// Sightings summarises the kernel routes installed by routing daemons. FRR installs another host's route to a
// VIP only while this host does not announce it.
type Sightings struct {
	VIPs map[netip.Prefix]bool
	// IPv4 and IPv6 count learned routes to non-VIP prefixes. Zero means that the daemon has no neighbour, so a
	// missing VIP route proves nothing.
	IPv4, IPv6 int
}

// learned reports whether proto denotes a dynamic routing protocol. BIRD uses a single number; FRR uses one per daemon.
func learned(proto uint8) bool {
	switch proto {
	case unix.RTPROT_ZEBRA, unix.RTPROT_BIRD, unix.RTPROT_BABEL, unix.RTPROT_BGP,
		unix.RTPROT_ISIS, unix.RTPROT_OSPF, unix.RTPROT_RIP, unix.RTPROT_EIGRP, protoOpenFabric:
		return true
	default:
		return false
	}
}

const protoOpenFabric = 197 // RTPROT_OPENFABRIC of FRR

type learnedRoutes struct {
	mu      sync.Mutex
	stale   bool // last must be refreshed
	last    Sightings
	changed chan struct{}
}

// Alone returns the routing daemons that cannot export routes. A fault counts only if a VIP needs its address family:
// a host without IPv6 VIPs does not have to run OSPFv3.
func (w *World) Alone() []readback.Alone {
	if w.back == nil {
		return nil
	}
	c := w.conf.Load()
	return slices.DeleteFunc(w.back.Alone(), func(a readback.Alone) bool {
		needed := (a.IPv4 && c.routesIPv4) || (a.IPv6 && c.routesIPv6)
		return !needed
	})
}

// Unready returns the routing daemons that have no usable adjacency, also while it is too early for Alone to list them.
func (w *World) Unready() []readback.Alone {
	if w.back == nil {
		return nil
	}
	return w.back.Unready()
}

// Sighted receives a value when Sightings may have changed for a VIP, or Alone has.
func (w *World) Sighted() <-chan struct{} { return w.seen.changed }

// Sightings returns the learned routes in the main table that have a gateway. The result is cached until one may have changed.
func (w *World) Sightings() (Sightings, error) {
	w.seen.mu.Lock()
	defer w.seen.mu.Unlock()
	if !w.seen.stale {
		return w.seen.last, nil
	}
	all, err := w.stack.routes(0, w.conf.Load().vrf.MainTable())
	if err != nil {
		return Sightings{}, fmt.Errorf("list routes of routing daemons: %w", err)
	}
	c := w.conf.Load()
	out := Sightings{VIPs: map[netip.Prefix]bool{}}
	for _, r := range all {
		switch {
		case !learned(r.proto) || !r.gateway.IsValid() || c.protos[r.proto]:
		case c.allowed[r.dst]:
			out.VIPs[r.dst] = true
		case r.dst.Addr().Is4():
			out.IPv4++
		default:
			out.IPv6++
		}
	}
	w.seen.last = out
	w.seen.stale = false
	return out, nil
}

// invalidateLearnedRoutes marks the cache stale, and signals Sighted if a VIP may be affected.
func (w *World) invalidateLearnedRoutes(vip bool) {
	w.seen.mu.Lock()
	w.seen.stale = true
	w.seen.mu.Unlock()
	if vip {
		announce.Signal(w.seen.changed)
	}
}
