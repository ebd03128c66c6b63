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

// ownership keeps two daemons on one host from removing each other's routes and addresses.
// It has the claims by name; those of earlier settings too, whose objects may be left.
type ownership map[string]*claim.Claim

// claimNames returns what the settings need for themselves, each with the way to stop sharing it.
func (s Settings) claimNames() [][2]string {
	const separate = "give each its own kernel.protocol and vip.label"
	names := [][2]string{{"protocol/" + strconv.Itoa(s.Protocol), separate}, {"label/" + s.Label, separate}}
	if s.Lease && len(s.Routed) > 0 {
		names = append(names, [2]string{"lease", "only one of them can have kernel.lease"})
	}
	return names
}

// Conflict reports a running daemon that has the same ownership marks. It changes nothing.
func (s Settings) Conflict() error {
	for _, name := range s.claimNames() {
		if err := claim.Held(name[0]); err != nil {
			return conflictError(err, name[1])
		}
	}
	return nil
}

func conflictError(held error, remedy string) error {
	return fmt.Errorf("%w, and each would remove the other's VIPs: stop it, or %s", held, remedy)
}

func (o ownership) take(s Settings) error {
	for _, name := range s.claimNames() {
		if o[name[0]] != nil {
			continue
		}
		held, err := claim.Take(name[0])
		if errors.As(err, new(claim.HeldError)) {
			return conflictError(err, name[1])
		}
		o[name[0]] = held // a sandbox without Unix sockets must not stop the daemon
	}
	return nil
}

func (o ownership) release() {
	for _, held := range o {
		held.Release()
	}
	clear(o)
}

// SharedMarks reports that another daemon on this host has this one's ownership marks. Only configured
// VIPs are managed then, but the other daemon still removes them.
func (w *World) SharedMarks() error { return w.conf.Load().shared }

// hideForeign drops the objects that may be another daemon's, so that the reconciler does not remove them.
func (c *conf) hideForeign(seen map[netip.Prefix]announce.Seen) {
	if c.shared != nil {
		maps.DeleteFunc(seen, func(p netip.Prefix, _ announce.Seen) bool { return !c.known[p.Addr()] })
	}
}
