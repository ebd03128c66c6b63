package readback

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"rhid/announce"
)

// This file makes ospfd remember the LSAs that it has flushed, so that a route that returns continues its sequence numbers.
//
// Each ospfd has one timer that removes all flushed LSAs, and that the first flush starts. A host may therefore forget an LSA
// just after the flush, and start again at the first sequence number. Any FRR that still has the flushed LSA rejects the new one.
// The command "ospf maxage-delay" restarts the timer. It exists from FRR 8.4 on, and is not part of the saved configuration.

// maxAgeDelay is the default duration of ospfd's timer, and the longest that it accepts.
const maxAgeDelay = 60 * time.Second

// ownLSA is the state of one self-originated external LSA.
type ownLSA struct {
	sequence  int32 // signed, as in RFC 2328, 12.1.6
	flushed   bool
	continued bool // The LSA replaced a flushed one, and had a higher sequence number from the start.
}

// lsaKeeper follows the self-originated LSAs of ospfd, and restarts its timer while one of them is flushed.
type lsaKeeper struct {
	restartTimer func(context.Context) error

	mu        sync.Mutex
	lsas      map[netip.Prefix]ownLSA
	keepUntil time.Time
	restartAt time.Time // when the timer must next be restarted; zero if it need not be
}

// KeepFlushedLSAs makes FRR remember the routes that it has withdrawn, or is about to withdraw, until the given time.
// That time must be between one and two minutes from now. FRR before 8.4 and BIRD are not affected.
func (r *Readback) KeepFlushedLSAs(until time.Time) {
	for _, p := range r.processes {
		if k := p.keeper; k != nil {
			k.mu.Lock()
			k.keepUntil = until
			k.restartAt = time.Now()
			k.mu.Unlock()
			announce.Signal(p.wake)
		}
	}
}

// restartTimerIfDue must follow a query. Its flushed LSA shows that the OSPF instance exists, which "router ospf" would otherwise create.
// A failure only lets the host forget sooner, so it is no fault of the process.
func (p *process) restartTimerIfDue(ctx context.Context) {
	k := p.keeper
	if k == nil || !k.isDue() {
		return
	}
	k.scheduleRestart()
	switch err := k.restartTimer(ctx); {
	case errors.Is(err, errUnknownCommand):
		p.log.Debug("FRR before 8.4 cannot be made to remember a withdrawn route")
	case err != nil:
		p.log.Warn("FRR may forget a withdrawn route too early", "error", err)
	}
}

// learn replaces the LSAs with those of a new response.
func (k *lsaKeeper) learn(lsas map[netip.Prefix]ownLSA) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for prefix, lsa := range lsas {
		old := k.lsas[prefix]
		if old.flushed {
			lsa.continued = !lsa.flushed && lsa.sequence > old.sequence
		} else {
			lsa.continued = !lsa.flushed && old.continued && lsa.sequence >= old.sequence
		}
		lsas[prefix] = lsa
	}
	k.lsas = lsas
}

// hasContinued reports whether the LSA of a prefix has continued the sequence numbers of its flushed predecessor.
func (k *lsaKeeper) hasContinued(prefix netip.Prefix) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.lsas[prefix].continued
}

// untilRestart returns the time until the timer must be restarted, and false if there is nothing to keep.
func (k *lsaKeeper) untilRestart() (time.Duration, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.restartAt.IsZero() || !time.Now().Before(k.keepUntil) {
		return 0, false
	}
	for _, lsa := range k.lsas {
		if lsa.flushed {
			return max(0, time.Until(k.restartAt)), true
		}
	}
	return 0, false
}

func (k *lsaKeeper) isDue() bool {
	wait, needed := k.untilRestart()
	return needed && wait == 0
}

// scheduleRestart plans the restart that follows the present one, so that the timer expires at keepUntil.
func (k *lsaKeeper) scheduleRestart() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.restartAt = k.keepUntil.Add(-maxAgeDelay)
	if !k.restartAt.After(time.Now()) {
		k.restartAt = time.Time{}
	}
}

// addOwnLSAs leaves out an LSA that it cannot read, which then does not count as continued.
func addOwnLSAs(own map[netip.Prefix]ownLSA, lsas []externalLSA) {
	for _, lsa := range lsas {
		prefix, prefixErr := lsa.prefix()
		text, _ := lsa.Sequence.(string)
		sequence, sequenceErr := strconv.ParseUint(text, 16, 32)
		if prefixErr == nil && sequenceErr == nil {
			own[prefix] = ownLSA{sequence: int32(sequence), flushed: lsa.Age >= maxAge}
		}
	}
}

// restartMaxAgeTimer uses a connection of its own, so that the one for queries never enters configuration mode.
func restartMaxAgeTimer(ctx context.Context, socket, vrf string) error {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	instance := "router ospf"
	if vrf != "" {
		instance += " vrf " + vrf
	}
	restart := fmt.Sprintf("ospf maxage-delay %d", maxAgeDelay/time.Second)
	return withConnection(ctx, socket, "", func(c *conn) error {
		for _, command := range []string{"enable", "configure terminal", instance, restart, "end"} {
			if _, err := vty(c, command); err != nil {
				return err
			}
		}
		return nil
	})
}
