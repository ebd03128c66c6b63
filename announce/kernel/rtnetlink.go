package kernel

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ipaddr"
	"rhid/internal/sys/nlattr"
)

const (
	answerSeconds = 3  // socket timeout; the kernel replies immediately unless the reply is lost
	dumpAttempts  = 5  // a dump interrupted by a concurrent change is restarted
	ifaProto      = 11 // IFA_PROTO of if_addr.h (Linux 5.18); older kernels ignore it
)

// rtnetlink implements stack for one network namespace. It builds its own requests because the netlink library
// exposes neither IFA_PROTO nor its socket's port ID.
type rtnetlink struct {
	sock   *nl.SocketHandle
	portID uint32
}

// openRtnetlink opens the stack of the calling thread's network namespace.
func openRtnetlink() (*rtnetlink, error) {
	s, err := nl.GetNetlinkSocketAt(netns.None(), netns.None(), unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("open netlink socket: %w", err)
	}
	// Best effort: kernels before 4.20 may lack these options, which only add dump filtering and error details.
	_ = unix.SetsockoptInt(s.GetFd(), unix.SOL_NETLINK, unix.NETLINK_GET_STRICT_CHK, 1)
	_ = s.SetExtAck(true)
	timeout := unix.Timeval{Sec: answerSeconds}
	err = errors.Join(s.SetSendTimeout(&timeout), s.SetReceiveTimeout(&timeout))
	id, errID := s.GetPid()
	if err = errors.Join(err, errID); err != nil {
		s.Close()
		return nil, fmt.Errorf("set up netlink socket: %w", err)
	}
	return &rtnetlink{sock: &nl.SocketHandle{Socket: s}, portID: id}, nil
}

func (k *rtnetlink) close() { k.sock.Close() }

func (k *rtnetlink) request(kind, flags uint16, data ...nl.NetlinkRequestData) ([][]byte, error) {
	req := nl.NetlinkRequest{
		NlMsghdr: unix.NlMsghdr{Type: kind, Flags: unix.NLM_F_REQUEST | flags},
		Data:     data,
		Sockets:  map[int]*nl.SocketHandle{unix.NETLINK_ROUTE: k.sock},
	}
	return req.Execute(unix.NETLINK_ROUTE, 0)
}

// dump runs a dump request, retrying if a change interrupts it. A missing table or disabled IPv6 yields an empty result.
func (k *rtnetlink) dump(kind uint16, data ...nl.NetlinkRequestData) (msgs [][]byte, err error) {
	for range dumpAttempts {
		if msgs, err = k.request(kind, unix.NLM_F_DUMP, data...); !errors.Is(err, netlink.ErrDumpInterrupted) {
			break
		}
	}
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EAFNOSUPPORT) || errors.Is(err, unix.EOPNOTSUPP) {
		return nil, nil
	}
	return msgs, err
}

func (k *rtnetlink) get(kind uint16, data ...nl.NetlinkRequestData) ([]byte, error) {
	msgs, err := k.request(kind, 0, data...)
	if err != nil || len(msgs) != 1 {
		return nil, cmp.Or(err, errors.New("no answer"))
	}
	return msgs[0], nil
}

func (k *rtnetlink) change(kind, flags uint16, data ...nl.NetlinkRequestData) error {
	_, err := k.request(kind, flags|unix.NLM_F_ACK, data...)
	return err
}

func (k *rtnetlink) link(index int, name string) (link, error) {
	msg := nl.NewIfInfomsg(unix.AF_UNSPEC)
	msg.Index = int32(index)
	data := []nl.NetlinkRequestData{msg}
	if index == 0 {
		data = append(data, nl.NewRtAttr(unix.IFLA_IFNAME, nl.ZeroTerminated(name)))
	}
	m, err := k.get(unix.RTM_GETLINK, data...)
	switch {
	case errors.Is(err, unix.ENODEV):
		return link{name: name}, nil
	case err != nil:
		return link{}, fmt.Errorf("look at interface %s%s: %w", name, devSuffix(index), err)
	}
	const ready = unix.IFF_UP | unix.IFF_LOWER_UP
	got := nl.DeserializeIfInfomsg(m)
	name = unix.ByteSliceToString(nlattr.Find(m[unix.SizeofIfInfomsg:], unix.IFLA_IFNAME))
	return link{index: int(got.Index), name: name, up: got.Flags&ready == ready}, nil
}

