package kernel

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// loopback is the index of lo in every network namespace (LOOPBACK_IFINDEX).
const loopback = 1

// stack is the set of kernel operations that rhid uses. Kernel errors are of type syscall.Errno.
type stack interface {
	// link looks up an interface by index, or by name if index is 0. A missing interface is not an error.
	link(index int, name string) (link, error)
	// routes lists IPv4 and IPv6 routes by protocol and table; 0 matches any. It never returns a partial list.
	routes(proto uint8, table int) ([]route, error)
	// addRoute fails with EEXIST if a route with the same destination, table and metric exists, regardless of owner.
	addRoute(route) error
	// replaceRoute overwrites the route that addRoute would conflict with.
	replaceRoute(route) error
	// delRoute deletes the route that matches r in every field, or fails with ESRCH.
	delRoute(r route) error
	// addrs lists the addresses of the given families on all interfaces. It never returns a partial list.
	addrs(families ...uint8) ([]addr, error)
	// addAddr fails with EEXIST if the interface has the address. If life is positive, it instead adds or renews the
	// address with that lifetime, in whole seconds.
	addAddr(a addr, life time.Duration) error
	// delAddr deletes the address if its ownership mark still matches a, or fails with EADDRNOTAVAIL.
	delAddr(a addr) error
}

// link is an interface; its index is 0 when it is not there.
type link struct {
	index int
	name  string
	up    bool // up with carrier; otherwise FRR ignores its routes
}

type route struct {
	kind    uint8 // RTN_UNICAST, RTN_LOCAL, RTN_BLACKHOLE, …
	dst     netip.Prefix
	gateway netip.Addr // on-link next hop, possibly one of several; invalid if there is none
	link    int        // interface index, 0 for none
	table   int
	metric  uint32
	proto   uint8
	scope   uint8      // IPv4 only
	src     netip.Addr // preferred source; invalid if there is none, or it is the kernel's own choice

	life time.Duration // IPv6 only: a positive value makes an added route expire. It is not read back
}

// String formats the relevant fields in the style of "ip route".
func (r route) String() string {
	var b strings.Builder
	switch r.kind {
	case unix.RTN_UNICAST:
	case unix.RTN_LOCAL:
		b.WriteString("local ")
	case unix.RTN_BLACKHOLE:
		b.WriteString("blackhole ")
	default:
		fmt.Fprintf(&b, "type %d ", r.kind)
	}
	b.WriteString(r.dst.String())
	if r.gateway.IsValid() {
		fmt.Fprintf(&b, " via %s", r.gateway)
	}
	b.WriteString(devSuffix(r.link))
	if r.src.IsValid() {
		fmt.Fprintf(&b, " src %s", r.src)
	}
	fmt.Fprintf(&b, " table %d proto %s metric %d", r.table, protoName(r.proto), r.metric)
	return b.String()
}

func protoName(p uint8) string { return netlink.RouteProtocol(p).String() }

// devSuffix names the interface with an index in the style of "ip route", or returns "" for index 0.
func devSuffix(link int) string {
	switch link {
	case 0:
		return ""
	case loopback:
		return " dev lo"
	default:
		return fmt.Sprintf(" dev #%d", link)
	}
}

type addr struct {
	prefix netip.Prefix
	link   int
	label  string // IPv4 only
	proto  uint8  // IFA_PROTO, 0 before Linux 5.18
	flags  uint32
	stamp  uint32 // kernel timestamp of the last update

	life time.Duration // what is left of the valid lifetime; more than a century for a permanent address
}

// String formats the relevant fields in the style of "ip address".
func (a addr) String() string {
	s := a.prefix.String() + devSuffix(a.link)
	if a.label != "" {
		s += " label " + a.label
	}
	if a.proto != 0 {
		s += fmt.Sprintf(" proto %d", a.proto)
	}
	return s
}
