package bgp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/rawsock"
	"rhid/internal/sys/vrf"
)

// dialTimeout allows for a lost SYN, which the kernel retransmits after one second.
const dialTimeout = 2500 * time.Millisecond

// listen opens the listening sockets. They are plain TCP: on multipath TCP Linux
// has neither MD5 nor TTL security. The caller closes them, even after an error.
func listen(ctx context.Context, st Settings) (out []*net.TCPListener, err error) {
	for _, a := range st.ListenAddresses {
		network := "tcp6" // IPv6 only, not dual-stack
		if a.Is4() {
			network = "tcp4"
		}
		lc := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
			return rawsock.Control(c, func(fd int) error { return errors.Join(vrf.Name(st.VRF).Bind(fd), setDSCP(fd, a.Is4())) }) // for the SYN-ACK
		}}
		lc.SetMultipathTCP(false)
		l, err := lc.Listen(ctx, network, netip.AddrPortFrom(a, uint16(st.Port)).String())
		if err != nil {
			return out, fmt.Errorf("listening: %w", err)
		}
		out = append(out, l.(*net.TCPListener)) //nolint:forcetypeassert // a TCP network
	}
	return out, nil
}

// guardListeners sets the listener options that n's TCP handshake needs: the MD5 key and the TTL for GTSM. An
// empty password removes an earlier key.
func guardListeners(listeners []*net.TCPListener, n Neighbour) error {
	var errs []error
	for _, l := range listeners {
		if addrOf(l.Addr()).Is4() != n.Address.Is4() {
			continue
		}
		errs = append(errs, rawsock.WithDescriptor(l, func(fd int) error {
			err := setMD5(fd, n.Address, n.Password)
			if errors.Is(err, unix.ENOENT) && n.Password == "" {
				err = nil // no key to remove
			}
			if n.TTLSecurity {
				err = errors.Join(err, setTTL(fd, n.Address.Is4(), 255, 0))
			}
			return err
		}))
	}
	return errors.Join(errs...)
}

func dial(ctx context.Context, n *neighbour, in vrf.Name) (*net.TCPConn, error) {
	d := net.Dialer{Timeout: dialTimeout}
	d.SetMultipathTCP(false)
	source, err := n.conf.source()
	if err != nil {
		return nil, err
	}
	if source.IsValid() {
		d.LocalAddr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(withZoneIndex(source), 0))
	}
	d.Control = func(_, _ string, c syscall.RawConn) error {
		if n.conf.Address.Zone() != "" { // the interface is in the VRF
			return rawsock.Control(c, n.prepare)
		}
		return errors.Join(rawsock.Control(c, in.Bind), rawsock.Control(c, n.prepare))
	}
	c, err := d.DialContext(ctx, "tcp", netip.AddrPortFrom(withZoneIndex(n.conf.Address), uint16(n.conf.Port)).String())
	if err != nil {
		return nil, err
	}
	return c.(*net.TCPConn), nil //nolint:forcetypeassert // a TCP network
}

func (n *neighbour) prepare(fd int) error {
	if n.conf.Password != "" {
		if err := setMD5(fd, n.conf.Address, n.conf.Password); err != nil {
			return fmt.Errorf("setting the password: %w", err)
		}
	}
	return n.setIPOptions(fd)
}

// setIPOptions sets the DSCP, the TTL and the minimum TTL of a session's socket.
func (n *neighbour) setIPOptions(fd int) error {
	ttl := 0
	minTTL := 0
	switch {
	case n.conf.TTLSecurity:
		ttl = 255
		minTTL = 255
	case n.conf.Multihop > 1:
		ttl = n.conf.Multihop
	case !n.ibgp:
		ttl = 1
	}
	v4 := n.conf.Address.Is4()
	return errors.Join(setDSCP(fd, v4), setTTL(fd, v4, ttl, minTTL))
}

// trafficClassCS6 is DSCP 48, network control (RFC 4594, 3.2), in the upper six bits.
const trafficClassCS6 = 48 << 2

// setDSCP marks packets so that a congested link does not drop keepalives with client traffic.
func setDSCP(fd int, v4 bool) error {
	level := unix.IPPROTO_IPV6
	option := unix.IPV6_TCLASS
	if v4 {
		level = unix.IPPROTO_IP
		option = unix.IP_TOS
	}
	if err := unix.SetsockoptInt(fd, level, option, trafficClassCS6); err != nil {
		return fmt.Errorf("setting the DSCP: %w", err)
	}
	return nil
}

func setTTL(fd int, v4 bool, ttl, minTTL int) error {
	level := unix.IPPROTO_IPV6
	ttlOption := unix.IPV6_UNICAST_HOPS
	minTTLOption := unix.IPV6_MINHOPCOUNT
	if v4 {
		level = unix.IPPROTO_IP
		ttlOption = unix.IP_TTL
		minTTLOption = unix.IP_MINTTL
	}
	var errs []error
	if ttl != 0 {
		errs = append(errs, unix.SetsockoptInt(fd, level, ttlOption, ttl))
	}
	if minTTL != 0 {
		errs = append(errs, unix.SetsockoptInt(fd, level, minTTLOption, minTTL))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("setting the TTL: %w", err)
	}
	return nil
}

// setMD5 sets a peer's TCP MD5 key (RFC 2385). An empty password removes it.
func setMD5(fd int, peer netip.Addr, password string) error {
	var sig unix.TCPMD5Sig
	if peer.Is4() { // struct sockaddr_in: family, port, address
		sig.Addr.Family = unix.AF_INET
		copy(sig.Addr.Data[2:], peer.AsSlice())
	} else { // struct sockaddr_in6: family, port, flow, address
		sig.Addr.Family = unix.AF_INET6
		copy(sig.Addr.Data[6:], peer.AsSlice())
	}
	sig.Keylen = uint16(copy(sig.Key[:], password)) //nolint:gosec // at most 80 bytes
	return unix.SetsockoptTCPMD5Sig(fd, unix.IPPROTO_TCP, unix.TCP_MD5SIG, &sig)
}

// unacknowledged is how many bytes the other side's TCP has not acknowledged.
func unacknowledged(c *net.TCPConn) (n int, err error) {
	err = rawsock.WithDescriptor(c, func(fd int) (err error) {
		n, err = unix.IoctlGetInt(fd, unix.TIOCOUTQ) // SIOCOUTQ
		return err
	})
	return n, err
}

// addrOf returns an endpoint's IP address, unmapped so that it compares with configured addresses.
func addrOf(a net.Addr) netip.Addr {
	ap, err := netip.ParseAddrPort(a.String())
	if err != nil {
		return netip.Addr{}
	}
	return ap.Addr().Unmap()
}