func (k *rtnetlink) routes(proto uint8, table int) ([]route, error) {
	var out []route
	for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} { // AF_UNSPEC would dump other families too
		msg := &nl.RtMsg{RtMsg: unix.RtMsg{Family: family, Protocol: proto}}
		msgs, err := k.dump(unix.RTM_GETROUTE, msg, uint32Attr(unix.RTA_TABLE, uint32(table)))
		if err != nil {
			return nil, fmt.Errorf("list routes: %w", err)
		}
		if table == unix.RT_TABLE_LOCAL { // it has a route for each bound VIP
			out = slices.Grow(out, len(msgs))
		}
		for _, m := range msgs {
			if r, ok := parseRoute(m); ok && (proto == 0 || r.proto == proto) && (table == 0 || r.table == table) {
				out = append(out, r)
			}
		}
	}
	return out, nil
}

func (k *rtnetlink) addRoute(r route) error {
	return k.change(unix.RTM_NEWROUTE, unix.NLM_F_CREATE|unix.NLM_F_EXCL, routeMessage(r)...)
}

func (k *rtnetlink) replaceRoute(r route) error {
	return k.change(unix.RTM_NEWROUTE, unix.NLM_F_CREATE|unix.NLM_F_REPLACE, routeMessage(r)...)
}

func (k *rtnetlink) delRoute(r route) error {
	return k.change(unix.RTM_DELROUTE, 0, routeMessage(r)...)
}

func routeMessage(r route) []nl.NetlinkRequestData {
	msg := &nl.RtMsg{RtMsg: unix.RtMsg{
		Family:   uint8(ipaddr.Family(r.dst.Addr())),
		Dst_len:  uint8(r.dst.Bits()),
		Protocol: r.proto,
		Scope:    r.scope,
		Type:     r.kind,
	}}
	data := []nl.NetlinkRequestData{
		msg,
		nl.NewRtAttr(unix.RTA_DST, r.dst.Addr().AsSlice()),
		uint32Attr(unix.RTA_TABLE, uint32(r.table)),
		uint32Attr(unix.RTA_PRIORITY, r.metric),
	}
	if r.gateway.IsValid() {
		msg.Flags = unix.RTNH_F_ONLINK
		data = append(data, nl.NewRtAttr(unix.RTA_GATEWAY, r.gateway.AsSlice()))
	}
	if r.link != 0 {
		data = append(data, uint32Attr(unix.RTA_OIF, uint32(r.link)))
	}
	if r.life > 0 {
		data = append(data, uint32Attr(unix.RTA_EXPIRES, uint32(r.life/time.Second)))
	}
	if r.src.IsValid() {
		data = append(data, nl.NewRtAttr(unix.RTA_PREFSRC, r.src.AsSlice()))
	}
	return data
}

// parseRoute parses an RTM_NEWROUTE or RTM_DELROUTE payload. It rejects route cache entries.
func parseRoute(m []byte) (r route, ok bool) {
	if len(m) < unix.SizeofRtMsg {
		return route{}, false
	}
	msg := nl.DeserializeRtMsg(m)
	r = route{kind: msg.Type, proto: msg.Protocol}
	to := netip.IPv6Unspecified() // the default route names no destination
	if msg.Family == unix.AF_INET {
		r.scope = msg.Scope
		to = netip.IPv4Unspecified()
	}
	r.dst = netip.PrefixFrom(to, int(msg.Dst_len))
	r.read(m[unix.SizeofRtMsg:])
	return r, r.dst.IsValid() && uint8(ipaddr.Family(r.dst.Addr())) == msg.Family && msg.Flags&unix.RTM_F_CLONED == 0
}

func (r *route) read(attrs []byte) {
	for kind, value := range nlattr.All(attrs) {
		switch kind {
		case unix.RTA_DST:
			to, _ := netip.AddrFromSlice(value)
			r.dst = netip.PrefixFrom(to, r.dst.Bits())
		case unix.RTA_TABLE:
			r.table = int(uint32Of(value))
		case unix.RTA_OIF:
			r.link = int(uint32Of(value))
		case unix.RTA_PRIORITY:
			r.metric = uint32Of(value)
		case unix.RTA_GATEWAY:
			r.gateway, _ = netip.AddrFromSlice(value)
		case unix.RTA_VIA: // starts with a two-byte address family
			r.gateway, _ = netip.AddrFromSlice(value[min(len(value), 2):])
		case unix.RTA_MULTIPATH:
			for _, hop := range nlattr.Records(value, unix.SizeofRtNexthop) {
				r.read(hop)
			}
		case unix.RTA_PREFSRC:
			if r.proto != unix.RTPROT_KERNEL {
				r.src, _ = netip.AddrFromSlice(value)
			}
		}
	}
}

