package forward

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/beat"
	"rhid/internal/sys/rawsock"
)

// Peers are probed with unicast ARP probes (RFC 5227). The peer's kernel answers
// them whatever its ICMP policy, and no node needs a tunnel address of its own.
const (
	// Every tunnel device has both addresses. A reply repeats the target, which identifies the probe's size.
	smallProbeTarget = "\xa9\xfe\x98\x01" // 169.254.152.1
	largeProbeTarget = "\xa9\xfe\x98\x02" // 169.254.152.2

	arpRequestHeader = "\x00\x01\x08\x00\x06\x04\x00\x01"
	arpReplyHeader   = "\x00\x01\x08\x00\x06\x04\x00\x02"
	arpSize          = 28
	ethernetMTU      = 1500

	probeBufferSize    = 8 << 20 // probes for dead peers wait in the neighbour table's queues, charged to the socket
	maxRepliesPerRound = 4096    // a flood must not starve the reconciler
)

// prober sends the probes and records the replies. It never blocks.
type prober struct {
	log              *slog.Logger
	mac              [6]byte
	socket           int
	device           int // 0 while the socket is closed
	round            int
	largeSize        int // the size of the largest packet that clients send
	unfragmentedSize int
	peers            map[[6]byte]*liveness

	resting    bool // see Forwarder.SetResting
	slow       bool // the last round was one at rest, and found no peer in doubt
	sendFailed bool // a probe has not reached the device since the last reconciliation
}

func newProber(options Options) *prober {
	p := &prober{
		log: options.Log, mac: tunnelMAC(options.Self.Name), largeSize: ethernetMTU, unfragmentedSize: int(options.unfragmentedSize()),
	}
	if !options.canFragment() {
		p.largeSize = p.unfragmentedSize
	}
	return p
}

func (p *prober) open(device int) error {
	if p.device == device {
		return nil
	}
	p.close()
	socket, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	p.socket = socket
	p.device = device
	for _, option := range []int{unix.SO_SNDBUFFORCE, unix.SO_RCVBUFFORCE} {
		_ = unix.SetsockoptInt(socket, unix.SOL_SOCKET, option, probeBufferSize) // refused in a user namespace
	}
	protocol := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ARP))
	if err = unix.Bind(socket, &unix.SockaddrLinklayer{Protocol: protocol, Ifindex: device}); err != nil {
		p.close()
	}
	return err
}

func (p *prober) close() {
	if p.device != 0 {
		unix.Close(p.socket)
		p.device = 0
	}
}

func (p *prober) setPeers(endpoints map[string]endpoint, remote []string) {
	peers := make(map[[6]byte]*liveness, len(endpoints))
	for _, endpoint := range endpoints {
		state := p.peers[endpoint.mac]
		if state == nil || state.peer != endpoint.Peer {
			state = newLiveness(endpoint.Peer)
		}
		state.remote = slices.Contains(remote, endpoint.Name)
		peers[endpoint.mac] = state
	}
	p.peers = peers
}

// setChains notes which peers are members of a chain.
func (p *prober) setChains(vips []VIP) {
	members := map[string]bool{}
	for _, vip := range vips {
		for _, name := range vip.Chain {
			members[name] = true
		}
	}
	for _, state := range p.peers {
		state.inChain = members[state.peer.Name]
	}
}

func (p *prober) statuses() map[string]PeerStatus {
	statuses := make(map[string]PeerStatus, len(p.peers))
	for _, state := range p.peers {
		statuses[state.peer.Name] = state.status
	}
	return statuses
}

// runRound reads the replies, judges the peers and probes again. It reports whether a status changed.
func (p *prober) runRound() (changed bool) {
	if p.device == 0 {
		return false
	}
	p.readReplies()
	p.round++
	changed = p.judgePeers()
	survey := !p.slow || p.round%surveyRounds == 0
	for mac, state := range p.peers {
		if survey || state.inChain || !state.status.Answers {
			p.probe(mac, state, survey && p.round%largeProbeRounds == 0)
		}
	}
	return changed
}

// judgePeers updates the statuses and chooses the pace. It reports whether a status changed.
func (p *prober) judgePeers() (changed bool) {
	wasSlow := p.slow
	p.slow = p.resting
	for _, state := range p.peers {
		if wasSlow && state.unanswered == 1 {
			state.unanswered = missedAtRest
		}
		if state.updateStatus() {
			changed = true
			p.log.Info("tunnel peer changed", "peer", state.peer.Name,
				"answers", state.status.Answers, "drops_fragments", state.status.DropsFragments, "max_packet", state.status.MaxPacket)
		}
		if state.isInDoubt() {
			p.slow = false
		}
	}
	return changed
}

// untilNextRound returns the pause after a round. At rest, the rounds share the wake-ups of the process's other jobs.
func (p *prober) untilNextRound(phase beat.Phase) time.Duration {
	if p.device == 0 {
		return time.Hour // Opening the socket starts a round.
	}
	if p.slow {
		return max(phase.Until(restInterval), probeInterval)
	}
	return probeInterval
}

// probe sends a small probe, and a large one too if that is due and the peer answers.
func (p *prober) probe(mac [6]byte, state *liveness, largeIsDue bool) {
	if largeIsDue && state.unanswered == 0 && !p.send(mac, largeProbeTarget, state.nextLargeSize(p.largeSize, p.unfragmentedSize)) {
		state.largeSize = 0
	}
	if p.send(mac, smallProbeTarget, arpSize) {
		state.unanswered++
	} else {
		p.sendFailed = true
	}
}

// send sends a probe and reports whether it reached the device. A local failure says nothing about the peer.
func (p *prober) send(to [6]byte, target string, size int) bool {
	packet := make([]byte, size)
	copy(packet, arpRequestHeader)
	copy(packet[8:], p.mac[:])
	copy(packet[24:], target)
	err := rawsock.Descriptor(p.socket).SendOnLink(p.device, string(to[:]), unix.ETH_P_ARP, packet)
	return err == nil || errors.Is(err, unix.ENOBUFS)
}

func (p *prober) readReplies() {
	var packet [arpSize]byte
	for range maxRepliesPerRound {
		n, err := rawsock.Descriptor(p.socket).Read(packet[:])
		if err != nil {
			return
		}
		if from, target, ok := parseReply(packet[:n]); ok && p.peers[from] != nil {
			p.peers[from].recordReply(target == largeProbeTarget)
		}
	}
}

func parseReply(packet []byte) (from [6]byte, target string, ok bool) {
	if len(packet) < arpSize || string(packet[:8]) != arpReplyHeader {
		return from, "", false
	}
	target = string(packet[14:18])
	return [6]byte(packet[8:]), target, target == smallProbeTarget || target == largeProbeTarget
}
