package daemon

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/audit/notify"
	"rhid/internal/monitoring/audit/replication"
	"rhid/internal/monitoring/peers"
	"rhid/internal/sys/beat"
	"rhid/internal/sys/state"
)

// notifications sends the journal's events to the configured receivers.
type notifications struct {
	peers    peers.Client
	kept     *journal.Journal
	journals *replication.Exchange
	phase    beat.Phase
	state    *state.Dir
	model    chan *model.Model // the latest applied model

	shadowRoles func() map[string]string // see notify.Settings

	mu  sync.Mutex
	all []*notify.Notifier
}

func (n *notifications) alarms() []control.Alarm {
	n.mu.Lock()
	defer n.mu.Unlock()
	var out []control.Alarm
	for _, one := range n.all {
		out = append(out, one.Alarms()...)
	}
	return out
}

func (n *notifications) adopt(m *model.Model) {
	select {
	case <-n.model:
	default:
	}
	n.model <- m
}

// runningNotifier is a notifier with the means to stop it.
type runningNotifier struct {
	*notify.Notifier
	stop context.CancelFunc
}

// run runs a notifier for each receiver. A notifier lives as long as its name is
// configured, so a reload neither repeats nor loses an event.
func (n *notifications) run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	var descriptions atomic.Pointer[notify.Descriptions]
	started := time.Now()
	settings := notify.Settings{
		Self: n.peers.Self, Started: started, Since: n.journalledStart(), Descriptions: descriptions.Load, Phase: n.phase,
		Journal: n.kept, Replicate: n.journals.Push, Log: n.peers.Log, ShadowRoles: n.shadowRoles,
		IsSender:    func() bool { return n.isSender(started) },
		EngineBoots: sync.OnceValue(func() uint32 { return notify.NextEngineBoots(n.state) }),
	}
	var byName map[string]runningNotifier
	for {
		select {
		case <-ctx.Done():
			return nil
		case m := <-n.model:
			descriptions.Store(notify.DescriptionsOf(m.Config))
			settings.Cluster = m.Config.Cluster.Name
			settings.Sites = map[string]string{}
			for _, node := range m.Nodes {
				settings.Sites[node.Name] = node.Site
			}
			settings.StopGrace = min(time.Second, m.Config.Stop.Timeout/8) // the teardown needs the rest of the last quarter
			// A receiver that a reload adds gets no earlier events.
			if byName != nil {
				settings.Since = time.Now()
			}
			byName = n.reconcileNotifiers(ctx, byName, m.Config.Notify, settings, &running)
		}
	}
}

func (n *notifications) reconcileNotifiers(
	ctx context.Context, previous map[string]runningNotifier, receivers []config.Notify, settings notify.Settings, running *sync.WaitGroup,
) map[string]runningNotifier {
	current := map[string]runningNotifier{}
	var all []*notify.Notifier
	for _, receiver := range receivers {
		notifier, exists := previous[receiver.Name]
		if exists {
			notifier.Reconfigure(&receiver, settings.Sites)
		} else {
			notifierCtx, stop := context.WithCancel(ctx)
			notifier = runningNotifier{Notifier: notify.New(&receiver, settings), stop: stop}
			running.Go(func() { notifier.Run(notifierCtx) })
		}
		current[receiver.Name] = notifier
		all = append(all, notifier.Notifier)
	}
	for name, notifier := range previous {
		if _, kept := current[name]; !kept {
			notifier.stop()
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.all = all
	return current
}

// journalledStart returns the time of this daemon's start record, which precedes its first verdict.
func (n *notifications) journalledStart() time.Time {
	for _, r := range slices.Backward(n.kept.Recent()) {
		if r.Node == n.peers.Self && r.Kind == "daemon" && r.What == control.Started {
			return time.UnixMicro(int64(r.ID)) //nolint:gosec // an ID is a time in microseconds
		}
	}
	return time.Now()
}
