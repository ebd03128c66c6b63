package codec

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"

	"rhid/announce"
)

// The path attributes that rhid reads.
const (
	AttrOrigin    = 1
	AttrASPath    = 2
	AttrNextHop   = 3
	AttrMED       = 4
	AttrLocalPref = 5
	AttrAtomic    = 6
	AttrComms     = 8
	AttrMPReach   = 14
	AttrMPUnreach = 15
	AttrExtComms  = 16
	AttrAS4Path   = 17
	AttrLarge     = 32
)

// Attribute flags and AS_PATH segment types.
const (
	FlagOptional   = 0x80
	FlagTransitive = 0x40
	FlagExtLength  = 0x10
	ASSet          = 1
	ASSequence     = 2
)

// ParsedUpdate is what rhid needs of an UPDATE.
type ParsedUpdate struct {
	Announced, Withdrawn []netip.Prefix // only those accepted by Want
	Path                 []uint32       // the sequences of AS_PATH
	MED                  uint32
	Communities          announce.Communities
	Large                []announce.LargeCommunity
	Total                int    // all prefixes, before filtering
	Malformed            string // reason for treat-as-withdraw (RFC 7606); "" if well-formed
}

// UpdateParser parses UPDATEs according to RFC 7606: a malformed attribute withdraws its routes,
// while a malformed message structure ends the session.
type UpdateParser struct {
	FourOctet bool
	IBGP      bool
	Want      func(p netip.Prefix, announced bool) bool

	u              ParsedUpdate
	seen           [256]bool
	as4            []uint32
	hasClassicNLRI bool // the UPDATE announces prefixes outside MP_REACH_NLRI
}

// Parse reads the body of an UPDATE. A Notification ends the session.
func (r *UpdateParser) Parse(b []byte) (ParsedUpdate, *Notification) {
	r.u = ParsedUpdate{}
	r.seen = [256]bool{}
	r.as4 = nil
	r.hasClassicNLRI = false
	malformedList := &Notification{Code: 3, Subcode: 1}
	withdrawn, b, ok := cutLengthPrefixed(b)
	if !ok {
		return r.u, malformedList
	}
	attrs, nlri, ok := cutLengthPrefixed(b)
	if !ok {
		return r.u, malformedList
	}
	if !r.prefixes(withdrawn, true, false) || !r.prefixes(nlri, true, true) {
		return r.u, &Notification{Code: 3, Subcode: 10}
	}
	r.hasClassicNLRI = len(nlri) > 0
	for len(attrs) > 0 {
		var note *Notification
		attrs, note = r.attribute(attrs)
		if note != nil {
			return r.u, note
		}
	}
	r.complete()
	if r.u.Malformed != "" {
		r.u.Withdrawn = append(r.u.Withdrawn, r.u.Announced...)
		r.u.Announced = nil
	}
	return r.u, nil
}

// cutLengthPrefixed splits off a field with a two-byte length prefix.
func cutLengthPrefixed(b []byte) (field, rest []byte, ok bool) {
	if len(b) < 2 {
		return nil, nil, false
	}
	n := int(binary.BigEndian.Uint16(b))
	b = b[2:]
	if len(b) < n {
		return nil, nil, false
	}
	return b[:n], b[n:], true
}

func (r *UpdateParser) bad(why string) {
	r.u.Malformed = cmp.Or(r.u.Malformed, why)
}

// complete checks for mandatory attributes and merges AS4_PATH into AS_PATH.
func (r *UpdateParser) complete() {
	if r.hasClassicNLRI || r.seen[AttrMPReach] {
		switch {
		case !r.seen[AttrOrigin]:
			r.bad("no ORIGIN")
		case !r.seen[AttrASPath]:
			r.bad("no AS_PATH")
		case r.hasClassicNLRI && !r.seen[AttrNextHop]:
			r.bad("no NEXT_HOP")
		}
	}
	if path := r.u.Path; !r.FourOctet && r.as4 != nil && len(r.as4) <= len(path) { // RFC 6793
		r.u.Path = slices.Concat(path[:len(path)-len(r.as4)], r.as4)
	}
}

// prefixes parses a prefix list and reports whether it is well-formed.
func (r *UpdateParser) prefixes(b []byte, v4, announced bool) bool {
	longest := 128
	if v4 {
		longest = 32
	}
	for len(b) > 0 {
		bits := int(b[0])
		n := (bits + 7) / 8
		if bits > longest || len(b) < 1+n {
			return false
		}
		var a [16]byte
		copy(a[:], b[1:1+n])
		b = b[1+n:]
		addr := netip.AddrFrom16(a)
		if v4 {
			addr = netip.AddrFrom4([4]byte(a[:4]))
		}
		p := netip.PrefixFrom(addr, bits).Masked()
		r.u.Total++
		switch {
		case !r.Want(p, announced):
		case announced:
			r.u.Announced = append(r.u.Announced, p)
		default:
			r.u.Withdrawn = append(r.u.Withdrawn, p)
		}
	}
	return true
}

