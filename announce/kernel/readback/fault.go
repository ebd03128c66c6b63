package readback

import (
	"errors"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// Alone describes a process of a routing daemon that cannot export routes.
type Alone struct {
	Name       string
	IPv4, IPv6 bool // the families that are not exported
	Since      time.Time
	Reason     Reason
}

// Reason is why a process cannot export routes.
type Reason uint8

// The reasons.
const (
	NoNeighbour   Reason = iota // it has lost its last OSPF neighbour
	NotRunning                  // nothing listens on its control socket
	StubArea                    // all its neighbours are in stub areas
	NeverAdjacent               // it has had no adjacency since rhid started
	Unlinked                    // the routers cannot use its adjacencies
)

// InStubArea explains StubArea in a message. It is appended to the name of a process or daemon.
const InStubArea = " has OSPF neighbours only in a stub area, which carries no external routes: make it a normal area or an NSSA"

// WithoutAdjacency explains NeverAdjacent in a message, in the same way.
const WithoutAdjacency = " has no OSPF adjacency"

// WithoutLink explains Unlinked in a message, in the same way.
const WithoutLink = " has an OSPF adjacency that the routers cannot use: " +
	"the network types differ, or the designated router ignores this host"

// Affects reports whether the fault affects p.
func (a Alone) Affects(p netip.Prefix) bool {
	return (a.IPv4 && p.Addr().Is4()) || (a.IPv6 && p.Addr().Is6())
}

// Alone returns the processes that cannot export, for the families that no other routing daemon exports.
func (r *Readback) Alone() []Alone { return r.faults((*process).exportFault) }

// Unready is Alone for the processes whose adjacency may still be being set up, so that its lack is no fault yet.
func (r *Readback) Unready() []Alone { return r.faults((*process).unfinishedSetup) }

func (r *Readback) faults(faultOf func(*process) (Alone, bool)) []Alone {
	var all []Alone
	noIPv4 := true
	noIPv6 := true
	for _, d := range r.Daemons {
		var ipv4, ipv6 bool
		for _, p := range d.processes {
			if fault, ok := faultOf(p); ok {
				all = addFault(all, fault)
				ipv4 = ipv4 || fault.IPv4
				ipv6 = ipv6 || fault.IPv6
			}
		}
		noIPv4 = noIPv4 && ipv4
		noIPv6 = noIPv6 && ipv6
	}
	for i := range all {
		all[i].IPv4 = all[i].IPv4 && noIPv4
		all[i].IPv6 = all[i].IPv6 && noIPv6
	}
	return slices.DeleteFunc(all, func(a Alone) bool { return !a.IPv4 && !a.IPv6 })
}

// addFault adds a fault to a list. BIRD is queried once for each address family, and a fault of both is listed once.
func addFault(all []Alone, fault Alone) []Alone {
	i := slices.IndexFunc(all, func(a Alone) bool { return a.Name == fault.Name && a.Reason == fault.Reason })
	if i < 0 {
		return append(all, fault)
	}
	all[i].IPv4 = all[i].IPv4 || fault.IPv4
	all[i].IPv6 = all[i].IPv6 || fault.IPv6
	return all
}

// exportFault returns why the process cannot export routes, if it cannot. It ignores a process that is only slow, or
// that rhid has no permission to query, because such a process may well export.
func (p *process) exportFault() (Alone, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case errors.Is(p.refused, syscall.ECONNREFUSED), errors.Is(p.refused, syscall.ENOENT):
		zebra := !p.ipv4 && !p.ipv6 // zebra passes on the routes of both families
		return Alone{Name: p.name, IPv4: p.ipv4 || zebra, IPv6: p.ipv6 || zebra, Since: p.silent, Reason: NotRunning}, true
	case p.onlyStub() && p.faultLocked() == "":
		return Alone{Name: p.name, IPv4: p.ipv4, IPv6: p.ipv6, Since: p.stubSince, Reason: StubArea}, true
	case !p.alone.IsZero() && p.faultLocked() == "":
		return Alone{Name: p.name, IPv4: p.ipv4, IPv6: p.ipv6, Since: p.alone, Reason: NoNeighbour}, true
	case p.links.isFault() && p.faultLocked() == "":
		return Alone{Name: p.name, IPv4: p.ipv4, IPv6: p.ipv6, Since: p.links.unlinkedSince, Reason: Unlinked}, true
	case p.setupOverdue && p.faultLocked() == "" && (p.ipv4 || p.ipv6):
		return Alone{Name: p.name, IPv4: p.ipv4, IPv6: p.ipv6, Since: p.emptySince, Reason: NeverAdjacent}, true
	}
	return Alone{}, false
}

// unfinishedSetup reports a process that has no usable adjacency, however briefly.
func (p *process) unfinishedSetup() (Alone, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.faultLocked() != "":
	case !p.links.unlinkedSince.IsZero():
		return Alone{Name: p.name, IPv4: p.ipv4, IPv6: p.ipv6, Since: p.links.unlinkedSince, Reason: Unlinked}, true
	case !p.emptySince.IsZero() && (p.ipv4 || p.ipv6):
		return Alone{Name: p.name, IPv4: p.ipv4, IPv6: p.ipv6, Since: p.emptySince, Reason: NeverAdjacent}, true
	}
	return Alone{}, false
}
