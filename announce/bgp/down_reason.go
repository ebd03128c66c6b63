package bgp

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"rhid/announce/bgp/internal/codec"
)

// DownKind is why a session is not established.
type DownKind string

// The kinds of reasons.
const (
	DownHoldTimer     DownKind = "hold_timer_expired"
	DownReceived      DownKind = "notification_received"
	DownSent          DownKind = "notification_sent"
	DownClosed        DownKind = "connection_lost"
	DownDial          DownKind = "connect_failed"
	DownSetup         DownKind = "setup_failed"
	DownConfiguration DownKind = "configuration_changed"
	DownStopped       DownKind = "stopped"
	DownBFD           DownKind = "bfd_down"
	DownCollision     DownKind = "collision"
)

// Down is the reason why a session is not established. Code and Subcode are
// those of the NOTIFICATION (RFC 4271, 4486) for the two notification kinds.
type Down struct {
	Kind    DownKind  `json:"kind"`
	Code    uint8     `json:"code,omitempty"`
	Subcode uint8     `json:"subcode,omitempty"`
	Text    string    `json:"text"` // human-readable; includes any text that the neighbour sent
	At      time.Time `json:"at,omitzero"`

	seen   time.Time // latest occurrence
	cause  string    // Text without the later failures appended
	closed bool      // the router accepted the connection and closed it without a reason
	silent bool      // no informative response arrived
	known  bool      // a packet capture identified the cause

	noCarrier bool // the link to the router failed
}

// diagnosisLifetime is how long a diagnosed cause still explains timeouts: a router may connect only every two minutes.
const diagnosisLifetime = 5 * time.Minute

// explains reports whether a NOTIFICATION gives a useful reason. An FSM error does not, nor does a Cease
// without a subcode during setup, which BIRD sometimes sends.
func (d Down) explains() bool {
	return d.Code != 0 && d.Code != 5 && (d.Code != 6 || d.Subcode != 0 || d.Kind != DownSetup)
}

// mergedWith combines d with the previous reason. An explicit cause is kept, and a later connection failure is appended
// to it because it may indicate a second problem.
func (d Down) mergedWith(old *Down) Down {
	d.cause = d.Text
	d.seen = d.At
	if old == nil || (d.Kind != DownDial && d.Kind != DownSetup) || d.explains() {
		return d
	}
	kept := *old
	kept.Text = old.cause
	oldIsExplicit := old.explains() || old.Kind == DownBFD || old.noCarrier
	diagnosisApplies := old.known && d.silent && !d.known && d.At.Sub(old.seen) < diagnosisLifetime
	switch {
	case oldIsExplicit && d.closed, diagnosisApplies:
		return kept
	case oldIsExplicit:
		kept.Text += "; since then: " + d.Text
		return kept
	default:
		return d
	}
}

// fault is the reason a session ends, with the NOTIFICATION to send, if any.
type fault struct {
	down Down
	note *codec.Notification
}

func (f *fault) Error() string { return f.down.Text }

// refuse returns the fault for a protocol error by the router.
func refuse(n *codec.Notification) *fault {
	return &fault{down: Down{Kind: DownSent, Code: n.Code, Subcode: n.Subcode, Text: "this host ended the session: " + n.Error()}, note: n}
}

// failed returns the fault for a local error.
func failed(format string, a ...any) *fault {
	return &fault{down: Down{Kind: DownSetup, Text: fmt.Sprintf(format, a...)}, note: &codec.Notification{Code: 6, Subcode: 8}}
}

// dialReason converts a connect error to a Down. why is the packet capture's diagnosis, if any.
func dialReason(err error, why string) Down {
	var errno syscall.Errno
	var ne net.Error
	switch {
	case errors.As(err, &errno) && errno != syscall.ETIMEDOUT:
		return Down{Kind: DownDial, Text: errno.Error()} // "connection refused", "no route to host"
	case !errors.As(err, &ne) || !ne.Timeout():
		return Down{Kind: DownDial, Text: err.Error()}
	case why != "":
		return Down{Kind: DownDial, silent: true, known: true, Text: why}
	}
	return Down{Kind: DownDial, silent: true,
		Text: "timed out: it is down, does not listen, or drops what comes from this host: a filter, " +
			"or an MD5 password or TTL security on one side only"}
}
