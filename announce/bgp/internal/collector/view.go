package collector

import (
	"bytes"
	"net/netip"
	"time"

	"github.com/osrg/gobgp/v3/pkg/packet/bmp"

	"rhid/announce/bgp/internal/codec"
)

const (
	// dumpPause is the time without a route after which the initial table dump counts as complete. End-of-RIB cannot be
	// used for that: FRR also sends it for views that it does not monitor.
	dumpPause = 500 * time.Millisecond
	// LocRIBFiltered is the F flag of a Loc-RIB peer header (RFC 9069, 4.2).
	LocRIBFiltered = 0x80
)

// bmpPath is the latest report on one VIP in one BMP view.
type bmpPath struct {
	present bool
	own     bool // this node originates it
	at      time.Time
}

// bmpInstance is what a router reports of one routing instance (VRF).
type bmpInstance struct {
	selected           map[netip.Prefix]bmpPath // the VIPs in its Loc-RIB (RFC 9069)
	locRIB, postPolicy coverage
}

// View is the router's Adj-RIB-In for its session with this node.
type View struct {
	by            *Conn
	instance      *bmpInstance
	since         time.Time
	before, after map[netip.Prefix]bmpPath // pre-policy and post-policy
	postPolicy    bool                     // the router has sent a post-policy message for this session
}

// coverage holds, for IPv4 and IPv6, when the last route of a view's initial dump arrived.
// A route that is absent from a view means something only in a family that the view covers.
type coverage [2]time.Time

func familyIndex(p netip.Prefix) int {
	if p.Addr().Is4() {
		return 0
	}
	return 1
}

func (c *coverage) covers(p netip.Prefix, now time.Time) bool {
	last := c[familyIndex(p)]
	return !last.IsZero() && now.Sub(last) >= dumpPause
}

func (c *coverage) recordRoute(p netip.Prefix, now time.Time) {
	if !c.covers(p, now) {
		c[familyIndex(p)] = now
	}
}

// instanceOf returns the instance of a peer. Beyond maxInstances, nothing is kept of new ones.
func (m *Conn) instanceOf(peer *bmp.BMPPeerHeader) *bmpInstance {
	id := peer.PeerDistinguisher
	if peer.PeerType == bmp.BMP_PEER_TYPE_GLOBAL {
		id = 0
	}
	instance := m.instances[id]
	if instance == nil {
		instance = &bmpInstance{selected: map[netip.Prefix]bmpPath{}}
		if len(m.instances) < maxInstances {
			m.instances[id] = instance
		}
	}
	return instance
}

// applyRouteMonitoring files a Route Monitoring message under its view. n is nil for a peer other than this node.
func (m *Conn) applyRouteMonitoring(n *Session, peer *bmp.BMPPeerHeader, b []byte) {
	instance := m.instanceOf(peer)
	switch locRIB := peer.PeerType == bmp.BMP_PEER_TYPE_LOCAL_RIB; {
	case locRIB && peer.Flags&LocRIBFiltered != 0:
		m.recordPaths(instance.selected, m.parseUpdate(peer, b, nil))
	case locRIB:
		m.recordPaths(instance.selected, m.parseUpdate(peer, b, &instance.locRIB))
	case peer.IsAdjRIBOut():
	case peer.IsPostPolicy():
		u := m.parseUpdate(peer, b, &instance.postPolicy)
		if n != nil {
			(*n.View).postPolicy = true
			m.recordPaths((*n.View).after, u)
			n.Withdrawn(u.Withdrawn)
		}
	case n != nil:
		m.recordPaths((*n.View).before, m.parseUpdate(peer, b, nil))
	}
}

// parseUpdate returns the VIPs in a monitored UPDATE. Unless view is nil, it also records there that the view has shown a route.
func (m *Conn) parseUpdate(peer *bmp.BMPPeerHeader, b []byte, view *coverage) codec.ParsedUpdate {
	msg, err := codec.ReadMessage(bytes.NewReader(b), m.buf)
	if err != nil || msg.Type != codec.MsgUpdate {
		return codec.ParsedUpdate{} // longer than any that this node sends
	}
	var first netip.Prefix
	reader := &codec.UpdateParser{FourOctet: peer.Flags&bmp.BMP_PEER_FLAG_TWO_AS == 0, IBGP: true}
	reader.Want = func(p netip.Prefix, announced bool) bool {
		if announced && !first.IsValid() {
			first = p
		}
		return m.s.IsVIP(p)
	}
	u, note := reader.Parse(msg.Body())
	if note != nil {
		return codec.ParsedUpdate{}
	}
	// The leading zero of an ADD-PATH identifier reads as a default route. Such a view cannot be trusted.
	if view != nil && first.Bits() > 0 {
		view.recordRoute(first, time.Now())
	}
	return u
}

func (m *Conn) recordPaths(paths map[netip.Prefix]bmpPath, u codec.ParsedUpdate) {
	now := time.Now()
	for _, p := range u.Withdrawn {
		paths[p] = bmpPath{at: now}
	}
	for _, p := range u.Announced {
		paths[p] = bmpPath{present: true, own: m.s.IsOwn(u.Large), at: now}
	}
	if len(u.Withdrawn)+len(u.Announced) > 0 {
		m.s.Changed()
	}
	if len(u.Withdrawn) > 0 {
		time.AfterFunc(m.s.Settle, m.s.Changed)
	}
}

// Evidence is what BMP shows of a route that this node sent. The zero value is no evidence.
type Evidence struct {
	Since       time.Time // when the router began to report on the session
	Received    bool      // in the pre-policy view
	Accepted    bool      // in the post-policy view
	Missing     bool      // absent from a post-policy view that would show the route
	WithdrawnAt time.Time // when that view reported a withdrawal, if it did
	Selected    bool      // the Loc-RIB has this node's path
	Unrouted    bool      // the Loc-RIB has no path at all, although it would show one
}

// Forget drops the post-policy report on p. The view may be nil.
func (a *View) Forget(p netip.Prefix) {
	if a != nil {
		delete(a.after, p)
	}
}

// Evidence returns what the view, which may be nil, shows of p.
func (a *View) Evidence(p netip.Prefix, now time.Time) Evidence {
	if a == nil {
		return Evidence{}
	}
	after, reported := a.after[p]
	best := a.instance.selected[p]
	e := Evidence{
		Since: a.since, Received: a.before[p].present, Accepted: after.present,
		Selected: best.own, Unrouted: !best.present && a.instance.locRIB.covers(p, now),
	}
	if !after.present {
		e.Missing = reported || (a.postPolicy && a.instance.postPolicy.covers(p, now))
		e.WithdrawnAt = after.at
	}
	return e
}
