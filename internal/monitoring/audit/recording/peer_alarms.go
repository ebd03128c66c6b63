package recording

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/async"
)

// SubjectAlarms is the subject of the request for the alarms that only the peer can detect.
const SubjectAlarms = "alarms"

// alarmExchange holds the alarms that only one node can detect, such as a lost BGP session,
// so that every node's status has them without waiting for the network.
type alarmExchange struct {
	mu    sync.Mutex
	own   []control.Alarm
	peers map[string]peerAlarms
}

type peerAlarms struct {
	alarms  []control.Alarm
	started time.Time // identifies the run of the peer that raised them
	fetched time.Time
	stale   bool // the peer's journal shows a later change
}

func (x *alarmExchange) publish(raised []control.Alarm) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.own = report.NodeAlarms(raised)
}

// Answer returns this node's alarms to a peer. They have the form of report.Local.
func (w *AlarmWatch) Answer(context.Context, string, string) ([]byte, error) {
	x := &w.exchange
	x.mu.Lock()
	defer x.mu.Unlock()
	return json.Marshal(report.Local{Now: time.Now(), Alarms: x.own})
}

func (x *alarmExchange) get(node string) peerAlarms {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.peers[node]
}

func (x *alarmExchange) set(node string, known peerAlarms) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.peers[node] = known
}

// PeerAlarms returns the alarms that only the live peers can detect.
func (w *AlarmWatch) PeerAlarms(view *cluster.View) []control.Alarm {
	var alarms []control.Alarm
	for i := range view.Nodes {
		n := &view.Nodes[i]
		if known := w.exchange.get(n.Name); n.Liveness == cluster.Alive && known.started.Equal(n.Started) {
			alarms = append(alarms, known.alarms...)
		}
	}
	return alarms
}

const (
	peerAlarmsEvery = time.Second
	// peerAlarmsRefresh is how often the details of firing alarms are refetched, since the journal does not show their changes.
	peerAlarmsRefresh = 10 * time.Second
)

// followPeerAlarms keeps the exchange up to date. The replicated journal shows when a
// peer's alarms change, so a cluster without alarms sends nothing for this.
func (w *AlarmWatch) followPeerAlarms(ctx context.Context) {
	var cursor uint64
	for async.Sleep(ctx, w.phase.Until(peerAlarmsEvery)) {
		records, next := w.kept.Follow(cursor)
		cursor = next
		changed := map[string]bool{}
		for i := range records {
			if r := &records[i]; r.Kind == "alarm" && !control.Shared(r.Code) {
				changed[r.Node] = true
			}
		}
		var requests sync.WaitGroup
		for _, n := range w.peers.Cluster.SparseView().Nodes {
			if n.Name != w.peers.Self {
				requests.Go(func() { w.refreshPeerAlarms(ctx, &n, changed[n.Name]) })
			}
		}
		requests.Wait()
	}
}

func (w *AlarmWatch) refreshPeerAlarms(ctx context.Context, n *cluster.NodeView, changed bool) {
	known := w.exchange.get(n.Name)
	outdated := len(known.alarms) > 0 && time.Since(known.fetched) >= peerAlarmsRefresh
	restarted := !known.started.Equal(n.Started)
	if changed || outdated || restarted {
		known.stale = true
	}
	// After this time the peer has published its first alarms. They include the alarms that outlasted its restart, which
	// are not journalled again.
	hasStarted := time.Since(n.Started) >= timing.Ready+alarmsEvery
	canAnswer := n.Liveness == cluster.Alive && (hasStarted || n.State != nil)
	if known.stale && canAnswer {
		if alarms, err := w.fetchAlarms(ctx, n); err != nil {
			w.peers.Log.Debug("a peer's alarms are not known for now", "node", n.Name, "error", err)
		} else {
			known = peerAlarms{alarms: alarms, started: n.Started, fetched: time.Now(), stale: !hasStarted}
		}
	}
	w.exchange.set(n.Name, known)
}

func (w *AlarmWatch) fetchAlarms(ctx context.Context, n *cluster.NodeView) ([]control.Alarm, error) {
	ctx, cancel := context.WithTimeout(ctx, alarmsEvery)
	defer cancel()
	local, err := w.peers.AskForLocal(ctx, n.Name, SubjectAlarms)
	if err != nil {
		return nil, fmt.Errorf("asking for alarms: %w", err)
	}
	alarms := report.NodeAlarms(local.Alarms)
	for i := range alarms {
		alarm := &alarms[i]
		alarm.Node = n.Name
		if !alarm.Since.IsZero() { // preserve its age despite clock skew
			alarm.Since = time.Now().Add(alarm.Since.Sub(local.Now))
		}
	}
	return alarms, nil
}

// alarmsToJournal returns the firing alarms, without the cannot-serve alarms that the affected node journals itself.
// A dead proxy would otherwise write a record for each service on each node.
func alarmsToJournal(s *report.Snapshot) []control.Alarm {
	return slices.DeleteFunc(s.Raised(), func(a control.Alarm) bool {
		node := a.AffectedNode
		if a.Code != control.AlarmCannotServe || node == s.Model.Self.Name {
			return false
		}
		return slices.ContainsFunc(s.View.Nodes, func(n cluster.NodeView) bool { return n.Name == node && n.State != nil })
	})
}
