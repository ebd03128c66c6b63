package daemon

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"rhid/announce/kernel/readback"
	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/report"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/operate/doctor"
	"rhid/internal/sys/firewallreload"
	"rhid/internal/sys/hostnet"
)

// system is what the daemon needs of the operating system besides the network. A simulation has none of it.
type system interface {
	// openJournal may return nil.
	openJournal(m *model.Model, stateDir string, closers *teardown) *journal.Journal
	openChecks(options checks.RunnerOptions) Checks
	endpoints(d *Daemon, m *model.Model) []*endpoint
	serveControl(source control.Source, c config.Control, task taskStarter) error
	probeChangedChecks(ctx context.Context, from, next *model.Model) map[string]checks.Member
	gcPolicy(now time.Time) gcPolicy
	threadPolicy() threadPolicy
	examine(m *model.Model) []control.Finding
	describe(s *report.Snapshot, world Kernel)
	firewallReloading() bool
}

// hostSystem is the real operating system. Shadow mode uses it too.
type hostSystem struct {
	log     *slog.Logger
	view    *hostnet.View
	probes  *pathprobe.Host // nil without path probes
	watch   hostWatch
	reloads *firewallreload.Detector // made by openChecks

	isShadow bool
}

func (p *hostSystem) firewallReloading() bool { return p.reloads.Reloading() }

// openJournal keeps the events only in memory if there is no state directory, as in a trial run.
func (p *hostSystem) openJournal(m *model.Model, stateDir string, closers *teardown) *journal.Journal {
	c := m.Config
	dir := ""
	_, err := os.Stat(c.Cluster.StateDir)
	if len(m.Nodes) > 1 || err == nil {
		err = os.MkdirAll(stateDir, 0o750) // the journal is the first to use the directory
	}
	if err == nil || len(m.Nodes) > 1 {
		dir = filepath.Join(stateDir, "journal")
	} else {
		p.log.Warn("the journal is kept in memory only", "error", err)
	}
	member := journal.Member{Cluster: c.Cluster.Name, Node: m.Self.Name, Peers: map[string]string{}}
	for _, node := range c.Nodes {
		if node.Name != m.Self.Name {
			member.Peers[node.Name] = node.Address.String()
		}
	}
	kept := journal.OpenAs(dir, member, journal.Keep{Age: c.Journal.MaxAge, Bytes: int64(c.Journal.MaxMegabytes) << 20}, p.log)
	closers.add("journal", kept.Close)
	return kept
}

func (p *hostSystem) openChecks(options checks.RunnerOptions) Checks {
	p.reloads = firewallreload.NewDetector(p.log)
	options.FirewallReloading = p.firewallReloading
	return checks.NewRunner(p.log, options)
}

func (p *hostSystem) serveControl(source control.Source, c config.Control, task taskStarter) error {
	l, err := controlhttp.Listen(c.Socket, c.Group)
	if err != nil {
		return err
	}
	task("control", func(ctx context.Context) error { return controlhttp.Serve(ctx, l, source, p.log) })
	if c.MonitorSocket != "" {
		task("monitor", func(ctx context.Context) error {
			return controlhttp.ServeMonitor(ctx, c.MonitorSocket, c.MonitorGroup, source, p.log)
		})
	}
	return nil
}

func (p *hostSystem) doctor(m *model.Model) *doctor.Host {
	h := &doctor.Host{Model: m, Running: true, Daemon: true, Shadow: p.isShadow, View: p.view}
	if p.probes != nil {
		h.Redirect = p.probes.LastRedirect()
	}
	return h
}

func (p *hostSystem) examine(m *model.Model) []control.Finding { return p.doctor(m).Examine() }

func (p *hostSystem) describe(s *report.Snapshot, world Kernel) {
	h := p.doctor(s.Model)
	for _, f := range h.Sysctls() {
		s.Host = append(s.Host, f.Evidence)
	}
	s.Forwarding.BoundListeners = p.watch.boundListeners(h)
	s.Unread = s.Model.Unread()
	s.Alone = world.Alone()
	if daemons, ok := world.(interface{ Unready() []readback.Alone }); ok {
		s.Unready = daemons.Unready()
	}
	s.Alarms = append(s.Alarms, p.watch.alarms(h, p.log)...)
	// openKernel refuses to start with marks that another daemon shares, so only a reload can lead to this alarm.
	marks, ok := world.(interface{ SharedMarks() error })
	if ok && marks.SharedMarks() != nil && s.Model.ChangesKernel() {
		s.Alarms = append(s.Alarms, control.Alarm{
			Code: control.AlarmHost, What: "second-daemon", Since: s.Loaded, Detail: marks.SharedMarks().Error(),
		})
	}
}

type simulatedSystem struct{ checks Checks }

func (p simulatedSystem) openChecks(checks.RunnerOptions) Checks { return p.checks }

// openJournal returns nil unless the simulation has made the journal's folder. Most have no use for its cost.
func (simulatedSystem) openJournal(m *model.Model, stateDir string, closers *teardown) *journal.Journal {
	if _, err := os.Stat(filepath.Join(stateDir, "journal")); err != nil {
		return nil
	}
	host := hostSystem{log: closers.log}
	return host.openJournal(m, stateDir, closers)
}

func (simulatedSystem) endpoints(*Daemon, *model.Model) []*endpoint                    { return nil }
func (simulatedSystem) serveControl(control.Source, config.Control, taskStarter) error { return nil }
func (simulatedSystem) gcPolicy(time.Time) gcPolicy                                    { return gcPolicy{} }
func (simulatedSystem) threadPolicy() threadPolicy                                     { return threadPolicy{} }
func (simulatedSystem) examine(*model.Model) []control.Finding                         { return nil }
func (simulatedSystem) firewallReloading() bool                                        { return false }
func (simulatedSystem) describe(*report.Snapshot, Kernel)                              {}

func (simulatedSystem) probeChangedChecks(context.Context, *model.Model, *model.Model) map[string]checks.Member {
	return nil
}
