package routerconf

import (
	"slices"
	"time"
)

const (
	// HardwareHold is a hold time that a hardware router's control plane can keep. BFD then detects the failures.
	HardwareHold = 30 * time.Second
	// shortHold is the shortest hold time that Juniper and Huawei advise.
	shortHold = 20 * time.Second
)

// IsHardware reports whether a vendor makes hardware routers, as opposed to routing daemons for Linux.
func IsHardware(vendor string) bool { return vendor != FRR && vendor != BIRD }

func (r router) hasShortHoldTime() bool {
	return slices.ContainsFunc(r.sessions, func(s session) bool { return s.router.Hold < shortHold })
}

func warnOfTimers(t *text, r router) {
	const (
		leastMultiplier = 3
		mostMultiplier  = 50
		leastInterval   = 50 * time.Millisecond
	)
	if !IsHardware(t.options.For) {
		return
	}
	if r.hasShortHoldTime() {
		t.comment("Warning: with a hold time under %s, a busy control plane ends the sessions of all nodes at once.", shortHold)
		t.comment("Use BFD, and set bgp.hold: %s in rhid's configuration.", HardwareHold)
	}
	unusual := func(s session) bool {
		b := s.router.BFD
		return b != nil && (b.Multiplier < leastMultiplier || b.Multiplier > mostMultiplier || b.Interval < leastInterval)
	}
	if slices.ContainsFunc(r.sessions, unusual) {
		t.comment("Warning: many routers take only a BFD multiplier of %d to %d, and an interval of %s or more. Change bfd if this one refuses.",
			leastMultiplier, mostMultiplier, leastInterval)
	}
}
