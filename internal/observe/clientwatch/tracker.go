package clientwatch

import (
	"hash/maphash"
	"maps"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/probemark"
)

const (
	maxFlows = 1 << 15
	// longMemory is how long an idle flow is remembered while there is room, so that a retransmission or a late answer is recognised.
	longMemory = 15 * time.Second
	// maxAckDelay is how long after a segment its acknowledgement may come (RFC 9293, 3.8.6.3).
	maxAckDelay = 500 * time.Millisecond
	// maxLookups is how many datagrams of one poll may cost a lookup in conntrack.
	maxLookups = 16
)

// tracker follows the flows of the watched VIPs, and counts their outcomes there. It has no clock and does no I/O.
type tracker struct {
	vips     vipTable
	sampling sampling
	salt     uint32
	pacer    *pacer
	seed     maphash.Seed
	flows    map[uint64]*flow // by a keyed hash, so that no client's address is kept
	asked    map[uint64]*flow // the recent attempts at listed UDP ports, by portKey

	// These are the UDP attempts since the last call of noteDeliveries.
	followed []capture.Datagram
	answered map[*flow]int // those that were answered before their delivery was read
}

func newTracker(vips vipTable, salt uint32, pacer *pacer) *tracker {
	return &tracker{
		vips: vips, salt: salt, pacer: pacer, seed: maphash.MakeSeed(),
		flows: map[uint64]*flow{}, asked: map[uint64]*flow{}, answered: map[*flow]int{},
	}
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

// resample applies a new sampling. It forgets the flows that enter or leave the sample, because
// some of their packets were or will be hidden, and would be taken for missing answers.
func (t *tracker) resample(next sampling, now time.Time) {
	for key, f := range t.flows {
		visible := next.levels(f.server.Addr(), Port{Number: f.server.Port(), UDP: f.udp}).visible(f.hash)
		connectionAffected := visible[established] != f.visible[established]
		attemptAffected := f.attempt != settled && visible != f.visible && !f.isInsistent()
		if connectionAffected || attemptAffected {
			delete(t.flows, key)
		}
		f.visible = visible
	}
	for _, v := range t.vips.byPrefix {
		for port, counts := range v.ports {
			l := next.levels(v.prefix.Addr(), port)
			counts.Sampled = l != levels{}
			if l[established] < t.sampling.levels(v.prefix.Addr(), port)[established] {
				v.gaplessSince = now
			}
		}
	}
	t.sampling = next
}

// judgeAttempts counts the attempts that were overdue at a time up to which no packet was missed.
func (t *tracker) judgeAttempts(at time.Time) {
	for _, f := range t.flows {
		f.settleDatagram(at)
		f.expire(at)
	}
}

// missed forgets every sign of failure after the capture has lost packets.
// Any of those packets may have been an answer, or a VIP's only packet.
func (t *tracker) missed(now time.Time) {
	for key, f := range t.flows {
		if f.attempt != settled && !f.isInsistent() {
			delete(t.flows, key)
		}
		f.endStall()
		f.waitingSince = time.Time{}
		f.dataAt = time.Time{}
	}
	for _, v := range t.vips.byPrefix {
		v.packets = true
		v.gaplessSince = now
	}
}

func (t *tracker) key(server, client netip.AddrPort, protocol byte) uint64 {
	type ends struct {
		server, client [16]byte
		ports          [3]uint16
	}
	ports := [3]uint16{server.Port(), client.Port(), uint16(protocol)}
	return maphash.Comparable(t.seed, ends{server: server.Addr().As16(), client: client.Addr().As16(), ports: ports})
}

// portKey is like key for a UDP flow, but leaves out the server's address.
func (t *tracker) portKey(server, client netip.AddrPort) uint64 {
	return t.key(netip.AddrPortFrom(netip.Addr{}, server.Port()), client, unix.IPPROTO_UDP)
}

// checkSource finds the attempt that an outgoing datagram answers from another address than the client has asked.
func (t *tracker) checkSource(p *capture.Packet) {
	if p.Protocol != unix.IPPROTO_UDP {
		return
	}
	f := t.asked[t.portKey(p.Src, p.Dst)]
	if f == nil || !f.isPending() || f.server == p.Src {
		return
	}
	if own := t.flows[t.key(p.Src, p.Dst, p.Protocol)]; own == nil || own.attemptAt.IsZero() {
		f.misaddressed = true // The attempt fails only when its time is up: the client may have asked both addresses from one socket.
	}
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
		t.checkSource(p)
	}
	v := t.vips.find(server.Addr())
	ph := phaseOf(p, dir)
	if v == nil {
		t.pacer.addStranger(server.Addr(), ph)
		return
	}
	if dir == fromTunnel {
		dir = tunnelled
		if v.mode == Retained { // A packet that this host relays goes into the tunnel again, which makes its flow foreign.
			dir = toServer
		}
	}
	actual := Port{Number: server.Port(), UDP: p.Protocol == unix.IPPROTO_UDP}
	port := v.listed(actual)
	t.pacer.add(class{prefix: v.prefix.Masked(), port: port, phase: ph})
	if dir == toServer && !probemark.IsStandbyProbe(p) {
		v.packets = true
		v.reached = true
		v.noteSender(port, senderOf(p))
	}
	hasPorts := p.Protocol == unix.IPPROTO_TCP || p.Protocol == unix.IPPROTO_UDP
	if !hasPorts || probemark.IsProbe(p) {
		return
	}
	t.clientPacket(p, dir, flowID{vip: v, port: port, server: server, udp: actual.UDP}, client, now)
}

