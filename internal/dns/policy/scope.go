package policy

import (
	"encoding/binary"
	"net/netip"
)

// Each bit by which a scope is widened doubles the networks to try, and trying weights costs much more than a share.
const (
	maxShareWidening  = 8
	maxWeightWidening = 3
)

// clientNetwork is a client network, the unit that weights and percentages divide.
type clientNetwork struct {
	number uint64 // its leading bits
	bits   int
}

func networkOf(client netip.Addr) clientNetwork {
	b := client.As16()
	if client.Is4() {
		return clientNetwork{binary.BigEndian.Uint64(b[8:]) >> (32 - NetworkBitsIPv4), NetworkBitsIPv4}
	}
	return clientNetwork{binary.BigEndian.Uint64(b[:8]) >> (64 - NetworkBitsIPv6), NetworkBitsIPv6}
}

// narrowScope limits the scope to the widest block around the client in which all networks are alike.
// A resolver then needs one query for that block, instead of one for each network.
func (q *query) narrowScope(maxWidening int, alike func(hash uint64) bool) {
	if !q.scoped {
		return
	}
	bits := q.network.bits
	for ; bits > max(q.scope, q.network.bits-maxWidening); bits-- {
		size := uint64(1) << (q.network.bits - bits)
		sibling := q.network.number&^(size-1) ^ size
		for number := sibling; number < sibling+size; number++ {
			if !alike(mix(number)) {
				q.scope = bits
				return
			}
		}
	}
	q.scope = max(q.scope, bits)
}
