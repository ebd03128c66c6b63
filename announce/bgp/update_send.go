package bgp

import (
	"cmp"
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/osrg/gobgp/v3/pkg/packet/bgp"

	"rhid/announce"
	"rhid/announce/bgp/internal/adjout"
	"rhid/announce/bgp/internal/codec"
)

const (
	// gatherFor is the pause after an UPDATE, in which changes with equal attributes are batched. The first change
	// is sent without delay.
	gatherFor = time.Millisecond
	// notificationWait bounds how long a session outlives a failed write.
	notificationWait = 200 * time.Millisecond
	// defaultLocalPref applies to iBGP routes without a configured LOCAL_PREF.
	defaultLocalPref = 100
)

// queueUpdate schedules an UPDATE with the current state of p. With resend, the UPDATE is sent even if nothing has
// changed. s.mu is held.
func (x *session) queueUpdate(p netip.Prefix, resend bool) {
	x.due[p] = x.due[p] || resend
	announce.Signal(x.kick)
}

// resendFamily resends the routes of an address family (RFC 2918).
func (x *session) resendFamily(v4 bool) {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	for p, t := range x.n.adjOut.Routes {
		if t.State == adjout.Sent && p.Addr().Is4() == v4 {
			x.queueUpdate(p, true)
		}
	}
}

// writeUpdatesLoop writes all UPDATEs of a session.
func (x *session) writeUpdatesLoop() {
	defer x.recoverPanic()
	if f := x.sendInitialRoutes(); f != nil {
		x.endAfterWriteFailure(f)
		return
	}
	for {
		select {
		case <-x.over:
			return
		case <-x.kick:
		}
		if f := x.writeUpdates(x.pendingUpdates()); f != nil {
			x.endAfterWriteFailure(f)
			return
		}
		pause(x.over, gatherFor)
	}
}

// endAfterWriteFailure lets the receive loop end the session first. A router that closes with unread
// UPDATEs resets the connection, and its NOTIFICATION, which has the reason, may still be unread here.
func (x *session) endAfterWriteFailure(f *fault) {
	pause(x.over, notificationWait)
	x.end(f)
}

// sendInitialRoutes sends the whole table, then End-of-RIB for each negotiated family
// (RFC 4724, 2). A router that has just started may defer path selection until then.
func (x *session) sendInitialRoutes() *fault {
	x.s.mu.Lock()
	for p := range x.s.table {
		x.queueUpdate(p, false)
	}
	var markers []adjout.Update
	for _, v4 := range []bool{true, false} {
		if x.n.negotiated(v4) {
			markers = append(markers, adjout.Update{V4: v4})
		}
	}
	x.s.mu.Unlock()
	return x.writeUpdates(append(x.pendingUpdates(), markers...))
}

func (x *session) writeUpdates(updates []adjout.Update) *fault {
	for _, t := range updates {
		if f := x.writeUpdate(t); f != nil {
			return f
		}
	}
	return nil
}

// pendingUpdates groups the queued prefixes by attributes. Only VIPs are announced, and only
// announced routes are withdrawn.
func (x *session) pendingUpdates() (out []adjout.Update) {
	s := x.s
	n := x.n
	s.mu.Lock()
	defer s.mu.Unlock()
	if n.session != x {
		return nil
	}
	now := time.Now()
	var batch time.Time
	for _, p := range slices.SortedFunc(maps.Keys(x.due), netip.Prefix.Compare) {
		t := adjout.Update{V4: p.Addr().Is4()}
		previous := n.adjOut.Routes[p]
		if r := s.table[p]; r != nil && s.exportFilter(n, p) == "" {
			if a, announced := attrsTowards(r, n.place); announced {
				t.Attrs = a
				t.NextHop = n.nextHop(t.V4)
			}
		}
		if t.NextHop.IsValid() {
			if previous.State == adjout.Sent && adjout.SameAttrs(previous.Attrs, t.Attrs) && !x.due[p] {
				continue
			}
		} else if previous.State != adjout.Sent {
			continue
		}
		i := slices.IndexFunc(out, func(o adjout.Update) bool {
			return o.V4 == t.V4 && o.NextHop == t.NextHop && adjout.SameAttrs(o.Attrs, t.Attrs)
		})
		if i < 0 {
			i = len(out)
			out = append(out, t)
		}
		out[i].Prefixes = append(out[i].Prefixes, p)
		if previous.State != adjout.Sent {
			n.bmpView.Forget(p) // any BMP report so far is about the route that was withdrawn
		}
		if batch.IsZero() {
			batch = n.echoes.nextBatch(now)
		}
		n.adjOut.MarkWriting(now, batch, p, t)
	}
	clear(x.due)
	return out
}