// clientPacket gives a packet to its flow, which it starts if the sample includes it.
func (t *tracker) clientPacket(p *capture.Packet, dir direction, id flowID, client netip.AddrPort, now time.Time) {
	key := t.key(id.server, client, p.Protocol)
	f := t.flows[key]
	if f == nil {
		id.hash = sampleHash(client, t.salt)
		visible := t.sampling.levels(id.server.Addr(), Port{Number: id.server.Port(), UDP: id.udp}).visible(id.hash)
		hidesAnswers := id.udp && !visible[established]
		if !visible[phaseOf(p, dir)] || hidesAnswers || len(t.flows) >= maxFlows || !startsFlow(p, dir) {
			return
		}
		f = &flow{flowID: id, visible: visible}
		f.begin(p, dir, now)
		t.flows[key] = f
	}
	wasPending := f.isPending()
	f.packet(p, dir, now)
	if f.udp && wasPending && !f.isPending() && f.delivery != local {
		t.answered[f]++
	}
	if !f.udp || wasPending || !f.isPending() {
		return
	}
	if id.port.Number != 0 {
		t.asked[t.portKey(id.server, client)] = f
	}
	if !f.vip.direct {
		t.follow(f, capture.Datagram{Src: client, Dst: id.server})
	}
}

// follow has noteDeliveries look for a datagram, unless too many are waiting for that.
func (t *tracker) follow(f *flow, datagram capture.Datagram) {
	if len(t.followed) == maxLookups {
		f.delivery = unchecked
		return
	}
	t.followed = append(t.followed, datagram)
}

// noteDeliveries records the datagrams that this host has delivered locally, which must have been seen on a link before.
// It asks isPassedOn about the other new datagrams.
func (t *tracker) noteDeliveries(delivered []capture.Datagram, isPassedOn func(capture.Datagram) bool) {
	flowOf := func(d capture.Datagram) *flow { return t.flows[t.key(d.Dst, d.Src, unix.IPPROTO_UDP)] }
	for _, datagram := range delivered {
		switch f := flowOf(datagram); {
		case t.answered[f] > 0: // This delivery says nothing about the flow's next attempt.
			t.answered[f]--
		case f != nil && f.delivery != passedOn:
			f.delivery = local
		}
	}
	for _, datagram := range t.followed {
		if f := flowOf(datagram); f != nil && f.isPending() && f.delivery == onLink && isPassedOn(datagram) {
			f.delivery = passedOn
		}
	}
	t.followed = nil
	clear(t.answered)
}

func phaseOf(p *capture.Packet, dir direction) phase {
	isRequest := p.Protocol == unix.IPPROTO_UDP && dir != toClient
	if isRequest || p.Flags&(capture.SYN|capture.RST) != 0 {
		return opening
	}
	return established
}

// senderOf returns who has sent a packet to a VIP, or 0 if the packet does not show that.
// A reset does not: a prober's kernel answers a SYN-ACK with an unmarked one, and a service probe's own reset
// also passes a router that drops its SYN.
func senderOf(p *capture.Packet) Senders {
	switch {
	case p.Flags&capture.RST != 0:
		return 0
	case probemark.IsProbe(p):
		return Probes
	}
	return Clients
}

// startsFlow reports whether a packet may be the first of a flow. A reset may not, nor the answer to a SYN that was not seen.
func startsFlow(p *capture.Packet, dir direction) bool {
	answersSYN := dir == toClient && p.Flags&(capture.SYN|capture.ACK) == capture.SYN|capture.ACK
	return p.Flags&capture.RST == 0 && !answersSYN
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
		f.settleDatagram(now)
		f.expire(now)
		idle := now.Sub(f.last)
		if idle < recent {
			f.countConnection(now)
		} else if crowded || idle >= longMemory || (!f.mayRetransmit() && !f.awaitsAnswer()) {
			delete(t.flows, key)
		}
	}
	maps.DeleteFunc(t.asked, func(_ uint64, f *flow) bool { return !f.isPending() || now.After(f.deadline) })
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
