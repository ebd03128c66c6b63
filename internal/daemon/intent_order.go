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
func (c *commands) submitIntent(i control.Intent) error {
	settling := c.cluster.View().Certainty == cluster.Settling
	if err := c.writeIntent(i); err != nil || !settling {
		return err
	}
	c.awaitClusterSync()
	if isApplied(i, c.cluster.View()) {
		return nil
	}
	return c.writeIntent(i)
}

func (c *commands) writeIntent(i control.Intent) error {
	if i.Clear {
		return c.cluster.ClearIntent(i.Kind, i.Subject, i.Who, i.Why)
	}
	return c.cluster.SetIntent(cluster.Intent{
		Kind: i.Kind, Subject: i.Subject, Arg: i.Arg, Who: i.Who, Why: i.Why, For: time.Duration(i.For), Schedule: i.Schedule(),
	})
}

// intentSyncTimeout bounds the delay of a command while a peer is unreachable.
const intentSyncTimeout = 3 * time.Second

// awaitClusterSync waits until this node has synchronised with its peers, for at most intentSyncTimeout. It polls,
// because the event loop is the only reader of Cluster.Changes.
func (c *commands) awaitClusterSync() {
	deadline := time.Now().Add(intentSyncTimeout)
	for c.cluster.View().Certainty == cluster.Settling && time.Now().Before(deadline) {
		select {
		case <-c.stopped:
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
