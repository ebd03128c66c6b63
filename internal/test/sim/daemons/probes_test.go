package daemons

import (
	"context"
	"net/netip"
	"slices"

	"rhid/internal/pathprobe"
)

// probeSocket carries a host's path probes: to a VIP along the routers' best path, and between nodes like gossip.
type probeSocket struct {
	w     *world
	node  string
	inbox chan probeDatagram
}

type probeDatagram struct {
	to      netip.Addr
	payload []byte
}

func (w *world) openProbeSocket(h *host) pathprobe.Network {
	if !w.shape.Probes {
		return nil
	}
	socket := &probeSocket{w, h.name, make(chan probeDatagram, 256)}
	w.change(func() { h.probes = socket })
	return socket
}

func (s *probeSocket) Gateways(netip.Prefix, pathprobe.Settings) ([]pathprobe.Gateway, bool) {
	return []pathprobe.Gateway{{Interface: 1}}, true
}

func (s *probeSocket) SendVia(_ pathprobe.Gateway, to netip.Addr, payload []byte) error {
	s.w.change(func() {
		if best := s.w.net.ranked(netip.PrefixFrom(to, 32)); len(best) > 0 {
			s.w.hosts[best[0]].probes.enqueue(to, payload)
		}
	})
	return nil
}

func (s *probeSocket) Send(to netip.Addr, payload []byte) error {
	if name := s.w.names[to.As4()[3]-1]; s.w.law.reach(s.node, name) {
		s.w.change(func() { s.w.hosts[name].probes.enqueue(to, payload) })
	}
	return nil
}

func (s *probeSocket) enqueue(to netip.Addr, payload []byte) {
	if s != nil && len(s.inbox) < cap(s.inbox) {
		s.inbox <- probeDatagram{to, slices.Clone(payload)}
	}
}

func (s *probeSocket) Receive(ctx context.Context, deliver func(netip.Addr, []byte)) {
	for {
		select {
		case <-ctx.Done():
			return
		case d := <-s.inbox:
			deliver(d.to, d.payload)
		}
	}
}