// writeUpdate writes an UPDATE, or several where one would be too long.
func (x *session) writeUpdate(t adjout.Update) *fault {
	raw, err := x.encodeUpdate(t).Serialize()
	half := len(t.Prefixes) / 2
	switch {
	case err == nil:
		return x.send(t, raw)
	case half == 0:
		x.s.log.Error("a route has more attributes than fit into a message", "prefix", t.Prefixes[0], "neighbour", x.n.place)
		return nil
	}
	first := t
	first.Prefixes, t.Prefixes = t.Prefixes[:half], t.Prefixes[half:]
	return x.writeUpdates([]adjout.Update{first, t})
}

// send writes one message and records it in the Adj-RIB-Out.
func (x *session) send(t adjout.Update, raw []byte) *fault {
	x.writeMu.Lock()
	defer x.writeMu.Unlock()
	if err := x.write(raw); err != nil {
		return x.lost(err)
	}
	x.s.recordWritten(x, t, len(raw))
	return nil
}

// encodeUpdate builds the UPDATE for t. IPv4 uses the classic NLRI fields unless its next hop is IPv6.
func (x *session) encodeUpdate(t adjout.Update) *bgp.BGPMessage {
	var fields []*bgp.IPAddrPrefix
	var mp []bgp.AddrPrefixInterface
	for _, p := range t.Prefixes {
		nlri := prefixOf(p)
		if v4, ok := nlri.(*bgp.IPAddrPrefix); ok && !t.NextHop.Is6() {
			fields = append(fields, v4)
		} else {
			mp = append(mp, nlri)
		}
	}
	switch {
	case t.NextHop.IsValid() && len(mp) > 0: // MP_REACH_NLRI must come first (RFC 7606, 5.1)
		reach := []bgp.PathAttributeInterface{bgp.NewPathAttributeMpReachNLRI(t.NextHop.String(), mp)}
		return bgp.NewBGPUpdateMessage(nil, append(reach, x.attributes(t)...), nil)
	case t.NextHop.IsValid():
		return bgp.NewBGPUpdateMessage(nil, x.attributes(t), fields)
	case t.V4:
		return bgp.NewBGPUpdateMessage(fields, nil, nil)
	case len(mp) == 0:
		return bgp.NewEndOfRib(bgp.RF_IPv6_UC)
	default:
		return bgp.NewBGPUpdateMessage(nil, []bgp.PathAttributeInterface{bgp.NewPathAttributeMpUnreachNLRI(mp)}, nil)
	}
}

// attributes returns the path attributes other than MP_REACH_NLRI and MP_UNREACH_NLRI.
func (x *session) attributes(t adjout.Update) []bgp.PathAttributeInterface {
	a := t.Attrs
	asn := x.localASN()
	var path []bgp.AsPathParamInterface
	fourOctetPath := bgp.NewAs4PathParam(bgp.BGP_ASPATH_ATTR_TYPE_SEQ, slices.Repeat([]uint32{asn}, 1+a.Prepend))
	switch {
	case x.n.ibgp:
	case x.open.FourOctet:
		path = append(path, fourOctetPath)
	default:
		path = append(path, bgp.NewAsPathParam(fourOctetPath.Type, slices.Repeat([]uint16{codec.ShortASN(asn)}, 1+a.Prepend)))
	}
	out := []bgp.PathAttributeInterface{bgp.NewPathAttributeOrigin(uint8(a.Origin)), bgp.NewPathAttributeAsPath(path)}
	if t.NextHop.Is4() {
		out = append(out, bgp.NewPathAttributeNextHop(t.NextHop.String()))
	}
	out = append(out, bgp.NewPathAttributeMultiExitDisc(a.Metric))
	if x.n.ibgp {
		out = append(out, bgp.NewPathAttributeLocalPref(cmp.Or(a.LocalPref, defaultLocalPref)))
	}
	if len(a.Communities) > 0 {
		out = append(out, bgp.NewPathAttributeCommunities(a.Communities))
	}
	if a.Bandwidth != 0 {
		out = append(out, linkBandwidth(asn, a.Bandwidth, x.n.conf.IntegerBandwidth))
	}
	if !x.n.ibgp && !x.open.FourOctet && asn != uint32(codec.ShortASN(asn)) { // RFC 6793
		out = append(out, bgp.NewPathAttributeAs4Path([]*bgp.As4PathParam{fourOctetPath}))
	}
	var large []*bgp.LargeCommunity
	for _, c := range a.LargeCommunities {
		large = append(large, bgp.NewLargeCommunity(c.Global, c.Local1, c.Local2))
	}
	if len(large) > 0 {
		out = append(out, bgp.NewPathAttributeLargeCommunities(large))
	}
	if x.n.conf.Role == rolePeer { // RFC 9234, 5
		const onlyToCustomer, flags = 35, bgp.BGP_ATTR_FLAG_OPTIONAL | bgp.BGP_ATTR_FLAG_TRANSITIVE
		out = append(out, bgp.NewPathAttributeUnknown(flags, onlyToCustomer, binary.BigEndian.AppendUint32(nil, asn)))
	}
	return out
}
