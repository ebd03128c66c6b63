package pathprobe

import "math/rand/v2"

// Service probes come from these ports in turn, which Linux does not give to connections by default. A server
// answers a second SYN from the same port only twice a second if the reset that ended the first has been lost.
const (
	firstClientPort = 0xf000
	clientPorts     = 256
)

// key identifies a service probe among those in flight.
func (s ServicePacket) key() uint64 {
	return uint64(s.Port)<<48 | uint64(s.ClientPort)<<32 | uint64(s.Sequence)
}

// newRequest returns a service probe. Its sequence number is unpredictable, so only a host on its path can answer it.
func (p *Prober) newRequest(t *target, path *path) datagram {
	p.requests++
	request := ServicePacket{
		Server: t.address, Port: path.probes.First(t.ports), ClientPort: firstClientPort + p.requests%clientPorts, Sequence: rand.Uint32(),
	}
	p.inFlight[0][request.key()] = probe{t, path, path.sent}
	return datagram{gateway: path.gateway, to: t.address, service: request}
}

// DeliverService implements Receiver.
func (p *Prober) DeliverService(packet ServicePacket) {
	// The kernel would send this reset too, unless a firewall drops the SYN-ACK or the VIP is still local.
	if gateway, open := p.handleService(packet); open {
		packet.Kind = Abort
		p.send(datagram{gateway: gateway, to: packet.Server, service: packet})
	}
}

// handleService reports whether the packet leaves a handshake open, and through which gateway.
func (p *Prober) handleService(packet ServicePacket) (gateway Gateway, open bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	sent, fresh := p.findProbe(packet.key())
	if sent.target == nil || sent.target.address != packet.Server {
		return gateway, false
	}
	switch t := sent.target; {
	case !fresh:
	case packet.Kind == Refuse:
		sent.path.refused = true
		p.updateResult(t)
	case t.Kind == ToRouter:
		p.recordArrival(sent, t.Node)
	case packet.Kind == Request:
		p.recordArrival(sent, p.opts.Self)
	default:
		p.recordArrival(sent, anyServer)
	}
	return sent.path.gateway, packet.Kind == Accept && packet.Port != 0
}