func (k *rtnetlink) addrs(families ...uint8) ([]addr, error) {
	var out []addr
	for _, family := range families {
		msgs, err := k.dump(unix.RTM_GETADDR, nl.NewIfAddrmsg(int(family)))
		if err != nil {
			return nil, fmt.Errorf("list addresses: %w", err)
		}
		out = slices.Grow(out, len(msgs))
		for _, m := range msgs {
			if a, ok := parseAddr(m); ok {
				out = append(out, a)
			}
		}
	}
	return out, nil
}

func (k *rtnetlink) addAddr(a addr, life time.Duration) error {
	flags := uint16(unix.NLM_F_EXCL)
	info := nl.IfaCacheInfo{}
	info.Valid = math.MaxUint32
	info.Prefered = math.MaxUint32
	switch {
	case life > 0:
		flags = unix.NLM_F_REPLACE
		info.Valid = uint32(life / time.Second)
		info.Prefered = uint32(life / time.Second)
	case a.prefix.Addr().Is6(): // see conf.address
		info.Prefered = 0
	}
	data := append(addrMessage(a), nl.NewRtAttr(unix.IFA_CACHEINFO, info.Serialize()))
	return k.change(unix.RTM_NEWADDR, unix.NLM_F_CREATE|flags, data...)
}

// delAddr checks the ownership mark of an IPv6 address first, because the kernel matches on the address alone.
func (k *rtnetlink) delAddr(a addr) error {
	if a.prefix.Addr().Is6() {
		msg := nl.NewIfAddrmsg(unix.AF_INET6)
		msg.Index = uint32(a.link)
		m, err := k.get(unix.RTM_GETADDR, msg, nl.NewRtAttr(unix.IFA_LOCAL, a.prefix.Addr().AsSlice()))
		if err != nil {
			return err
		}
		if now, ok := parseAddr(m); !ok || now.proto != a.proto || now.prefix != a.prefix {
			return unix.EADDRNOTAVAIL
		}
	}
	return k.change(unix.RTM_DELADDR, 0, addrMessage(a)...)
}

func addrMessage(a addr) []nl.NetlinkRequestData {
	ip := a.prefix.Addr().AsSlice()
	msg := nl.NewIfAddrmsg(ipaddr.Family(a.prefix.Addr()))
	msg.Prefixlen = uint8(a.prefix.Bits())
	msg.Index = uint32(a.link)
	data := []nl.NetlinkRequestData{
		msg, nl.NewRtAttr(unix.IFA_LOCAL, ip), nl.NewRtAttr(unix.IFA_ADDRESS, ip),
		nl.NewRtAttr(ifaProto, []byte{a.proto}), uint32Attr(unix.IFA_FLAGS, a.flags),
	}
	if a.prefix.Addr().Is4() {
		msg.Scope = unix.RT_SCOPE_HOST
	}
	if a.label != "" {
		data = append(data, nl.NewRtAttr(unix.IFA_LABEL, nl.ZeroTerminated(a.label)))
	}
	return data
}

// parseAddr parses an RTM_NEWADDR or RTM_DELADDR payload. For a point-to-point address it returns the local end.
func parseAddr(m []byte) (addr, bool) {
	if len(m) < unix.SizeofIfAddrmsg {
		return addr{}, false
	}
	msg := nl.DeserializeIfAddrmsg(m)
	a := addr{link: int(msg.Index)}
	var ip, peer netip.Addr
	for kind, value := range nlattr.All(m[unix.SizeofIfAddrmsg:]) {
		switch kind {
		case unix.IFA_LOCAL:
			ip, _ = netip.AddrFromSlice(value)
		case unix.IFA_ADDRESS:
			peer, _ = netip.AddrFromSlice(value)
		case unix.IFA_LABEL:
			a.label = unix.ByteSliceToString(value)
		case ifaProto:
			if len(value) == 1 {
				a.proto = value[0]
			}
		case unix.IFA_FLAGS:
			a.flags = uint32Of(value)
		case unix.IFA_CACHEINFO:
			a.life = time.Duration(uint32Of(value[min(len(value), 4):])) * time.Second
			a.stamp = uint32Of(value[min(len(value), unix.SizeofIfaCacheinfo-4):])
		}
	}
	ip = cmp.Or(ip, peer)
	a.prefix = netip.PrefixFrom(ip, int(msg.Prefixlen))
	return a, a.prefix.IsValid() && uint8(ipaddr.Family(ip)) == msg.Family
}

// uint32Of decodes a native-endian value, or returns 0 if b is truncated.
func uint32Of(b []byte) uint32 {
	if len(b) < 4 {
		return 0
	}
	return binary.NativeEndian.Uint32(b)
}

func uint32Attr(kind int, v uint32) *nl.RtAttr { return nl.NewRtAttr(kind, nl.Uint32Attr(v)) }
