//go:build integration

package forward

import (
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestLocalRequestRate compares a host with the rules and one without, in alternating bursts.
// One thread plays client and server, so neither scheduling nor application work dilutes the cost.
func TestLocalRequestRate(t *testing.T) {
	const rounds = 1001
	n := newNetwork(t, underlay4)
	for address := netip.MustParseAddr("10.254.0.1"); len(n.desired.VIPs) < 1000; address = address.Next() {
		n.desired.VIPs = append(n.desired.VIPs, VIP{Prefix: netip.PrefixFrom(address, 32), Chain: hosts})
	}
	with := n.startForwarding()
	without := newNetwork(t, underlay4)
	random := rand.New(rand.NewPCG(1, 2))
	for i, requests := range []int{100, 1} {
		for _, target := range targets[:2] {
			address := netip.AddrPortFrom(netip.MustParseAddrPort(target).Addr(), uint16(81+i))
			bursts := []func() time.Duration{without.newBurst(address, requests), with.newBurst(address, requests)}
			ratios := make([]float64, rounds)
			times := make([]time.Duration, rounds)
			for round := range ratios {
				// Short bursts in random order keep the scheduler's time slices from favouring one side.
				var took [2]time.Duration
				for _, side := range random.Perm(2) {
					took[side] = bursts[side]()
				}
				times[round] = took[0]
				ratios[round] = float64(took[0]) / float64(took[1])
			}
			slices.Sort(ratios)
			slices.Sort(times)
			t.Logf("%s, %d requests a connection: %.1f %% of the rate without rules (%s a request)",
				address.Addr(), requests, 100*ratios[rounds/2], times[rounds/2])
			if ratios[rounds/2] < 0.9 {
				t.Error("the rate is below the goal of 90 %")
			}
		}
	}
}

// newBurst returns a function that runs a burst of requests to host a and returns the time for each.
func (n *network) newBurst(address netip.AddrPort, requests int) func() time.Duration {
	check := func(value int, err error) int {
		if err != nil {
			n.t.Error(err)
		}
		return value
	}
	domain := unix.AF_INET6
	to := unix.Sockaddr(&unix.SockaddrInet6{Port: int(address.Port()), Addr: address.Addr().As16()})
	if address.Addr().Is4() {
		domain = unix.AF_INET
		to = &unix.SockaddrInet4{Port: int(address.Port()), Addr: address.Addr().As4()}
	}
	var listener int
	n.Node("a").Go(func() { listener = check(unix.Socket(domain, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)) })
	n.t.Cleanup(func() { unix.Close(listener) })
	check(0, errors.Join(unix.Bind(listener, to), unix.Listen(listener, 16)))
	connections := max(1, 10/requests)
	message := make([]byte, 100)
	return func() (each time.Duration) {
		n.Node("client").Go(func() {
			started := time.Now()
			for range connections {
				client := check(unix.Socket(domain, unix.SOCK_STREAM, 0))
				if err := unix.Connect(client, to); err != nil {
					n.t.Error(err)
					return
				}
				server, _, err := unix.Accept(listener)
				check(server, err)
				for range requests {
					check(unix.Write(client, message))
					check(unix.Read(server, message))
					check(unix.Write(server, message))
					check(unix.Read(client, message))
				}
				check(0, errors.Join(unix.Close(client), unix.Close(server)))
			}
			each = time.Since(started) / time.Duration(connections*requests)
		})
		return each
	}
}
