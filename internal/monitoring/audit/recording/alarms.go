package recording

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/peers"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/async"
	"rhid/internal/sys/beat"
)

// alarmKey identifies an alarm.
type alarmKey struct {
	code, what string
	drill      bool // a real fault that follows a simulated one is a new alarm
}

const alarmsEvery = 2 * time.Second

// AlarmWatch journals the alarms that fire and resolve. It also exchanges with the peers the alarms that only one
// node can detect.
type AlarmWatch struct {
	peers    peers.Client
	kept     *journal.Journal
	emit     Emitter
	phase    beat.Phase
	snapshot Snapshotter
	exchange alarmExchange
}

// NewAlarmWatch returns the watch of a node's alarms.
func NewAlarmWatch(others peers.Client, kept *journal.Journal, emit Emitter, snapshot Snapshotter, phase beat.Phase) *AlarmWatch {
	return &AlarmWatch{
		peers: others, kept: kept, emit: emit, snapshot: snapshot, phase: phase, exchange: alarmExchange{peers: map[string]peerAlarms{}},
	}
}

// Run journals each change of the alarms until ctx ends. It first waits until the daemon has settled, so that an
// alarm continues across a restart.
func (w *AlarmWatch) Run(ctx context.Context) error {
	if w.peers.Cluster != nil {
		var following sync.WaitGroup
		defer following.Wait()
		following.Go(func() { w.followPeerAlarms(ctx) })
	}
	pause := timing.Ready
	var buffer []report.Service
	var raised map[alarmKey]control.Alarm
	for async.Sleep(ctx, pause) {
		if raised == nil {
			raised = w.lastAlarms()
		}
		pause = w.phase.Until(alarmsEvery)
		s, err := w.snapshot(ctx, buffer)
		if err != nil {
			buffer = nil // the loop may still write to it
			continue
		}
		buffer = s.Services
		current := alarmsToJournal(s)
		w.exchange.publish(current)
		stateOf := report.States(s)
		changed := func(a control.Alarm, what string) control.Event {
			event := report.AlarmChanged(a, "alarm", what, s.Now)
			event.ServiceState = stateOf(a.Service)
			return event
		}
		firing := map[alarmKey]control.Alarm{}
		for _, a := range current {
			k := alarmKey{code: a.Code, what: a.What, drill: a.Drill}
			if firing[k].Code != "" {
				continue
			}
			// A new cause is recorded as another beginning, so that the notifications follow its advice.
			if raised[k].Code == "" || raised[k].Cause != a.Cause {
				event := changed(a, "begins")
				event.Onset = s.Onset(&a)
				w.emit(slog.LevelWarn, event)
			}
			firing[k] = a
		}
		for k, a := range raised {
			if firing[k].Code == "" {
				w.emit(slog.LevelInfo, changed(a, "ends"))
			}
		}
		raised = firing
	}
	return nil
}

// lastAlarms returns this node's alarms that were firing when the previous daemon stopped.
func (w *AlarmWatch) lastAlarms() map[alarmKey]control.Alarm {
	out := map[alarmKey]control.Alarm{}
	for _, r := range w.kept.Recent() {
		if r.Kind != "alarm" || r.Node != w.peers.Self || control.Shared(r.Code) {
			continue
		}
		k := alarmKey{code: r.Code, what: r.Subject, drill: r.Drill}
		if r.What == "begins" {
			out[k] = r.AsAlarm()
		} else {
			delete(out, k)
		}
	}
	return out
}
