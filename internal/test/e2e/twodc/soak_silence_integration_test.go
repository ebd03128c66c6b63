//go:build soak

package twodc

import (
	"fmt"
	"time"
)

const (
	// shortPause leaves time to add and remove the rules, so that the whole pause is at most longestBlip.
	shortPause  = 1200 * time.Millisecond
	longestBlip = 1500 * time.Millisecond
	// filterTime outlasts loss_time, and the wait for the warning.
	filterTime = 6 * time.Second
)

// pauseHost stops the daemon and HAProxy, and drops all packets, as a paused virtual machine does. The links keep their carrier.
func (s *soak) pauseHost(h host) (resume func()) {
	s.Node(h.name).Freeze("haproxy") // or its own checks would mark the servers down
	s.Blackhole(h.name + ":eth1")
	s.proc[h.name].Stop()
	s.Blackhole(h.name + ":eth2")
	return func() {
		s.Unblackhole(h.name + ":eth2")
		s.Unblackhole(h.name + ":eth1")
		s.Node(h.name).Thaw("haproxy")
		s.proc[h.name].Cont()
	}
}

func (s *soak) silenceHost(h host) func() {
	defer s.awaitFailover(h)
	return s.pauseHost(h)
}

func (s *soak) pauseHostBriefly(h host) func() {
	resume := s.pauseHost(h)
	time.Sleep(shortPause)
	resume()
	return func() { s.expectNoMove(h) }
}

func (s *soak) expectNoMove(h host) {
	if fib := s.fib[h.mainService().name]; len(fib.moments()) > 1 || fib.now() != h.name {
		s.violate("the service has moved: %s", fib)
	}
}

func (s *soak) dropInput(h host, match string) (undo func()) {
	s.Node(h.name).Must("nft", fmt.Sprintf("table inet soak { chain input { type filter hook input priority 0; %s drop; }; }", match))
	return func() { s.Node(h.name).Must("nft", "delete table inet soak") }
}

// blackHole drops some of the packets to all VIPs. A node that has stepped down returns only on request.
func blackHole(match string) injector {
	return func(s *soak, h host) func() {
		undo := s.dropInput(h, "ip daddr 10.255.0.0/24 "+match)
		s.awaitFailover(h)
		return func() {
			undo()
			s.command(h, "failback")
		}
	}
}

func (s *soak) filterPathProbes(h host) func() {
	undo := s.dropInput(h, "udp dport 7847")
	time.Sleep(filterTime)
	return func() {
		s.expectNoMove(h)
		undo()
	}
}
