package pathprobe

import (
	"math/rand/v2"
	"slices"
	"time"

	"rhid/internal/sys/probemark"
)

// key identifies a service probe among those in flight.
func (s ServicePacket) key() uint64 {
	return uint64(s.Port)<<48 | uint64(s.ClientPort)<<32 | uint64(s.Sequence)
}

// appendRequest adds a service probe, or an echo request to a router.
func (p *Prober) appendRequest(batch []datagram, t *target, path *path) []datagram {
	request := ServicePacket{Server: t.address, Port: path.probes.First(t.ports), ClientPort: probemark.FirstPort}
	isFresh := path.flows != nil && p.usesFreshFlow(t, path)
	switch {
	case isFresh:
		fresh := &path.flows.fresh
		retransmission := fresh.recordSYN(path.sentAt)
		request.ClientPort = fresh.port
		request.Sequence = fresh.sequence
		if retransmission {
			batch = appendAbort(batch, path.gateway, request)
		}
	case path.flows != nil:
		batch = p.prepareReusedFlow(batch, t, path, &request)
	case t.Kind == ToVIP:
		// Each echo request gets another identifier. Nothing ends an echo session, so a firewall
		// would pass a reused identifier as established, whatever its rules now say.
		p.echoes++
		request.ClientPort = probemark.FirstPort + p.echoes%probemark.Ports
		request.Sequence = rand.Uint32()
	default:
		request.Sequence = rand.Uint32()
	}
	p.inFlight[0][request.key()] = probe{target: t, path: path, sequence: path.sent, isFresh: isFresh}
	return append(batch, datagram{gateway: path.gateway, to: t.address, service: request})
}

// prepareReusedFlow gives a request its source port and sequence number, and adds the resets that must come before it.
func (p *Prober) prepareReusedFlow(batch []datagram, t *target, path *path, request *ServicePacket) []datagram {
	repeatsFailure := t.shared && !t.hidesDeadFlows()
	f, port := path.flows.next(p.opts.Self, repeatsFailure)
	retransmission := f.recordSYN(path.sent)
	request.ClientPort = port
	request.Sequence = f.sequence
	if !retransmission {
		return batch
	}
	batch = appendAbort(batch, path.gateway, *request)
	if !repeatsFailure {
		return batch
	}
	if path.sent-path.answered > surveyThreshold && !path.confirmed { // No fresh flow is tried while this one is repeated.
		t.surveys.suspect(path.probes)
	}
	// A second reset goes out on another flow. Otherwise the other announcers would get no
	// packet while this flow is repeated, and would conclude that they are cut off.
	other := *request
	other.ClientPort = path.flows.firstPort + uint16(path.sent%flowsPerPath)
	if other.ClientPort != port {
		batch = appendAbort(batch, path.gateway, other)
	}
	return batch
}

// appendAbort adds the reset that ends the handshake of a request.
func appendAbort(batch []datagram, gateway Gateway, request ServicePacket) []datagram {
	request.Kind = Abort
	return append(batch, datagram{gateway: gateway, to: request.Server, service: request})
}

// DeliverService implements Receiver.
func (p *Prober) DeliverService(packet ServicePacket) {
	// A reset ends the open handshake. The kernel would send it too, unless a firewall drops the SYN-ACK or the VIP is still local.
	if gateway, open := p.handleService(packet); open {
		packet.Kind = Abort
		p.send(datagram{gateway: gateway, to: packet.Server, service: packet})
	}
}

// handleService reports whether the packet leaves a handshake open, and through which gateway.
func (p *Prober) handleService(packet ServicePacket) (gateway Gateway, open bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	sent, isAwaited := p.findProbe(packet.key())
	open = packet.Port != 0 && (packet.Kind == Accept || packet.Kind == Proxy)
	if f := sent.surveyed; f != nil && f.survey.server == packet.Server {
		f.recordReply(packet.Sequence)
		return f.survey.gateway, open
	}
	if sent.path == nil || sent.target.address != packet.Server {
		if packet.Kind == Request {
			p.recordPeerRequest(packet)
		}
		return gateway, false
	}
	p.recordServiceReply(sent, packet, isAwaited)
	return sent.path.gateway, open
}

// recordServiceReply takes the reply to a service probe. isAwaited is false if a later probe of the path has been answered.
func (p *Prober) recordServiceReply(sent probe, packet ServicePacket, isAwaited bool) {
	t := sent.target
	node := p.answerer(t, packet.Kind)
	if t.Kind == ToVIP {
		p.noteRouterForwards(t, sent.path)
	}
	flowChanged := sent.path.recordReply(packet, node)
	if sent.isFresh {
		node = p.recordFreshReply(t, sent.path, node)
	} else if isAwaited && node != "" && sent.path.flows != nil && t.Kind == ToVIP {
		p.recordReusedAnswer(t, sent.path)
	}
	if isAwaited && packet.Kind == Refuse {
		sent.path.refused = true
		p.updateResult(t)
	} else if isAwaited {
		p.recordArrival(sent, node)
	}
	if flowChanged {
		p.updateResult(t)
	}
}

// answerer returns the path.node that a reply stands for. A refusal has none.
func (p *Prober) answerer(t *target, reply PacketKind) string {
	switch {
	case reply == Refuse:
		return ""
	case t.Kind == ToRouter:
		return t.Node
	case reply == Request, t.Kind == Reverse:
		return p.opts.Self
	case reply == Proxy:
		return anyProxy
	default:
		return anyServer
	}
}

// arrivals tracks the service probes of other nodes that reach this host for a VIP.
type arrivals struct {
	recent bool      // see ServiceResult.Received
	unseen bool      // a service probe has arrived since the VIP was last probed; the next tick records its time
	at     time.Time // when the latest service probe arrived
}

// recordPeerRequest notes another node's service probe. For a VIP with ports only a SYN counts:
// an echo request also passes a SYN proxy, or a router that drops the port.
func (p *Prober) recordPeerRequest(request ServicePacket) {
	t := p.vipAt[request.Server]
	if t == nil || t.rate == Off || (len(t.ports) > 0 && !slices.Contains(t.ports, request.Port)) {
		return
	}
	t.arrivals.unseen = true
	if !t.arrivals.recent {
		t.arrivals.recent = true
		p.updateResult(t)
	}
}

// expireArrivals reports that the other nodes' service probes have just ceased to arrive.
func (p *Prober) expireArrivals(t *target, now time.Time) (changed bool) {
	a := &t.arrivals
	if a.unseen {
		a.unseen = false
		a.at = now
	}
	if !a.recent || now.Sub(a.at) < p.arrivalTimeout(t) {
		return false
	}
	a.recent = false
	return true
}

// arrivalTimeout returns how long the peers' service probes may stay away before they count as missing. That is a few
// of the rounds in which a peer at rest probes every VIP. It allows for a peer with more routers than this node,
// whose rounds are slower, and for a shared VIP, to which only one of the peer's flows may lead here.
func (p *Prober) arrivalTimeout(t *target) time.Duration {
	rounds := 4
	if t.shared {
		rounds = flowsPerPath + 2
	}
	return time.Duration(rounds*p.schedule.ticksPerRound(t)) * p.restInterval()
}
