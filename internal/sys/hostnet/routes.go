package hostnet

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/kerneltable"
	"rhid/internal/sys/nlattr"
)

// loopback is the index of lo in every network namespace.
const loopback = 1

// route is an entry of a routing table.
type route struct {
	kind        uint8 // such as RTN_UNICAST
	destination netip.Prefix
	protocol    int
	table       int
	link        int
	hasGateway  bool
}

// makesLocal reports whether the route makes its destination an address of this host. A local route in a table of its
// own does not: a routing rule selects it for some packets only, such as the standby probes or those of a transparent
// proxy. In a VRF, local routes are on the VRF's device.
func (r route) makesLocal() bool {
	isForEveryPacket := r.table == unix.RT_TABLE_LOCAL || r.link != loopback
	return r.kind == unix.RTN_LOCAL && isForEveryPacket && r.destination.Bits() > 0
}

// leadsToHostOnLink reports whether the route leads to one host on a link.
func (r route) leadsToHostOnLink() bool {
	return r.kind == unix.RTN_UNICAST && !r.hasGateway && r.destination.IsSingleIP()
}

// routeFilter selects routes. A field that is 0 selects all.
type routeFilter struct{ protocol, table int }

// searchRoutes visits the routes of both families, until visit returns false. It lets the kernel filter them, because
// the host may have a full table from BGP.
func searchRoutes(filter routeFilter, visit func(route) bool) error {
	goesOn := true
	visitMessage := func(message []byte) bool {
		r, ok := parseRoute(message)
		if ok && cmp.Or(filter.protocol, r.protocol) == r.protocol && cmp.Or(filter.table, r.table) == r.table {
			goesOn = visit(r)
		}
		return goesOn
	}
	for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
		request := nl.NewNetlinkRequest(unix.RTM_GETROUTE, unix.NLM_F_DUMP)
		request.AddData(&nl.RtMsg{Family: family, Protocol: uint8(filter.protocol)})
		request.AddData(nl.NewRtAttr(unix.RTA_TABLE, nl.Uint32Attr(uint32(filter.table))))
		err := kerneltable.Dump(unix.NETLINK_ROUTE, visitMessage, request)
		lacksTableOrFamily := errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EAFNOSUPPORT) || errors.Is(err, unix.EOPNOTSUPP)
		if err != nil && !lacksTableOrFamily {
			return fmt.Errorf("listing routes: %w", err)
		}
		if !goesOn {
			break
		}
	}
	return nil
}

// parseRoute reads an RTM_NEWROUTE message. It rejects the entries of the route cache.
func parseRoute(message []byte) (r route, ok bool) {
	if len(message) < unix.SizeofRtMsg {
		return route{}, false
	}
	header := nl.DeserializeRtMsg(message)
	r = route{kind: header.Type, protocol: int(header.Protocol)}
	var destination netip.Addr
	switch header.Family { // The default route names no destination.
	case unix.AF_INET:
		destination = netip.IPv4Unspecified()
	case unix.AF_INET6:
		destination = netip.IPv6Unspecified()
	default:
		return route{}, false
	}
	for kind, value := range nlattr.All(message[unix.SizeofRtMsg:]) {
		switch {
		case kind == unix.RTA_DST:
			destination, _ = netip.AddrFromSlice(value)
		case kind == unix.RTA_TABLE && len(value) == 4:
			r.table = int(binary.NativeEndian.Uint32(value))
		case kind == unix.RTA_OIF && len(value) == 4:
			r.link = int(binary.NativeEndian.Uint32(value))
		case kind == unix.RTA_GATEWAY, kind == unix.RTA_VIA, kind == unix.RTA_MULTIPATH:
			r.hasGateway = true
		}
	}
	r.destination = netip.PrefixFrom(destination, int(header.Dst_len))
	return r, r.destination.IsValid() && header.Flags&unix.RTM_F_CLONED == 0
}
