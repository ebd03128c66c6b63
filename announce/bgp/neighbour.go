package bgp

import (
	"log/slog"
	"net/netip"
	"time"

	"rhid/announce/bgp/internal/adjout"
	"rhid/announce/bgp/internal/codec"
)

// Session states (RFC 4271 8.2.2). There is no Idle: without a connection, the speaker is always dialling or listening.
const (
	stateActive      = "active"
	stateOpenSent    = "opensent"
	stateOpenConfirm = "openconfirm"
	stateEstablished = "established"
)

const (
	// stableUptime is the uptime after which a session counts as stable, and is redialled without backoff if lost.
	stableUptime = 5 * time.Second
	firstPause   = 200 * time.Millisecond
	longestPause = time.Second
	// longestShutdownPause applies while the router's operator has shut the session down.
	longestShutdownPause = 10 * time.Second
)

func newNeighbour(conf Neighbour, asn uint32) *neighbour {
	now := time.Now()
	return &neighbour{
		conf: conf, name: conf.Name, place: conf.Address.String(), ibgp: conf.ASN == conf.localASN(asn),
		since: now, failing: now, kick: make(chan struct{}, 1),
		adjOut: adjout.Table{Routes: map[netip.Prefix]adjout.Route{}}, echoes: newEchoes(),
	}
}

func (n *neighbour) inherit(o *neighbour) {
	n.adjOut.Inherit(&o.adjOut)
	n.ended = o.ended
	n.down = o.down
	n.flaps = o.flaps
	n.messagesIn = o.messagesIn
	n.messagesOut = o.messagesOut
	n.ignored = o.ignored
	n.malformed = o.malformed
}

func (n *neighbour) logged() []any {
	return []any{slog.String("neighbour", n.place), slog.String("name", n.name)}
}

func (n *neighbour) established() bool { return !n.up.IsZero() }

func (n *neighbour) state() string {
	switch {
	case n.established():
		return stateEstablished
	case n.session != nil:
		return stateOpenConfirm
	case len(n.conns) > 0:
		return stateOpenSent
	default:
		return stateActive
	}
}

// failingSince returns when the neighbour began failing, or zero while its session is stable. A flapping
// session is not a recovery, nor is a one-way session in which the router does not receive this host's
// messages.
func (n *neighbour) failingSince(now time.Time) time.Time {
	oneWay := n.quiet && (n.brief || (n.down != nil && n.down.known))
	notStableYet := n.brief && now.Sub(n.up) <= stableUptime
	if !n.established() || notStableYet || oneWay {
		return n.failing
	}
	return time.Time{}
}

// sessionUp records an established session. Without graceful restart the neighbour starts from an empty table,
// so the Adj-RIB-Out is reset.
func (n *neighbour) sessionUp(now time.Time, open codec.OpenMessage) {
	n.up = now
	n.since = now
	n.open = open
	n.received = receivedCount{}
	n.quiet = true
	n.adjOut.Reset()
	n.echoes = newEchoes()
}

func (n *neighbour) sessionDown(now time.Time, d Down) {
	if !n.established() {
		return
	}
	d.At = now
	n.ended = &d
	n.flaps++
	n.adjOut.MarkStale()
	if d.Kind == DownReceived { // a neighbour that sent a NOTIFICATION has dropped the routes
		clear(n.adjOut.Routes)
	}
	n.brief = n.quiet || now.Sub(n.up) <= stableUptime
	if !n.brief {
		n.attempts = 0
		n.failing = now
		n.down = nil
	}
	n.up = time.Time{}
	n.since = now
	n.open = codec.OpenMessage{}
	n.received = receivedCount{}
	n.bmpView = nil
}

// setDown records why there is no session, and reports whether the reason is new.
func (n *neighbour) setDown(now time.Time, d Down) bool {
	if d.Kind == DownCollision || (d.Code == 6 && d.Subcode == 7) {
		return false // the surviving connection determines the outcome
	}
	old := n.down
	d.At = now
	d = d.mergedWith(old)
	isNew := old == nil || old.Text != d.Text
	if !isNew {
		d.At = old.At
	}
	n.down = &d
	return isNew
}

// scheduleRedial counts a failed attempt, and sets when to dial next. That time is only ever postponed, unless an
// established session has just ended.
func (n *neighbour) scheduleRedial(now time.Time, d Down, wasUp bool) {
	if at := now.Add(n.backOff(d)); wasUp || at.After(n.dialAt) {
		n.dialAt = at
	}
}

// backOff returns the delay before redialling after a connection ended with reason d. A stable session is
// retried at once; repeated failures back off to limit the load on both sides.
func (n *neighbour) backOff(d Down) time.Duration {
	n.attempts++
	if n.attempts == 1 && d.Kind != DownCollision {
		return 0
	}
	return max(min(firstPause<<min(n.attempts-1, 8), longestPause), n.shutdownPause())
}

// shutdownPause returns the minimum pause between attempts after the router has shut the session down administratively
// (RFC 4486, 4). The router may still connect at any time.
func (n *neighbour) shutdownPause() time.Duration {
	if n.down == nil || n.down.Code != 6 || n.down.Subcode != 2 {
		return 0
	}
	return min(time.Since(n.failing)/2, longestShutdownPause)
}

func (x *session) localASN() uint32 { return x.n.conf.localASN(x.s.asn) }
