package daemon

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
)

// submitIntent applies a command to the cluster immediately. A node that is still
// synchronising may have an old Lamport clock, so an earlier command from a peer could
// replace this one. It then waits for the synchronisation, and repeats a replaced command.
func (d *Daemon) submitIntent(i control.Intent) error {
	settling := d.cluster.View().Certainty == cluster.Settling
	if err := d.writeIntent(i); err != nil || !settling {
		return err
	}
	d.awaitClusterSync()
	if isApplied(i, d.cluster.View()) {
		return nil
	}
	return d.writeIntent(i)
}

func (d *Daemon) writeIntent(i control.Intent) error {
	if i.Clear {
		return d.cluster.ClearIntent(i.Kind, i.Subject, i.Who, i.Why)
	}
	return d.cluster.SetIntent(cluster.Intent{
		Kind: i.Kind, Subject: i.Subject, Arg: i.Arg, Who: i.Who, Why: i.Why, For: time.Duration(i.For), Schedule: i.Schedule(),
	})
}

// intentSyncTimeout bounds the delay of a command while a peer is unreachable.
const intentSyncTimeout = 3 * time.Second

// awaitClusterSync polls, because the event loop is the only reader of Cluster.Changes.
func (d *Daemon) awaitClusterSync() {
	deadline := time.Now().Add(intentSyncTimeout)
	for d.cluster.View().Certainty == cluster.Settling && time.Now().Before(deadline) {
		select {
		case <-d.loop.stopped:
			return
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// isApplied reports whether the view reflects a command that this node submitted.
func isApplied(i control.Intent, view cluster.View) bool {
	at := slices.IndexFunc(view.Intents, func(s cluster.Intent) bool { return s.Kind == i.Kind && s.Subject == i.Subject })
	if at < 0 {
		return i.Clear
	}
	return !i.Clear && view.Intents[at].Node == view.Self
}
