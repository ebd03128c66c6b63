package daemon

import (
	"context"
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover"
	"rhid/internal/failover/override"
)

// applyShiftEffects passes sampling requests to the prober, and clears ended shifts. Clearing runs outside the event
// loop, because it writes to disk.
func (l *loop) applyShiftEffects(effects *failover.Effects) {
	if effects.Sampling != nil {
		l.d.prober.SetSampling(effects.Sampling)
	}
	for _, ended := range effects.EndedShifts {
		l.clearingShifts.Go(func() { l.d.clearEndedShift(ended) })
	}
}

// clearEndedShift clears the override of a traffic shift that has ended. A newer shift of the same subject stays. A
// starting node may not know of such a shift yet, so it synchronises first.
func (c *commands) clearEndedShift(ended failover.EndedShift) {
	c.awaitClusterSync()
	old := ended.Override
	same := func(i cluster.Intent) bool {
		return i.Kind == old.Kind && i.Subject == old.Subject && i.Clock == old.Clock
	}
	if !slices.ContainsFunc(c.storedIntents(), same) {
		return
	}
	const maxReason = 900 // bytes; the cluster limits the size of an intent
	why := ended.Reason[:min(len(ended.Reason), maxReason)]
	if err := c.intend(control.Intent{Kind: old.Kind, Subject: old.Subject, Clear: true, Who: "rhid", Why: why}); err != nil {
		c.log.Error("clearing an ended traffic shift failed", "subject", old.Subject, "error", err)
	}
}

// clearShiftsWithPin makes `switch --auto` end the shifts of its subject too.
func (c *commands) clearShiftsWithPin(ctx context.Context, i control.Intent) error {
	isShift := func(stored cluster.Intent) bool { return stored.Kind == override.Shift }
	if i.Kind != override.Pin || !i.Clear || !slices.ContainsFunc(c.storedIntents(), isShift) {
		return nil
	}
	i.Kind = override.Shift
	return c.Intend(ctx, i)
}
