// Package notify delivers alarms and events from the journal to external receivers.
// Deliveries of alarms are journalled too, so a newly elected sender repeats none.
package notify

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/sys/beat"
)

const (
	pollInterval = time.Second // alerts within it share a message
	maxQueue     = 1000        // events waiting for a receiver; the oldest are dropped
)

// Settings connect a Notifier to its node.
type Settings struct {
	Cluster, Self string
	Sites         map[string]string    // by node
	Started       time.Time            // of the daemon
	Since         time.Time            // earlier events are not sent
	StopGrace     time.Duration        // how long keepalived scripts may delay the daemon's exit
	IsSender      func() bool          // whether this node is elected to send the cluster's alarms
	Descriptions  func() *Descriptions // of the configuration in force; may be nil
	EngineBoots   func() uint32        // of this node's SNMP engine
	Phase         beat.Phase           // of the journal polls
	Journal       *journal.Journal
	Replicate     func(context.Context) // asks the other nodes to copy the journal now
	Log           *slog.Logger

	// ShadowRoles returns MASTER or BACKUP for each service, as keepalived has it on this host. It is set only in shadow mode, in which
	// nothing is delivered.
	ShadowRoles func() map[string]string
}

// Notifier delivers alerts to one receiver.
type Notifier struct {
	Settings
	conf   *config.Notify
	reload atomic.Pointer[reconfiguration]
	send   func(context.Context, Message) (sent int, err error)

	cursor     uint64                     // in the journal
	alarms     map[string]*trackedAlarm   // by alert ID
	notified   map[string]bool            // alarms that the receiver knows as firing
	resolvedAt map[string]time.Time       // when any node delivered the end of an alarm
	announcers map[string]map[string]bool // by service and node
	queue      []Alert                    // undelivered events
	outages    map[string]outage          // by service
	failovers  []Alert                    // of all nodes, while their alerts last
	clock      clusterClock

	transitions map[string]control.Event // the last change of this node's keepalived state, by service
	keepalived  keepalivedWatch
	trial       trial

	batcher       batcher
	nextSend      time.Time
	yieldingSince time.Time // since when the pending alerts have waited for a page
	health        health
}

type reconfiguration struct {
	conf  *config.Notify
	sites map[string]string
}

// New returns the notifier of a receiver.
func New(conf *config.Notify, settings Settings) *Notifier {
	n := &Notifier{
		Settings: settings, conf: conf, alarms: map[string]*trackedAlarm{}, notified: map[string]bool{}, resolvedAt: map[string]time.Time{},
		announcers: map[string]map[string]bool{}, transitions: map[string]control.Event{}, outages: map[string]outage{},
		health: health{receiver: conf.Name, log: settings.Log},
	}
	n.send = n.sendToReceiver
	return n
}

// Reconfigure applies a reloaded configuration of the same name after the delivery in progress.
// Queued events stay queued. It is safe to call while Run runs.
func (n *Notifier) Reconfigure(conf *config.Notify, sites map[string]string) {
	n.reload.Store(&reconfiguration{conf: conf, sites: sites})
}

func (n *Notifier) applyReload() {
	next := n.reload.Swap(nil)
	if next == nil {
		return
	}
	wasKeepalived := n.isKeepalived()
	n.conf = next.conf
	n.Sites = next.sites
	n.trial = trial{}
	if wasKeepalived != n.isKeepalived() { // the queue holds the wrong kind of event
		n.queue = nil
	}
}

// Run delivers alerts until ctx ends. A keepalived script then has StopGrace for the last transitions.
func (n *Notifier) Run(ctx context.Context) {
	scriptCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(n.StopGrace, cancel) })()
	for {
		stopping := ctx.Err() != nil
		n.applyReload()
		switch {
		case n.ShadowRoles != nil && stopping:
		case n.ShadowRoles != nil:
			n.tryCommand(ctx)
		case n.isKeepalived():
			n.readJournal()
			n.correctAfterKeepalived(time.Now())
			n.deliverTransitions(scriptCtx)
		default:
			n.readJournal()
			if !stopping && n.deliverBatch(ctx) {
				continue
			}
		}
		if stopping {
			return
		}
		select {
		case <-ctx.Done():
		case <-n.Phase.After(pollInterval):
		}
	}
}

func (n *Notifier) readJournal() {
	var records []journal.Record
	records, n.cursor = n.Journal.Follow(n.cursor)
	for i := range records {
		r := &records[i]
		n.clock.observe(r.Time)
		n.trackAlarms(&r.Event)
		n.noteAlarmSource(r)
		if r.Node == n.Self && !r.IsStateEvent() && r.What != control.StillAnnounced { // these only serve the availability report
			n.enqueueEvent(r)
		}
	}
	n.trackOutages(time.Now())
	n.holdFollowers(time.Now())
	n.pruneAlarms()
}

// noteAlarmSource remembers the latest record that agrees with the state of its alarm.
func (n *Notifier) noteAlarmSource(r *journal.Record) {
	if r.Kind != "alarm" {
		return
	}
	if a := n.alarms[alertID(&r.Event)]; r.What == stateFiring || len(a.raisedBy) == 0 {
		a.source = sourceRecord{node: r.Node, id: r.ID}
	}
}

// enqueueEvent queues an event of this node if the receiver subscribes to it.
func (n *Notifier) enqueueEvent(r *journal.Record) {
	subscribed := n.trackTransition(&r.Event)
	if !n.isKeepalived() {
		subscribed = r.Kind == control.EventFailover || slices.Contains(n.conf.Events, r.Kind)
	}
	if !subscribed || r.ID <= uint64(n.Since.UnixMicro()) { //nolint:gosec // it is after 1970
		return
	}
	a := n.newAlert(&r.Event)
	a.recordID = r.ID
	a.source = sourceRecord{node: r.Node, id: r.ID}
	if !n.matchesFilters(&a) {
		return
	}
	if len(n.queue) == maxQueue {
		n.health.recordLoss("the queue overflowed")
		n.queue = n.queue[1:]
	}
	n.queue = append(n.queue, a)
}
