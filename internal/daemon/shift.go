package daemon

import (
	"context"
	"slices"

	"rhid/checks"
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
	if err := c.intend(clearingIntent(ended)); err != nil {
		c.log.Error("clearing an ended traffic shift failed", "subject", old.Subject, "error", err)
	}
}

// maxShiftReason limits the bytes of a reason, because the cluster limits the size of an intent.
const maxShiftReason = 900

// clearingIntent returns the intent that clears an ended shift.
func clearingIntent(ended failover.EndedShift) control.Intent {
	why := checks.Cut(ended.Reason, maxShiftReason)
	return control.Intent{Kind: ended.Override.Kind, Subject: ended.Override.Subject, Clear: true, Who: "rhid", Why: why}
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
