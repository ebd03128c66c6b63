package kernel

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"strconv"

	"rhid/announce"
	"rhid/internal/sys/claim"
)

// ownership keeps two daemons on one host from removing each other's routes and addresses. It holds this daemon's claims
// by name. It keeps the claims of earlier settings too, because objects with those marks may remain.
type ownership map[string]*claim.Claim

// neededClaim is a claim that a daemon must not share with another.
type neededClaim struct {
	name   string
	remedy string // what the operator can do if another daemon holds the claim
}

// neededClaims returns the claims that a daemon with these settings needs.
func (s Settings) neededClaims() []neededClaim {
	const separate = "give each its own kernel.protocol and vip.label"
	claims := []neededClaim{
		{name: "protocol/" + strconv.Itoa(s.Protocol), remedy: separate},
		{name: "label/" + s.Label, remedy: separate},
	}
	if s.Lease && len(s.Routed) > 0 {
		claims = append(claims, neededClaim{name: "lease", remedy: "only one of them can have kernel.lease"})
	}
	return claims
}

// Conflict reports a running daemon that has the same ownership marks. It changes nothing.
func (s Settings) Conflict() error {
	for _, needed := range s.neededClaims() {
		if err := claim.Held(needed.name); err != nil {
			return conflictError(err, needed.remedy)
		}
	}
	return nil
}

func conflictError(held error, remedy string) error {
	return fmt.Errorf("%w, and each would remove the other's VIPs: stop it, or %s", held, remedy)
}

func (o ownership) take(s Settings) error {
	for _, needed := range s.neededClaims() {
		if o[needed.name] != nil {
			continue
		}
		held, err := claim.Take(needed.name)
		if _, ok := errors.AsType[claim.HeldError](err); ok {
			return conflictError(err, needed.remedy)
		}
		o[needed.name] = held // other errors are ignored: a sandbox without Unix sockets must not stop the daemon
	}
	return nil
}

func (o ownership) release() {
	for _, held := range o {
		held.Release()
	}
	clear(o)
}

// SharedMarks returns an error if another daemon on this host uses the same ownership marks. This daemon then manages
// only its configured VIPs, but the other daemon still removes them.
func (w *World) SharedMarks() error { return w.conf.Load().shared }

// hideForeign drops the objects that may be another daemon's, so that the reconciler does not remove them.
func (c *conf) hideForeign(seen map[netip.Prefix]announce.Seen) {
	if c.shared != nil {
		maps.DeleteFunc(seen, func(p netip.Prefix, _ announce.Seen) bool { return !c.known[p.Addr()] })
	}
}
