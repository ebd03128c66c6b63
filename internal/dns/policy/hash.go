package policy

import (
	"encoding/binary"
	"math"
	"math/bits"
	"net/netip"
)

// Nodes of different releases and architectures must agree, so the hashes
// in this file use only integers, have no random seed and must never change.

// Prefix lengths of a client network, the unit that weights and percentages divide.
const (
	NetworkBitsIPv4 = 24
	NetworkBitsIPv6 = 48
)

// share is a fraction of the client networks, in millionths.
type share uint32

const allClients share = 1_000_000

// Salts make the rules' shares independent of each other. They do not depend on the domain name, so that a client
// moves at the same percentage for all the names that it uses.
const (
	saltShift uint64 = iota + 1
	saltShed
	saltTrickle
)

func percentShare(percent float64) share {
	return share(math.Round(min(max(percent, 0), 100) * float64(allClients/100)))
}

// mix is the output function of SplitMix64.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// hashAnswer hashes an address together with its labels, because a multihomed address may be listed once for each
// ISP.
func hashAnswer(address netip.Addr, labels ...string) uint64 {
	b := address.As16()
	hash := mix(mix(binary.BigEndian.Uint64(b[:8])) ^ binary.BigEndian.Uint64(b[8:]))
	for _, label := range labels {
		for _, r := range label {
			hash = mix(hash ^ uint64(r))
		}
	}
	return hash
}

// pickByWeight is weighted rendezvous hashing: each answer draws an exponential variate, and the lowest
// draw/weight wins. Changing one answer moves clients only to or from that answer.
func (p *pool) pickByWeight(set answerSet, network uint64) (best *candidate) {
	var bestDraw, bestWeight uint64
	for ; set != 0; set = set.withoutFirst() {
		c := &p.candidates[set.first()]
		draw := exponential(mix(network ^ c.seed))
		weight := uint64(max(c.Weight, 1))
		if best == nil || draw*bestWeight < bestDraw*weight {
			best = c
			bestDraw = draw
			bestWeight = weight
		}
	}
	return best
}

// exponential returns -log2(hash / 2^64) in fixed point. Each squaring of the mantissa yields one bit.
func exponential(hash uint64) uint64 {
	const fractionBits = 20
	zeros := bits.LeadingZeros64(hash)
	mantissa := hash << zeros >> 32 // 1 to 2, with 31 fraction bits
	var fraction uint64
	for range fractionBits {
		mantissa = mantissa * mantissa >> 31
		carry := mantissa >> 32
		fraction = fraction<<1 | carry
		mantissa >>= carry & 1
	}
	return uint64(zeros+1)<<fractionBits - fraction
}
