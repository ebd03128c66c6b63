package pathprobe

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/ipaddr"
)

// ErrLocalAddress means that a probe was not sent, because this host has the address, and so would only test itself.
var ErrLocalAddress = errors.New("the address is local")

// sourceLifetime is how long the kernel's choice of a source address is remembered.
const sourceLifetime = 2 * time.Second

// RoutedSender sends the packets of service probes as the host would send a client's: by its routing table, and through its
// firewall. That needs no knowledge of the routers. It is safe for concurrent use.
type RoutedSender struct {
	host *Host

	mu       sync.Mutex
	sockets  map[int]int // by address family; opened at the first use
	sources  map[netip.Addr]netip.Addr
	expiryAt time.Time // of all sources
}

// NewRoutedSender returns a sender whose probes get their replies through a host.
func NewRoutedSender(host *Host) *RoutedSender {
	return &RoutedSender{host: host, sockets: map[int]int{}, sources: map[netip.Addr]netip.Addr{}}
}

// Listen has the host pass each packet of a service probe to deliver too. Call it before Host.Receive.
func (s *RoutedSender) Listen(deliver func(ServicePacket)) { s.host.alsoDeliver = deliver }

// Send sends a Request or an Abort. It fails if the host has no route, or if its own firewall drops the packet.
func (s *RoutedSender) Send(packet ServicePacket) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	source, err := s.sourceFor(packet.Server)
	if err != nil {
		return err
	}
	family := ipaddr.Family(packet.Server)
	fd, isOpen := s.sockets[family]
	if !isOpen {
		// A socket of the protocol IPPROTO_RAW only sends, so the kernel copies none of the clients' packets for it.
		if fd, err = s.openSocket(family, unix.SOCK_RAW, unix.IPPROTO_RAW); err != nil {
			return err
		}
		s.sockets[family] = fd
	}
	return unix.Sendto(fd, buildServicePacket(source, packet), 0, socketAddress(packet.Server, 0))
}

// Close releases the sockets.
func (s *RoutedSender) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, fd := range s.sockets {
		unix.Close(fd)
	}
	clear(s.sockets)
}

// sourceFor returns the source address that the kernel chooses for a destination. Connecting a UDP socket sends nothing.
func (s *RoutedSender) sourceFor(to netip.Addr) (netip.Addr, error) {
	if now := time.Now(); now.After(s.expiryAt) {
		clear(s.sources)
		s.expiryAt = now.Add(sourceLifetime)
	}
	if source, isKnown := s.sources[to]; isKnown {
		return source, nil
	}
	if s.host.local.contains(to) {
		return netip.Addr{}, ErrLocalAddress
	}
	fd, err := s.openSocket(ipaddr.Family(to), unix.SOCK_DGRAM, 0)
	if err != nil {
		return netip.Addr{}, err
	}
	defer unix.Close(fd)
	if err := unix.Connect(fd, socketAddress(to, int(s.host.port))); err != nil {
		return netip.Addr{}, fmt.Errorf("looking up the route to %s: %w", to, err)
	}
	own, err := unix.Getsockname(fd)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("reading the source address for %s: %w", to, err)
	}
	s.sources[to] = ipaddr.OfSocket(own).Addr()
	return s.sources[to], nil
}

func (s *RoutedSender) openSocket(family, kind, protocol int) (int, error) {
	fd, err := unix.Socket(family, kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, protocol)
	if err != nil {
		return 0, fmt.Errorf("opening a socket: %w", err)
	}
	if err := s.host.vrf.Name.Bind(fd); err != nil {
		unix.Close(fd)
		return 0, err
	}
	return fd, nil
}

func socketAddress(address netip.Addr, port int) unix.Sockaddr {
	if address.Is4() {
		return &unix.SockaddrInet4{Addr: address.As4(), Port: port}
	}
	return &unix.SockaddrInet6{Addr: address.As16(), Port: port}
}