// attribute reads the first attribute and returns the others.
func (r *UpdateParser) attribute(b []byte) (rest []byte, note *Notification) {
	if len(b) < 3 || (b[0]&FlagExtLength != 0 && len(b) < 4) {
		r.bad("attributes overrun their length")
		return nil, nil
	}
	flags := b[0]
	kind := b[1]
	n := int(b[2])
	from := 3
	if flags&FlagExtLength != 0 {
		n = int(binary.BigEndian.Uint16(b[2:]))
		from = 4
	}
	if len(b) < from+n {
		r.bad("attributes overrun their length")
		return nil, nil
	}
	v := b[from : from+n]
	rest = b[from+n:]
	if r.seen[kind] {
		if kind == AttrMPReach || kind == AttrMPUnreach {
			return nil, &Notification{Code: 3, Subcode: 1}
		}
		return rest, nil // only the first counts
	}
	r.seen[kind] = true
	if kind == AttrMPReach || kind == AttrMPUnreach {
		if !r.multiprotocol(kind == AttrMPReach, v) {
			return nil, &Notification{Code: 3, Subcode: 9}
		}
	}
	r.value(kind, flags&(FlagOptional|FlagTransitive), v)
	return rest, nil
}

// multiprotocol parses MP_REACH_NLRI or MP_UNREACH_NLRI (RFC 4760) and reports whether it is well-formed.
// Unsupported families are ignored.
func (r *UpdateParser) multiprotocol(reach bool, v []byte) bool {
	if len(v) < 3 {
		return false
	}
	family := binary.BigEndian.Uint16(v)
	kind := v[2]
	v = v[3:]
	if reach {
		if len(v) < 1 || len(v) < 2+int(v[0]) {
			return false
		}
		v = v[2+int(v[0]):]
	}
	return kind != SAFIUnicast || (family != AFIIPv4 && family != AFIIPv6) || r.prefixes(v, family == AFIIPv4, reach)
}

// validFlags reports whether the flags are valid for the attribute type.
func validFlags(kind, flags byte) bool {
	switch kind {
	case AttrOrigin, AttrASPath, AttrNextHop, AttrLocalPref, AttrAtomic:
		return flags == FlagTransitive
	case AttrMED, AttrMPReach, AttrMPUnreach:
		return flags == FlagOptional
	case AttrComms, AttrExtComms, AttrLarge:
		return flags == FlagOptional|FlagTransitive
	}
	return true
}

func (r *UpdateParser) value(kind, flags byte, v []byte) {
	if !validFlags(kind, flags) {
		r.bad("attribute flags")
		return
	}
	check := func(ok bool, name string) {
		if !ok {
			r.bad(name)
		}
	}
	switch kind {
	case AttrOrigin:
		check(len(v) == 1 && v[0] <= 2, "ORIGIN")
	case AttrASPath:
		path, ok := asPath(v, r.FourOctet, r.IBGP)
		r.u.Path = path
		check(ok, "AS_PATH")
	case AttrAS4Path:
		r.as4, _ = asPath(v, true, false) // discarded if malformed (RFC 6793)
	case AttrNextHop:
		check(len(v) == 4, "NEXT_HOP")
	case AttrMED:
		check(len(v) == 4, "MULTI_EXIT_DISC")
		if len(v) == 4 {
			r.u.MED = binary.BigEndian.Uint32(v)
		}
	case AttrLocalPref:
		check(len(v) == 4 || !r.IBGP, "LOCAL_PREF")
	case AttrComms:
		check(len(v)%4 == 0, "COMMUNITIES")
		for ; len(v) >= 4; v = v[4:] {
			r.u.Communities = append(r.u.Communities, binary.BigEndian.Uint32(v))
		}
	case AttrExtComms:
		check(len(v)%8 == 0, "EXTENDED_COMMUNITIES")
	case AttrLarge:
		check(len(v)%12 == 0, "LARGE_COMMUNITIES")
		for ; len(v) >= 12; v = v[12:] {
			word := func(i int) uint32 { return binary.BigEndian.Uint32(v[i:]) }
			r.u.Large = append(r.u.Large, announce.LargeCommunity{Global: word(0), Local1: word(4), Local2: word(8)})
		}
	case AttrMPReach, AttrMPUnreach, AttrAtomic:
	default:
		check(flags&FlagOptional != 0, "an unknown well-known attribute")
	}
}

// asPath returns the ASNs of the sequences, and whether the path is well-formed. Only an iBGP
// neighbour can be in rhid's confederation, and send its segments (RFC 5065, 5).
func asPath(v []byte, fourOctet, ibgp bool) (path []uint32, ok bool) {
	const confedSequence, confedSet = 3, 4
	known := func(kind byte) bool {
		return kind == ASSet || kind == ASSequence || (ibgp && (kind == confedSequence || kind == confedSet))
	}
	size := 2
	if fourOctet {
		size = 4
	}
	for len(v) > 0 {
		if len(v) < 2 || v[1] == 0 || !known(v[0]) || len(v) < 2+size*int(v[1]) {
			return nil, false
		}
		list := v[2 : 2+size*int(v[1])]
		for as := range slices.Chunk(list, size) {
			switch {
			case v[0] == ASSet, v[0] == confedSet:
			case fourOctet:
				path = append(path, binary.BigEndian.Uint32(as))
			default:
				path = append(path, uint32(binary.BigEndian.Uint16(as)))
			}
		}
		v = v[2+len(list):]
	}
	return path, true
}
