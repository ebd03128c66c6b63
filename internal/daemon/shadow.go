package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/api/report"
	"rhid/internal/config/model"
	"rhid/internal/shadow"
)

const (
	askSigns     = "signs" // request subject: the evidence of each service on the peer's host
	compareEvery = time.Second
	signsLast    = 3 * time.Second // so that one lost answer does not hide a host
)

var errShadowDrill = fmt.Errorf("%w: a drill measures real traffic, and this daemon runs in shadow mode", control.ErrRefused)

// StateDir returns the part of a state directory that a daemon uses. A shadow has
// its own, so that nothing it stores can change the decisions of a later live run.
func StateDir(dir string, isShadow bool) string {
	if isShadow && dir != "" {
		return filepath.Join(dir, "shadow")
	}
	return dir
}

func (d *Daemon) stateDir(m *model.Model) string {
	return StateDir(m.Config.Cluster.StateDir, d.opts.Shadow)
}

// shadowWatch compares a shadow's elections with the real active nodes.
type shadowWatch struct {
	host *shadow.Host

	mu         sync.Mutex
	signs      map[string]datedSigns // by node
	comparison shadow.Comparison
}

type datedSigns struct {
	signs shadow.Signs
	at    time.Time
}

// enterShadow replaces every backend that could act, and returns the model to start with.
func (d *Daemon) enterShadow(m *model.Model) (*model.Model, error) {
	d.parts = &Parts{Kernel: shadow.NewKernel(), Speaker: shadow.NewSpeaker(), Forwarder: shadow.NewForwarder()}
	d.shadow = &shadowWatch{host: shadow.NewHost(), signs: map[string]datedSigns{}}
	d.log = d.log.With("shadow", true)
	d.log.Warn("shadow mode: nothing is announced, and no notification is sent")
	return shadow.PresumeRouters(m)
}

func (d *Daemon) compareShadow(ctx context.Context) error {
	ticker := time.NewTicker(compareEvery)
	defer ticker.Stop()
	s := new(report.Snapshot)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		d.fetchSigns(ctx)
		if d.inLoop(ctx, func(l *loop) error { l.fill(s); return nil }) != nil {
			return nil
		}
		if d.cluster != nil {
			s.View = new(d.cluster.SparseView())
		}
		d.sampleHost(s)
		if s.Phase != "running" {
			continue
		}
		for _, event := range d.shadow.compare(elections(s), time.Now()) {
			d.journal.record(slog.LevelWarn, event)
		}
	}
}

func elections(s *report.Snapshot) []shadow.Election {
	all := make([]shadow.Election, len(s.Services))
	for i := range s.Services {
		r := &s.Services[i]
		all[i] = shadow.Election{Service: r.Model.Name, Nodes: r.Model.Conf.Order, Would: s.Preferred(r)}
		if !r.Remote {
			all[i].Reason = strings.TrimSuffix(string(r.Plan.Reason.Code)+": "+r.Plan.Reason.Evidence, ": ")
		}
	}
	return all
}

func (d *Daemon) sampleHost(s *report.Snapshot) {
	owners, nodes := map[netip.Prefix]string{}, map[netip.Addr]bool{}
	for i := range s.Services {
		for _, vip := range s.Services[i].Model.Conf.VIPs {
			owners[vip] = s.Services[i].Model.Name
		}
	}
	for _, node := range s.Model.Config.Nodes {
		nodes[node.Address] = true
	}
	signs, err := d.shadow.host.Sample(owners, nodes, time.Now())
	if err != nil {
		d.log.Warn("this host's VIPs cannot be seen", "error", err)
		return
	}
	d.shadow.store(d.journal.node, signs)
}

func (d *Daemon) fetchSigns(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, compareEvery)
	defer cancel()
	var requests sync.WaitGroup
	for _, node := range d.livePeers() {
		requests.Go(func() {
			var signs shadow.Signs
			if answer, err := d.cluster.Ask(ctx, node, askSigns, ""); err == nil && json.Unmarshal(answer, &signs) == nil {
				d.shadow.store(node, signs)
			}
		})
	}
	requests.Wait()
}

func (d *Daemon) answerSigns() ([]byte, error) {
	if d.shadow == nil {
		return nil, errors.New("it is not in shadow mode")
	}
	d.shadow.mu.Lock()
	defer d.shadow.mu.Unlock()
	own := d.shadow.signs[d.journal.node]
	if time.Since(own.at) >= signsLast {
		return nil, errors.New("it has not seen its host yet")
	}
	return json.Marshal(own.signs)
}

func (w *shadowWatch) store(node string, signs shadow.Signs) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.signs[node] = datedSigns{signs, time.Now()}
}

func (w *shadowWatch) compare(all []shadow.Election, now time.Time) []control.Event {
	w.mu.Lock()
	defer w.mu.Unlock()
	hosts := map[string]shadow.Signs{}
	for node, latest := range w.signs {
		if now.Sub(latest.at) < signsLast {
			hosts[node] = latest.signs
		}
	}
	return w.comparison.Update(all, hosts, now)
}

func (w *shadowWatch) status() *control.Shadow {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.comparison.Status()
}

// shadowFinding keeps rhid doctor from approving a cluster that announces nothing.
func shadowFinding(node string) control.Finding {
	return control.Finding{
		Severity: control.SeverityProblem, Code: "shadow", Node: node,
		Evidence:   "the daemon runs in shadow mode: it announces nothing, and no session, route or path has been verified",
		Correction: "rhid status # shows the agreement; docs/how-to/migration.md has the cutover",
	}
}
