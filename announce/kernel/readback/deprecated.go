package readback

import (
	"net/netip"
	"time"
)

// Minds is the former name of [Alone.Affects].
//
// Deprecated: use Affects.
func (a Alone) Minds(p netip.Prefix) bool { return a.Affects(p) }

// Hurry is the former name of [Readback.PollSoon].
//
// Deprecated: use PollSoon.
func (r *Readback) Hurry() { r.PollSoon() }

// Remind is the former name of [Readback.SignalAt].
//
// Deprecated: use SignalAt.
func (r *Readback) Remind(at time.Time) { r.SignalAt(at) }

// Beside is the former name of [Settings.DetectDaemons].
//
// Deprecated: use DetectDaemons.
func (s Settings) Beside() []string { return s.DetectDaemons() }
