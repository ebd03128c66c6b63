package demo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// loopback is the network where the kernel allows no other. Each host is an address in 127.0.0.0/8. No packet can be
// routed to the VIP, so the client connects to the node that the router has chosen.
type loopback struct {
	port uint16 // of the service

	mu      sync.Mutex
	nextHop netip.Addr
}

// newLoopback creates dir, which must not exist, because the stage removes it at its end.
func newLoopback(dir string) (*loopback, *layout, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, nil, fmt.Errorf("finding the demo's directory: %w", err)
	}
	l := newLayout(127, dir)
	l.Loopback = true
	if err := choosePorts(&l.ServicePort, &l.BGPPort, &l.GossipPort, &l.WebPort); err != nil {
		return nil, nil, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, nil, fmt.Errorf("making a directory for the demo: %w; set TMPDIR to one that you may write to", err)
	}
	return &loopback{port: l.ServicePort}, l, nil
}

// choosePorts finds ports that are unused on every address. They are random, so that two demos can run at once, and
// below the ephemeral range, where a connection could take one while a node restarts.
func choosePorts(ports ...*uint16) (err error) {
	const first, count = 20000, 10000
	for _, offset := range rand.Perm(count) {
		port := uint16(first + offset) //nolint:gosec // at most 30000
		var listener net.Listener
		if listener, err = net.Listen("tcp", fmt.Sprintf(":%d", port)); err != nil {
			continue
		}
		listener.Close()
		*ports[0] = port
		if ports = ports[1:]; len(ports) == 0 {
			return nil
		}
	}
	return fmt.Errorf("finding a free port: %w", err)
}

func (*loopback) plugIn(node) error { return nil }

func (*loopback) unplug(node) error { return nil }

func (*loopback) onHost(_ string, f func() error) error { return f() }

func (l *loopback) forwardTo(nextHop netip.Addr) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nextHop = nextHop
	return nil
}

func (l *loopback) dialService(ctx context.Context) (net.Conn, error) {
	l.mu.Lock()
	nextHop := l.nextHop
	l.mu.Unlock()
	if !nextHop.IsValid() {
		return nil, syscall.EHOSTUNREACH
	}
	return dial(ctx, nextHop, l.port)
}
