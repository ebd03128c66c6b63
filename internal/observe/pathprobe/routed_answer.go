package pathprobe

import (
	"hash/crc32"
	"net/netip"
	"slices"
)

// Answers take the path of gossip, so a node would know nothing of a peer that it cannot hear, although their uplinks work.
// Such a peer therefore gets a second answer through the routers, which also has this node's Troubles.

// Unheard is the state of a node's routed answers.
type Unheard struct {
	Nodes    []string // whose gossip does not arrive
	Troubles Troubles
}

// Trouble is something that a node reports about a service. The values are part of the wire format.
type Trouble uint8

// The troubles.
const (
	Unable     Trouble = iota // it cannot take the service, or fails its clients
	ProbesLost                // its probes of the service are lost
)

// Troubles is a Bloom filter, so it may have a trouble that was never added. That only makes a peer more cautious.
type Troubles [16]byte

// Add records the trouble of a service.
func (t *Troubles) Add(trouble Trouble, service string) {
	index, mask := position(trouble, service)
	t[index] |= mask
}

// MayHave is false only if the service does not have the trouble.
func (t *Troubles) MayHave(trouble Trouble, service string) bool {
	index, mask := position(trouble, service)
	return t[index]&mask != 0
}

// position returns the bit for a service's trouble. Each kind of trouble has its own half
// of the filter, so that many lost probes cannot make a node look unable.
func position(trouble Trouble, service string) (index int, mask byte) {
	const half = len(Troubles{}) / 2
	sum := crc32.ChecksumIEEE([]byte(service))
	return int(trouble)*half + int(sum/8)%half, 1 << (sum % 8)
}

// SetUnheard starts and ends the routed answers.
func (p *Prober) SetUnheard(unheard Unheard) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, node := range p.unheard.Nodes {
		if peer := p.targets[Target{Kind: ToNode, Node: node}]; peer != nil && !slices.Contains(unheard.Nodes, node) {
			peer.troubles = nil
			p.updateResult(peer)
		}
	}
	p.unheard = unheard
}

// appendRoutedAnswer answers a probe at its sender's uplink, through a router that leads there if there is one.
func (p *Prober) appendRoutedAnswer(answers []datagram, node string, nonce uint64) []datagram {
	uplink := p.targets[Target{Kind: ToUplink, Node: node}]
	if !slices.Contains(p.unheard.Nodes, node) || len(uplink.paths) == 0 {
		return answers
	}
	via := uplink.paths[max(0, slices.IndexFunc(uplink.paths, func(p *path) bool { return p.node != "" }))]
	payload := p.codec.encode(message{kind: typeRoutedAnswer, nonce: nonce, sender: p.id, address: netip.AddrFrom16(p.unheard.Troubles)})
	return append(answers, datagram{gateway: via.gateway, to: uplink.address, payload: payload})
}

// recordRoutedAnswer records a peer's routed answer, even if the ordinary answer has come first. It takes the troubles
// only from the answer to a later probe than before, so that a replay changes nothing. A routed answer does not
// count for a ToNode target, because it does not show that the path between the node addresses works.
func (p *Prober) recordRoutedAnswer(nonce uint64, node string, troubles Troubles) {
	sent, unanswered := p.findProbe(nonce)
	if sent.path == nil || !slices.Contains(p.unheard.Nodes, node) {
		return
	}
	if unanswered && sent.target.Kind != ToNode {
		p.recordAnswer(nonce, node, netip.Addr{})
	}
	peer := p.targets[Target{Kind: ToNode, Node: node}]
	if !sent.at.After(peer.troublesAt) {
		return
	}
	peer.troublesAt = sent.at
	if peer.troubles == nil || *peer.troubles != troubles {
		peer.troubles = &troubles
		p.updateResult(peer)
	}
}
