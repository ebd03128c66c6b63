package daemon

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover"
	"rhid/internal/failover/drill"
	"rhid/internal/failover/timing"
)

const (
	drillsFile       = "drills.json" // stores the last failover.Effects.FinishedDrill
	askDrill         = "drill"       // the subject of a request for a finished drill
	drillPeerTimeout = 2 * time.Second
)

// StartDrill implements control.Source.
func (c *commands) StartDrill(ctx context.Context, r control.DrillRequest) (control.DrillRef, error) {
	return c.commandDrill(ctx, func(p *drill.Planner) (cluster.Intent, string, error) { return p.Start(r) })
}

// StopDrill implements control.Source.
func (c *commands) StopDrill(ctx context.Context, id, who string) (control.DrillRef, error) {
	return c.commandDrill(ctx, func(p *drill.Planner) (cluster.Intent, string, error) { return p.Stop(id, who) })
}

// commandDrill replicates the intent that plan returns, and waits until the engine has it.
func (c *commands) commandDrill(ctx context.Context, plan func(*drill.Planner) (cluster.Intent, string, error)) (control.DrillRef, error) {
	var ref control.DrillRef
	if c.cluster == nil {
		return ref, errSingleNode
	}
	if c.noDrills != nil {
		return ref, c.noDrills
	}
	c.drillMu.Lock()
	defer c.drillMu.Unlock()
	var planner *drill.Planner
	err := c.inLoop(ctx, func(l *loop) error {
		l.step()
		planner = l.engine.DrillPlanner()
		planner.History = l.drills
		return nil
	})
	if err != nil {
		return ref, err
	}
	intent, id, err := plan(planner)
	ref.ID = id
	if err != nil {
		return ref, err
	}
	if err := c.cluster.SetIntent(intent); err != nil {
		return ref, fmt.Errorf("replicating the drill: %w", err)
	}
	return ref, c.inLoop(ctx, func(l *loop) error { l.step(); return nil })
}

func (l *loop) applyDrillEffects(effects *failover.Effects) {
	if effects.AbortDrill != nil {
		go l.d.replicateDrillAbort(*effects.AbortDrill) // outside the loop, because it waits for the disk
	}
	if effects.FinishedDrill != nil {
		l.drills = drill.Append(l.drills, effects.FinishedDrill)
		l.d.state.PutJSON(drillsFile, l.drills)
	}
}

// drillAlarms returns an alarm for each subject whose drill has failed, and has not passed since. Only the node that took
// the command raises it, as its report is the one that rhid drill report shows.
func (l *loop) drillAlarms() (alarms []control.Alarm) {
	for _, failure := range drill.OpenFailures(l.drills, l.m.Config) {
		if failure.Origin != l.m.Self.Name {
			continue
		}
		r := &failure.Report
		detail := fmt.Sprintf("drill %s has failed: %s", r.ID, drillFault(r))
		if at := slices.IndexFunc(alarms, func(a control.Alarm) bool { return a.What == r.Subject }); at >= 0 {
			alarms[at].Detail += "; " + detail
		} else {
			alarms = append(alarms, control.Alarm{Code: control.AlarmDrillFailed, What: r.Subject, Since: r.Started, Detail: detail})
		}
	}
	return alarms
}

// drillFault says why a drill has failed.
func drillFault(r *control.DrillReport) string {
	switch {
	case r.StandbyFailures() != "":
		return r.StandbyFailures()
	case r.Outcome == control.DrillAborted:
		return "it was aborted: " + r.AbortReason
	case r.Verdict == control.DrillRTOMissed:
		return "it missed its RTO of " + time.Duration(r.RTO).String()
	}
	return "a service did not return"
}

func (c *commands) replicateDrillAbort(end cluster.Intent) {
	c.drillMu.Lock()
	defer c.drillMu.Unlock()
	if !drill.EndsRunning(end, c.cluster.SparseView().Intents) {
		return
	}
	if err := c.cluster.SetIntent(end); err != nil {
		c.log.Error("replicating the end of the drill failed", "error", err)
	}
}

// DrillReport implements control.Source. Every node measures a drill, so the report survives the loss of any node.
// The report of the node that took the command is preferred, because it has the exact start time.
func (q *queries) DrillReport(ctx context.Context, id string) (control.DrillReport, error) {
	var running, own *drill.Record
	err := q.inLoop(ctx, func(l *loop) error {
		running = l.engine.RunningDrill()
		own = l.finishedDrill(id)
		return nil
	})
	if err != nil {
		return control.DrillReport{}, err
	}
	if running != nil && (id == "" || id == running.Report.ID) {
		return running.Report, nil
	}
	records := q.askForDrills(ctx, id)
	if own != nil {
		records = append(records, own)
	}
	switch {
	case records != nil:
		return q.withOutages(slices.MinFunc(records, compareDrillRecords).Report), nil
	case id == "":
		return control.DrillReport{}, fmt.Errorf("%w: no reachable node has the report of a drill", control.ErrNotFound)
	default:
		return control.DrillReport{}, fmt.Errorf("%w: no reachable node has the report of drill %q", control.ErrNotFound, id)
	}
}

// withOutages adds to a finished drill what it has cost the clients, from the same account as the audit reports.
func (q *queries) withOutages(r control.DrillReport) control.DrillReport {
	if q.journal.kept == nil || r.Restored == nil {
		return r
	}
	length := *r.Restored
	for i := range r.Services {
		if returned := r.Services[i].Return; returned != nil {
			length = max(length, *returned)
		}
	}
	downtime, err := q.journal.kept.Downtime(r.Started.Add(-timing.DrillLead), r.Started.Add(time.Duration(length)), time.Now())
	if err != nil { // The drill's own measurements need no journal.
		return r
	}
	r.Services = slices.Clone(r.Services) // the loop keeps the stored report
	for i := range r.Services {
		if outage, known := downtime[r.Services[i].Service]; known {
			r.Services[i].Outage = new(checks.Millis(outage))
		}
	}
	return r
}

// compareDrillRecords sorts the latest drill first, and its observers in the same order on every node.
func compareDrillRecords(a, b *drill.Record) int {
	observer := func(r *drill.Record) string {
		if r.Report.Observer == r.Origin {
			return ""
		}
		return r.Report.Observer
	}
	return cmp.Or(cmp.Compare(b.Clock, a.Clock), cmp.Compare(b.Origin, a.Origin), cmp.Compare(observer(a), observer(b)))
}

func (l *loop) finishedDrill(id string) *drill.Record {
	for _, record := range slices.Backward(l.drills) {
		if id == "" || id == record.Report.ID {
			return &record
		}
	}
	return nil
}

func (q *queries) askForDrills(ctx context.Context, id string) []*drill.Record {
	ctx, cancel := context.WithTimeout(ctx, drillPeerTimeout)
	defer cancel()
	var mu sync.Mutex
	var records []*drill.Record
	q.peers.Each(q.peers.Live(), func(node string) error {
		var record *drill.Record
		if err := q.peers.AskInto(ctx, node, askDrill, id, &record); err != nil || record == nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		records = append(records, record)
		return nil
	})
	return records
}

func (q *queries) answerDrill(ctx context.Context, _, id string) ([]byte, error) {
	var record *drill.Record
	if err := q.inLoop(ctx, func(l *loop) error { record = l.finishedDrill(id); return nil }); err != nil {
		return nil, err
	}
	return json.Marshal(record)
}
