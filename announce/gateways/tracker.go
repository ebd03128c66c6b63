// Package gateways implements bgp.track_gateways: it keeps the host's static routes off a router whose BGP session is down.
//
// Linux keeps the next hop of a static route while the router behind it is dead. rhid never changes the operator's
// route, because a crash would then leave the host without it. It overrides the route with two detours in the same
// table, one for each half of the prefix, which have only the next hops that work. While all sessions are up, or none
// is, the kernel has no detour.
package gateways

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"time"
)

const (
	// holdDown is how long a router that has returned is still avoided. After a restart, its session with the host can
	// be up long before it has routes to the clients.
	holdDown = 30 * time.Second
	// sameStart is the time within which sessions count as having come up together, as when rhid starts.
	sameStart = 5 * time.Second
	// recheckInterval is how often the detours are compared with the operator's routes while a router is avoided.
	recheckInterval = time.Second
)

// Session is the state of the BGP session with one router.
type Session struct {
	Router      netip.Addr
	Established time.Time // zero while the session is down
}

// Tracker maintains the detours.
type Tracker struct {
	log      *slog.Logger
	last     []Session // belongs to the caller of Set
	sessions chan []Session
}

// NewTracker returns a tracker that has no sessions, and so wants no detours.
func NewTracker(log *slog.Logger) *Tracker {
	return &Tracker{log: log, sessions: make(chan []Session, 1)}
}

// Set replaces the sessions, and does not block. Only one goroutine may call it.
func (t *Tracker) Set(sessions []Session) {
	if slices.Equal(sessions, t.last) {
		return
	}
	t.last = sessions
	select {
	case <-t.sessions:
	default:
	}
	t.sessions <- sessions
}

// Run maintains the detours until ctx ends, and then removes them. It begins by removing those of an earlier run.
func (t *Tracker) Run(ctx context.Context) error {
	var sessions []Session
	var lastFailure string
	for {
		routers := judge(sessions, time.Now())
		changes, err := reconcile(routers)
		for _, detour := range changes.added {
			t.log.Info("added a route around a router", "route", detour)
		}
		for _, detour := range changes.removed {
			t.log.Info("removed a route around a router", "route", detour)
		}
		failure := ""
		if err != nil {
			failure = err.Error()
		}
		if failure != "" && failure != lastFailure {
			t.log.Error("the host's routes may still lead to a dead router", "error", err)
		}
		lastFailure = failure
		var recheck <-chan time.Time
		if routers.needsDetours() || (err != nil && sessions != nil) {
			recheck = time.After(recheckInterval)
		}
		select {
		case sessions = <-t.sessions:
		case <-recheck:
		case <-ctx.Done():
			if _, err := Cleanup(); err != nil {
				t.log.Warn("removing the detours failed; rhid cleanup removes them", "error", err)
			}
			return nil
		}
	}
}

// state says how far a router can be trusted with the host's packets. A higher value is better.
type state int

const (
	down state = iota + 1
	returning
	up
)

// routerStates has the state of each router. A gateway that is no router has none.
type routerStates map[netip.Addr]state

func judge(sessions []Session, now time.Time) routerStates {
	oldest := now
	for _, s := range sessions {
		if !s.Established.IsZero() && s.Established.Before(oldest) {
			oldest = s.Established
		}
	}
	states := routerStates{}
	for _, s := range sessions {
		switch {
		case s.Established.IsZero():
			states[s.Router] = down
		case now.Sub(s.Established) < holdDown && s.Established.Sub(oldest) > sameStart:
			states[s.Router] = returning
		default:
			states[s.Router] = up
		}
	}
	return states
}

// needsDetours reports whether some router is better than another.
func (r routerStates) needsDetours() bool {
	states := slices.Sorted(maps.Values(r))
	return len(slices.Compact(states)) > 1
}
