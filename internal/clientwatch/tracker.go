package clientwatch

import (
	"hash/maphash"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
)

const (
	maxFlows = 1 << 15
	// A flow is remembered between its retransmissions, while there is room.
	longMemory = 15 * time.Second
	// maxAckDelay is how long after a segment its acknowledgement may come (RFC 9293, 3.8.6.3).
	maxAckDelay = 500 * time.Millisecond
)

// What marks the probes of internal/pathprobe.
const (
	serviceProbePorts  = 0xf0 // the high byte of their source ports
	pathProbeSize      = 50
	firstPathProbePort = 61000 // as a source port, unless that is the probe port
)

// tracker follows the flows of the watched VIPs, and counts their outcomes there. It has no clock and does no I/O.
type tracker struct {
	vips     vipTable
	sampling sampling
	salt     uint32
	pacer    *pacer
	seed     maphash.Seed
	flows    map[uint64]*flow // by a keyed hash, so that no client's address is kept
}

func newTracker(vips vipTable, salt uint32, pacer *pacer) *tracker {
	return &tracker{vips: vips, salt: salt, pacer: pacer, seed: maphash.MakeSeed(), flows: map[uint64]*flow{}}
}

// watch replaces the VIPs, and forgets the flows of those that have ended or restarted.
func (t *tracker) watch(vips vipTable) {
	t.vips = vips
	for key, f := range t.flows {
		if vips.byPrefix[f.vip.prefix.Masked()] != f.vip {
			delete(t.flows, key)
		}
	}
}

// resample forgets the attempts of which another part is now sampled: their silence would mean nothing.
func (t *tracker) resample(next sampling, now time.Time) {
	for key, f := range t.flows {
		visible := next.levels(f.server.Addr(), Port{Number: f.server.Port(), UDP: f.udp}).visible(f.hash)
		if visible[established] != f.visible[established] || (f.attempt != settled && visible != f.visible) {
			delete(t.flows, key)
		}
		f.visible = visible
	}
	for _, v := range t.vips.byPrefix {
		for port, counts := range v.ports {
			l := next.levels(v.prefix.Addr(), port)
			counts.Sampled = l != levels{}
			if l[established] < t.sampling.levels(v.prefix.Addr(), port)[established] {
				v.gapless = now
			}
		}
	}
	t.sampling = next
}

// missed is told that packets were lost. Any of them may have been an answer, or a VIP's only packet.
func (t *tracker) missed(now time.Time) {
	for key, f := range t.flows {
		if f.attempt != settled {
			delete(t.flows, key)
		}
		f.stalled = false
		f.waitingSince = time.Time{}
	}
	for _, v := range t.vips.byPrefix {
		v.packets = true
		v.gapless = now
	}
}

func (t *tracker) key(server, client netip.AddrPort, protocol byte) uint64 {
	type ends struct {
		server, client [16]byte
		ports          [3]uint16
	}
	ports := [3]uint16{server.Port(), client.Port(), uint16(protocol)}
	return maphash.Comparable(t.seed, ends{server.Addr().As16(), client.Addr().As16(), ports})
}

func (t *tracker) packet(p *capture.Packet, dir direction, now time.Time) {
	server := p.Dst
	client := p.Src
	if dir == toClient {
		server, client = client, server
		if quoted, ok := p.Rejected(); ok {
			t.rejected(&quoted)
			return
		}
	}
	v := t.vips.find(server.Addr())
	ph := phaseOf(p)
	if v == nil {
		t.pacer.addStranger(server.Addr(), ph)
		return
	}
	actual := Port{Number: server.Port(), UDP: p.Protocol == unix.IPPROTO_UDP}
	port := v.listed(actual)
	t.pacer.add(class{v.prefix.Masked(), port, ph})
	sender := Probes
	if isClient(p, server, client, port) {
		sender = Clients
	}
	if dir == toServer {
		v.packets = true
		v.reached = true
		v.noteSender(port, sender)
	}
	if sender != Clients {
		return
	}
	key := t.key(server, client, p.Protocol)
	f := t.flows[key]
	if f == nil {
		hash := sampleHash(client, t.salt)
		visible := t.sampling.levels(server.Addr(), actual).visible(hash)
		if !visible[ph] || len(t.flows) >= maxFlows || !startsFlow(p, dir) {
			return
		}
		f = &flow{flowID: flowID{vip: v, port: port, server: server, udp: actual.UDP, hash: hash}, visible: visible}
		f.begin(p, dir, now)
		t.flows[key] = f
	}
	f.packet(p, dir, now)
}

func phaseOf(p *capture.Packet) phase {
	if p.Flags&(capture.SYN|capture.RST) != 0 {
		return opening
	}
	return established
}

func isClient(p *capture.Packet, server, client netip.AddrPort, port Port) bool {
	switch p.Protocol {
	case unix.IPPROTO_TCP:
		return client.Port()>>8 != serviceProbePorts && !p.IsServiceProbe()
	case unix.IPPROTO_UDP:
		fromProbePort := client.Port() == server.Port() || client.Port() >= firstPathProbePort
		return port.Number != 0 || p.Length != pathProbeSize || !fromProbePort
	}
	return false
}

// startsFlow is false for resets, and for answers to a SYN that was not seen.
func startsFlow(p *capture.Packet, dir direction) bool {
	return p.Flags&capture.RST == 0 && (dir != toClient || p.Flags&(capture.SYN|capture.ACK) != capture.SYN|capture.ACK)
}

func (t *tracker) rejected(quoted *capture.Packet) {
	if f := t.flows[t.key(quoted.Dst, quoted.Src, quoted.Protocol)]; f != nil {
		f.refuse()
	}
}

// count adds the attempts that have timed out and the state of the connections to the VIPs' next reports.
func (t *tracker) count(now time.Time) {
	crowded := len(t.flows) > maxFlows/2
	for key, f := range t.flows {
		f.expire(now)
		idle := now.Sub(f.last)
		if idle < recent {
			f.countConnection(now)
		} else if crowded || idle >= longMemory || !f.isOpen() {
			delete(t.flows, key)
		}
	}
	// An empty sample does not show that nothing arrives: one large flow and the probes may all be outside it.
	for _, r := range t.sampling.rules {
		if v := t.vips.byPrefix[r.prefix]; v != nil && v.reached {
			v.packets = true
		}
	}
	if t.sampling.rest != (levels{}) {
		for _, v := range t.vips.byPrefix {
			v.packets = true
		}
	}
}
