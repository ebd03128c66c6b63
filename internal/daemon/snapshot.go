package daemon

import (
	"context"
	"maps"
	"slices"
	"time"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
)

// Snapshot collects the state of the event loop, the checks and the backends.
func (d *Daemon) Snapshot(ctx context.Context) (*report.Snapshot, error) {
	s, err := d.alarmSnapshot(ctx, d.announcer.Status, nil)
	if err != nil {
		return nil, err
	}
	for _, st := range d.runner.Status() {
		s.Runs[st.ID] = st
	}
	if d.speaker != nil {
		s.Exportable = d.speaker.Exportable()
	}
	return s, nil
}

// alarmSnapshot returns only the fields that alarms need, because it is called continually. The snapshot's Services
// overwrite buffer, which may be nil.
func (d *Daemon) alarmSnapshot(ctx context.Context, vips func() []announce.VIPStatus, buffer []report.Service) (*report.Snapshot, error) {
	s := &report.Snapshot{Version: d.opts.Version, File: d.opts.File, Runs: map[string]checks.Status{}, Services: buffer}
	var overrides []cluster.Intent // those that the engine applies
	if err := d.inLoop(ctx, func(l *loop) error { l.fill(s); overrides = l.engine.Overrides(); return nil }); err != nil {
		return nil, err
	}
	s.Servers = d.runner.ProxyServers()
	s.VIPs = vips()
	for i := range s.VIPs {
		if corrected, ok := s.Overruled[s.VIPs[i].Prefix]; ok {
			s.VIPs[i] = corrected
		}
	}
	if d.cluster != nil {
		v := d.cluster.SparseView()
		v.Intents = overrides
		s.View = &v
		s.PeerAlarms = d.alarms.PeerAlarms(&v)
	}
	if d.speaker != nil {
		s.Neighbours = d.speaker.Neighbours()
	}
	if d.bfd != nil {
		s.BFD = d.bfd.Sessions()
	}
	d.network.describe(s)
	d.system.describe(s, d.world)
	s.Alarms = slices.Concat(s.Alarms, d.diskAlarms(s.View), certificateAlarms(d.runner.Expiring()))
	for _, e := range d.endpoints {
		s.Alarms = append(s.Alarms, e.alarms(s.Now)...)
	}
	if d.journal.kept != nil {
		s.Alarms = slices.Concat(s.Alarms, d.journal.kept.Alarms(s.Now), d.notifications.alarms())
	}
	return s, nil
}

// fill copies the state that only the loop may read.
func (l *loop) fill(s *report.Snapshot) {
	s.SetEngine(l.engine.Status(s.Services))
	s.Forwarding = l.forwarding.report
	s.DNS = l.dns.observe(time.Now())
	s.Now = time.Now()
	s.Pace = l.pace
	s.Stalls = l.pastStalls
	s.Failovers = maps.Clone(l.failovers)
	s.Strangers = l.foreignRoutes.alarms
	s.Latency = l.d.latency.Load().Status()
	s.Alarms = append(s.Alarms, l.drillAlarms()...)
	l.d.reloader.describe(s)
}

// diskAlarms returns the storage faults, except those that the cluster already reports.
func (d *Daemon) diskAlarms(view *cluster.View) []control.Alarm {
	reported := map[string]bool{}
	if view != nil {
		for _, p := range view.Problems {
			reported[p.Address] = true
		}
	}
	var alarms []control.Alarm
	for _, f := range d.state.Faults() {
		if !reported[f.Path] {
			alarms = append(alarms, control.Alarm{Code: string(cluster.ProblemDisk), What: f.Path, Since: f.Since, Detail: f.Detail})
		}
	}
	return alarms
}
