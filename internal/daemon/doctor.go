package daemon

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/monitoring/report"
	"rhid/internal/operate/doctor"
)

// askDoctor is the subject of the request that makes a peer examine its host.
const askDoctor = "doctor"

const (
	routineInterval = 10 * time.Second // between the checks of the host that list routes and sockets
	examineTimeout  = 5 * time.Second  // how long a peer may take to examine its host
)

// hostWatch keeps the result of the routine checks between their runs.
type hostWatch struct {
	mu       sync.Mutex
	model    *model.Model
	at       time.Time
	findings []doctor.Finding
	since    map[string]time.Time // when each finding first appeared, by code and severity

	boundSince time.Time // since when a listener has been bound to one link
}

// boundListeners describes the listeners that defeat `keep_connections: true`.
func (w *hostWatch) boundListeners(h *doctor.Host) control.Condition {
	detail := h.BoundListeners(routineInterval)
	w.mu.Lock()
	defer w.mu.Unlock()
	if detail == "" {
		w.boundSince = time.Time{}
	} else if w.boundSince.IsZero() {
		w.boundSince = time.Now()
	}
	return control.Condition{Since: w.boundSince, Detail: detail}
}

// alarms logs each new finding, and returns the `host` alarms.
func (w *hostWatch) alarms(h *doctor.Host, log *slog.Logger) (alarms []control.Alarm) {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := func(f *doctor.Finding) string { return f.Code + string(f.Severity) }
	if h.Model != w.model || time.Since(w.at) >= routineInterval {
		previous := w.since
		w.model = h.Model
		w.at = time.Now()
		w.findings = h.Routine()
		w.since = map[string]time.Time{}
		for i := range w.findings {
			f := &w.findings[i]
			w.since[key(f)] = previous[key(f)]
			if previous[key(f)].IsZero() {
				w.since[key(f)] = w.at
				log.Warn("the host may not serve all clients; see rhid doctor", "check", f.Code, "evidence", f.Evidence, "correction", f.Correction)
			}
		}
	}
	for i := range w.findings {
		if f := &w.findings[i]; f.Alarm {
			alarms = append(alarms, control.Alarm{Code: control.AlarmHost, What: f.Code, Since: w.since[key(f)], Detail: f.Sentence()})
		}
	}
	return alarms
}

func (q *queries) answerDoctor(ctx context.Context, _, _ string) ([]byte, error) {
	s, err := q.snapshot(ctx)
	if err != nil {
		return nil, err
	}
	return json.Marshal(q.examineHost(s))
}

// examineHost returns doctor's checks of this host, and what the running forwarder has found without raising an alarm.
func (q *queries) examineHost(s *report.Snapshot) []control.Finding {
	return slices.Concat(q.system.examine(s.Model), doctor.Obstacles(s.Model, s.ForwardingObstacles()))
}

// Diagnose implements control.Source.
func (q *queries) Diagnose(ctx context.Context) (control.Diagnosis, error) {
	s, err := q.snapshot(ctx)
	if err != nil {
		return control.Diagnosis{}, err
	}
	self := s.Model.Self.Name
	status := report.Status(s)
	result := control.Diagnosis{Node: self, Running: true, Nodes: []string{self}}
	if q.peers.Cluster != nil {
		q.examinePeers(ctx, s.View, &result)
	}
	cfg := s.Model.Config
	shortages, err := q.examineRooms(ctx, cfg)
	if err != nil {
		return control.Diagnosis{}, err
	}
	unwatched := q.gatherUnwatched(ctx, cfg).Findings()
	found := slices.Concat(q.examineHost(s), result.Findings, shortages, unwatched, q.gatherPushedFiles(ctx).Findings(),
		doctor.Configuration(cfg, self, q.file), doctor.OtherPrograms(&status, self))
	result.Findings = doctor.Cluster(&status, cfg, found)
	if s.Shadow != nil {
		result.Findings = append(result.Findings, shadowFinding(self))
	}
	doctor.Conclude(&result)
	return result, nil
}

func (q *queries) examinePeers(ctx context.Context, view *cluster.View, result *control.Diagnosis) {
	ctx, cancel := context.WithTimeout(ctx, examineTimeout)
	defer cancel()
	var requests sync.WaitGroup
	var mu sync.Mutex
	for _, n := range view.Nodes {
		if n.Name == result.Node || n.Liveness != cluster.Alive {
			continue
		}
		requests.Go(func() {
			var findings []control.Finding
			err := q.peers.AskInto(ctx, n.Name, askDoctor, "", &findings)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				result.Nodes = append(result.Nodes, n.Name)
			} else {
				findings = []control.Finding{doctor.Unexamined(err)}
			}
			for _, f := range findings {
				f.Node = n.Name
				result.Findings = append(result.Findings, f)
			}
		})
	}
	requests.Wait()
}
