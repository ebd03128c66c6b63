package bgp

import (
	"hash/fnv"

	"rhid/announce"
)

// nodeTagBit is set in every node tag. It distinguishes a tag from the status values in <asn>:0:<n>.
const nodeTagBit = 1 << 31

// NodeTag returns the value that identifies a node in the large community <asn>:0:<tag>.
// It depends on the name alone, so nodes agree on it while their node lists, and with
// them the default ids, differ. The hash is part of the wire format.
func NodeTag(name string) uint32 {
	h := fnv.New32a()
	h.Write([]byte(name)) //nolint:errcheck // a hash never fails
	return h.Sum32() | nodeTagBit
}

// Originator is the node that announced a route, according to its large communities.
type Originator struct {
	ID   uint32 // from <asn>:<id>:<rank>; 0 if the route has no such community
	Rank int    // -1 without an ID
	Tag  uint32 // see NodeTag; 0 if the node's version sends none
}

// OriginatorOf reads the large communities of one AS.
func OriginatorOf(large []announce.LargeCommunity, asn uint32) Originator {
	o := Originator{Rank: -1}
	for _, c := range large {
		switch {
		case c.Global != asn:
		case c.Local1 == 0 && c.Local2&nodeTagBit != 0:
			o.Tag = c.Local2
		case c.Local1 != 0 && o.ID == 0:
			o.ID = c.Local1
			o.Rank = int(c.Local2)
		}
	}
	return o
}

// Is reports whether the originator is the node with this id and tag. The id counts
// only for a route without a tag.
func (o Originator) Is(id, tag uint32) bool {
	if o.Tag != 0 {
		return o.Tag == tag
	}
	return o.ID != 0 && o.ID == id
}
