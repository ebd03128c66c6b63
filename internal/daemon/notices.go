package daemon

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/audit/notify"
	"rhid/internal/config"
)

// runningNotifier is a notifier with the means to stop it.
type runningNotifier struct {
	*notify.Notifier
	stop context.CancelFunc
}

// notifyAll runs a notifier for each receiver. A notifier lives as long as its name is
// configured, so a reload neither repeats nor loses an event.
func (d *Daemon) notifyAll(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	var descriptions atomic.Pointer[notify.Descriptions]
	started := time.Now()
	settings := notify.Settings{
		Self: d.journal.node, Started: started, Since: d.journalledStart(), Descriptions: descriptions.Load, Phase: d.phase,
		Journal: d.journal.kept, Replicate: func(ctx context.Context) { d.pushJournal(ctx, journalPush{}) }, Log: d.log,
		IsSender:    func() bool { return d.isSender(started) },
		EngineBoots: sync.OnceValue(func() uint32 { return notify.NextEngineBoots(d.state) }),
	}
	var byName map[string]runningNotifier
	for {
		select {
		case <-ctx.Done():
			return nil
		case m := <-d.notices.model:
			descriptions.Store(notify.DescriptionsOf(m.Config))
			settings.Cluster, settings.Sites = m.Config.Cluster.Name, map[string]string{}
			for _, node := range m.Nodes {
				settings.Sites[node.Name] = node.Site
			}
			settings.StopGrace = min(time.Second, m.Config.Stop.Timeout/8) // the teardown needs the rest of the last quarter
			if byName != nil {                                             // a receiver added by a reload gets no earlier events
				settings.Since = time.Now()
			}
			byName = d.reconcileNotifiers(ctx, byName, m.Config.Notify, settings, &running)
		}
	}
}

func (d *Daemon) reconcileNotifiers(
	ctx context.Context, previous map[string]runningNotifier, receivers []config.Notify, settings notify.Settings, running *sync.WaitGroup,
) map[string]runningNotifier {
	current := map[string]runningNotifier{}
	var all []*notify.Notifier
	for _, receiver := range receivers {
		n, exists := previous[receiver.Name]
		if exists {
			n.Reconfigure(&receiver, settings.Sites)
		} else {
			notifierCtx, stop := context.WithCancel(ctx)
			n = runningNotifier{notify.New(&receiver, settings), stop}
			running.Go(func() { n.Run(notifierCtx) })
		}
		current[receiver.Name] = n
		all = append(all, n.Notifier)
	}
	for name, n := range previous {
		if _, kept := current[name]; !kept {
			n.stop()
		}
	}
	d.notices.mu.Lock()
	defer d.notices.mu.Unlock()
	d.notices.all = all
	return current
}

// journalledStart returns the time of this daemon's start record, which precedes its first verdict.
func (d *Daemon) journalledStart() time.Time {
	for _, r := range slices.Backward(d.journal.kept.Recent()) {
		if r.Node == d.journal.node && r.Kind == "daemon" && r.What == control.Started {
			return time.UnixMicro(int64(r.ID)) //nolint:gosec // an ID is a time in microseconds
		}
	}
	return time.Now()
}
