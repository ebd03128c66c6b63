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

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/daemon/shadow"
	"rhid/internal/monitoring/peers"
	"rhid/internal/monitoring/report"
)

const (
	askSigns      = "signs" // request subject: the evidence of each service on the peer's host
	compareEvery  = time.Second
	signsValidFor = 3 * time.Second // how long a host's signs stay valid, so that one lost answer does not hide the host
)

var errShadowDrill = fmt.Errorf("%w: a drill measures real traffic, and this daemon runs in shadow mode", control.ErrRefused)

// StateDir returns the part of a state directory that a daemon uses. A daemon in shadow mode has a subdirectory of
// its own, so that nothing it stores can change the decisions of a later live run.
func StateDir(dir string, isShadow bool) string {
	if isShadow && dir != "" {
		return filepath.Join(dir, "shadow")
	}
	return dir
}

// shadowWatch is the network of a daemon in shadow mode. It changes nothing, and compares the elections with the real
// active nodes.
type shadowWatch struct {
	*Parts

	peers   peers.Client
	host    *shadow.Host
	inLoop  loopCaller
	journal *events

	mu         sync.Mutex
	signs      map[string]datedSigns // by node
	roles      map[string]string     // by service; replaced, never changed
	comparison shadow.Comparison
}

type datedSigns struct {
	signs shadow.Signs
	at    time.Time
}

func newShadowWatch() *shadowWatch {
	parts := &Parts{Kernel: shadow.NewKernel(), Speaker: shadow.NewSpeaker(), Forwarder: shadow.NewForwarder()}
	return &shadowWatch{Parts: parts, host: shadow.NewHost(), signs: map[string]datedSigns{}}
}

func (*shadowWatch) adaptGossip(s *cluster.Settings) { s.Shadow = true }

func (w *shadowWatch) attach(d *Daemon, _ *model.Model, task taskStarter) {
	w.peers = d.queries.peers
	w.inLoop = d.inLoop
	w.journal = d.journal
	d.answerers[askSigns] = w.answerSigns
	d.noDrills = errShadowDrill
	task("shadow", w.compareShadow)
	d.notifications.shadowRoles = w.keepalivedRoles
	task("notifications", d.notifications.run)
}

func (w *shadowWatch) keepalivedRoles() map[string]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.roles
}

// noteRoles infers keepalived's role for each of this node's services from the host's addresses.
func (w *shadowWatch) noteRoles(s *report.Snapshot, signs shadow.Signs) {
	roles := map[string]string{}
	for i := range s.Services {
		switch r := &s.Services[i]; {
		case r.Remote:
		case signs[r.Model.Name] == shadow.OnInterface:
			roles[r.Model.Name] = "MASTER"
		default:
			roles[r.Model.Name] = "BACKUP"
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.roles = roles
}

// describe adds the comparison to s. It removes the BGP sessions, because shadow mode only presumes them.
func (w *shadowWatch) describe(s *report.Snapshot) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.Shadow = w.comparison.Status()
	s.Neighbours = nil
}

func (w *shadowWatch) compareShadow(ctx context.Context) error {
	ticker := time.NewTicker(compareEvery)
	defer ticker.Stop()
	s := new(report.Snapshot)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		w.fetchSigns(ctx)
		if w.inLoop(ctx, func(l *loop) error { l.fill(s); return nil }) != nil {
			return nil
		}
		if w.peers.Cluster != nil {
			s.View = new(w.peers.Cluster.SparseView())
		}
		w.sampleHost(s)
		if s.Phase != "running" {
			continue
		}
		for _, event := range w.compare(elections(s), time.Now()) {
			w.journal.record(slog.LevelWarn, event)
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

func (w *shadowWatch) sampleHost(s *report.Snapshot) {
	owners := map[netip.Prefix]string{}
	nodes := map[netip.Addr]bool{}
	for i := range s.Services {
		for _, vip := range s.Services[i].Model.Conf.VIPs {
			owners[vip] = s.Services[i].Model.Name
		}
	}
	for _, node := range s.Model.Config.Nodes {
		nodes[node.Address] = true
	}
	signs, err := w.host.Sample(owners, nodes, time.Now())
	if err != nil {
		w.peers.Log.Warn("this host's VIPs cannot be seen", "error", err)
		return
	}
	w.store(w.journal.node, signs)
	w.noteRoles(s, signs)
}

func (w *shadowWatch) fetchSigns(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, compareEvery)
	defer cancel()
	w.peers.Each(w.peers.Live(), func(node string) error {
		var signs shadow.Signs
		err := w.peers.AskInto(ctx, node, askSigns, "", &signs)
		if err == nil {
			w.store(node, signs)
		}
		return err
	})
}

func (w *shadowWatch) answerSigns(context.Context, string, string) ([]byte, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	own := w.signs[w.journal.node]
	if time.Since(own.at) >= signsValidFor {
		return nil, errors.New("it has not seen its host yet")
	}
	return json.Marshal(own.signs)
}

func (w *shadowWatch) store(node string, signs shadow.Signs) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.signs[node] = datedSigns{signs: signs, at: time.Now()}
}

func (w *shadowWatch) compare(all []shadow.Election, now time.Time) []control.Event {
	w.mu.Lock()
	defer w.mu.Unlock()
	hosts := map[string]shadow.Signs{}
	for node, latest := range w.signs {
		if now.Sub(latest.at) < signsValidFor {
			hosts[node] = latest.signs
		}
	}
	return w.comparison.Update(all, hosts, now)
}

// shadowFinding keeps rhid doctor from approving a cluster that announces nothing.
func shadowFinding(node string) control.Finding {
	return control.Finding{
		Severity: control.SeverityProblem, Code: "shadow", Node: node,
		Evidence:   "the daemon runs in shadow mode: it announces nothing, and no session, route or path has been verified",
		Correction: "rhid status # shows the agreement; docs/getting-started/pilot.md has the cut-over",
	}
}
