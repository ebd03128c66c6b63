package pathprobe

import (
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"rhid/internal/sys/async"
)

// Sampling measures weighted multipath with probes from many source ports. It covers one
// VIP at a time, so it adds at most 200 probes a second.
const (
	// SampleSize is the number of flows in a sample.
	SampleSize = 400

	sampleBudget    = 50 // probes in each steady tick
	firstSamplePort = 61000
	sampleDelay     = 2 * time.Second // lets the routers apply new weights
)

// Sample is how this node's routers divided SampleSize flows to a VIP.
type Sample struct {
	Expected      int // as given to SetSampling
	Answered, Own int // flows that reached any node, and this node
}

type sampler struct {
	expected map[netip.Prefix]int
	turn     int
	round    *sampleRound // nil between samples
}

type sampleRound struct {
	Sample

	vip     netip.Prefix
	due     time.Time // when the first probes are due, and after the last probe when the result is
	sent    int
	pending map[uint64]bool // the nonces of the unanswered probes
}

// SetSampling samples VIPs for as long as their expected share is not 0. A new share starts a new sample.
func (p *Prober) SetSampling(expected map[netip.Prefix]int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sampler.expected == nil {
		p.sampler.expected = map[netip.Prefix]int{}
	}
	maps.Copy(p.sampler.expected, expected)
}

// currentRound drops an outdated sample and starts the next. It returns nil if no VIP is sampled.
func (p *Prober) currentRound(now time.Time) *sampleRound {
	s := &p.sampler
	maps.DeleteFunc(s.expected, func(vip netip.Prefix, share int) bool { return share == 0 || p.targets[Target{VIP: vip}] == nil })
	if s.round != nil && s.round.Expected != s.expected[s.round.vip] {
		s.round = nil
	}
	if s.round == nil && len(s.expected) > 0 {
		s.turn = (s.turn + 1) % len(s.expected)
		vip := slices.SortedFunc(maps.Keys(s.expected), netip.Prefix.Compare)[s.turn]
		s.round = &sampleRound{Expected: s.expected[vip], vip: vip, due: now.Add(sampleDelay), pending: map[uint64]bool{}}
	}
	return s.round
}

// sampleProbes returns the sampling probes of a steady tick, and reports a finished sample.
func (p *Prober) sampleProbes(now time.Time) (batch []datagram) {
	round := p.currentRound(now)
	if round == nil || now.Before(round.due) {
		return nil
	}
	t := p.targets[Target{VIP: round.vip}]
	paths := slices.DeleteFunc(slices.Clone(t.paths), func(p *path) bool { return p.lost })
	if round.sent >= SampleSize || len(paths) == 0 {
		p.results[Target{Kind: Sampled, VIP: round.vip}] = Result{Sample: round.Sample}
		p.sampler.round = nil
		async.Signal(p.changed)
		return nil
	}
	for range sampleBudget {
		gateway := paths[round.sent%len(paths)].gateway
		nonce := rand.Uint64()
		gateway.SourcePort = uint16(firstSamplePort + round.sent)
		round.pending[nonce] = true
		round.sent++
		payload := p.codec.encode(message{kind: typeProbe, nonce: nonce, sender: p.id, address: t.address})
		batch = append(batch, datagram{gateway: gateway, to: t.address, payload: payload})
	}
	if round.sent >= SampleSize {
		round.due = now.Add(generation)
	}
	return batch
}

func (s *sampler) recordAnswer(nonce uint64, own bool) {
	if s.round == nil || !s.round.pending[nonce] {
		return
	}
	delete(s.round.pending, nonce)
	s.round.Answered++
	if own {
		s.round.Own++
	}
}
