package daemon

import (
	"context"
	"crypto/x509"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"rhid/announce"
	"rhid/announce/bfd"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/monitoring/audit/recording"
	"rhid/internal/monitoring/audit/replication"
	"rhid/internal/monitoring/peers"
	"rhid/internal/monitoring/report"
	"rhid/internal/monitoring/web"
)

// start opens what can fail, before anything is announced. It returns a panic as an error, so that the caller can
// turn to the last good configuration.
func (d *Daemon) start(ctx context.Context, m *model.Model) error {
	err := rehearse(m)
	if err == nil {
		err = Contain(func() error { return d.openParts(ctx, m) })
	}
	logPanic(d.log, err)
	return err
}

// HasStarted reports whether the event loop has completed its first turn. An error of Run before that is a failed start.
func (d *Daemon) HasStarted() bool { return d.turns.Load() > 1 }

func (d *Daemon) openParts(ctx context.Context, m *model.Model) error {
	d.openState(m)
	world, err := d.network.openKernel(m)
	if err != nil {
		return err
	}
	d.world = world
	d.closers.add("kernel", func(context.Context) error { return world.Close() })
	targets := []announce.Target{world.Routes()}
	if m.BGP != nil {
		// The steps run in reverse order, so BFD stops after BGP. Its sessions with the other neighbours must stay up while
		// one BGP session is slow to close.
		d.closers.add("bfd", d.stopBFD)
		s, err := d.network.openSpeaker(ctx, m)
		if err != nil {
			return fmt.Errorf("starting the BGP speaker: %w", err)
		}
		d.speaker = s
		targets = append(targets, s)
		d.closers.add("bgp", func(ctx context.Context) error { return s.Stop(ctx, "rhid stopped on "+m.Self.Name) })
		d.closers.add("bfd, from now on only as long as BGP", d.endBFD)
	}
	if len(m.Nodes) > 1 {
		if err := d.join(m); err != nil {
			return err
		}
		d.openProber(m, d.closers)
	}
	pace := announce.DefaultPace()
	pace.Phase = time.Duration(d.phase)
	d.announcer = announce.New(world.Addresses(), targets, pace, d.log)
	d.forwarder = d.network.openForwarder(m, d.closers, d.cleanUpForwarding)
	d.runner = d.system.openChecks(checks.RunnerOptions{Sessions: d.bfdSession, Phase: time.Duration(d.phase)})
	if err := d.runner.Update(m.Specs); err != nil {
		return fmt.Errorf("setting up the checks: %w", err)
	}
	d.endpoints = d.system.endpoints(d, m)
	d.loop = newLoop(d, m)
	d.createParts(m.Self.Name)
	d.loop.setModel(m)
	if d.speaker != nil { // nothing is sent until the event loop runs
		lost := func(peer netip.Addr, why string) { d.speaker.Lost(peer, "BFD: "+why) }
		d.bfd = d.network.startBFD(m, bfd.Hooks{Alive: d.pulse.alive, Down: lost})
	}
	return nil
}

// createParts creates the parts of the daemon that work beside the event loop, and gives each its inputs.
func (d *Daemon) createParts(self string) {
	others := peers.Client{Cluster: d.cluster, Self: self, Log: d.log}
	l := d.loop
	now := time.Now()
	kept := d.journal.kept
	snapshot := func(ctx context.Context, buffer []report.Service) (*report.Snapshot, error) {
		return d.alarmSnapshot(ctx, d.announcer.Troubled, buffer)
	}
	d.journals = replication.New(others, kept, d.phase)
	d.alarms = recording.NewAlarmWatch(others, kept, d.journal.record, snapshot, d.phase)
	d.states = recording.NewStateRecorder(kept, snapshot, d.journals.Changes())
	d.notifications = &notifications{
		peers: others, kept: kept, journals: d.journals, phase: d.phase, state: d.state, model: make(chan *model.Model, 1),
	}
	d.queries = &queries{
		peers: others, inLoop: d.inLoop, snapshot: d.Snapshot, runner: d.runner, journal: d.journal, journals: d.journals,
		system: d.system, counter: d.counter, recount: d.refreshConnections, file: d.opts.File,
	}
	d.commands = &commands{
		inLoop: d.inLoop, stopped: l.stopped, cluster: d.cluster, drains: d.drains, journal: d.journal, journals: d.journals, log: d.log,
	}
	d.reloader = &reloader{
		file: d.opts.File, node: d.opts.Node, stopped: l.stopped, engine: l.engine, applyModel: l.applyModelOrRestore,
		inLoop: func(ctx context.Context, f func() error) error {
			return d.inLoop(ctx, func(*loop) error { return Contain(f) })
		},
		model:     func() *model.Model { return l.m },
		endpoints: d.endpoints, system: d.system, runner: d.runner, cluster: d.cluster, journal: d.journal, log: d.log,
		systemd: d.systemd, lastGood: openLastGood(&d.opts, d.state), loaded: now, failedAt: now,
		overrides: d.storedIntents, changeIsFinal: d.clearOrphans,
	}
	d.answerers = map[string]answerer{
		askChecks: d.answerChecks, askDoctor: d.answerDoctor, askRoom: d.answerRoom, askDrill: d.answerDrill, askServable: d.answerServable,
		peers.SubjectLocal: d.answerLocal, recording.SubjectAlarms: d.alarms.Answer, replication.SubjectJournal: d.journals.AnswerJournal,
		replication.SubjectCopy: d.journals.ReceivePush, replication.SubjectArchive: d.journals.AnswerArchive,
		askUnwatched: d.answerUnwatched, askPushedFiles: answerPushedFiles, askServers: d.answerServers,
		askConnections: d.answerConnections, askStanding: d.answerStanding,
		askLatency: func(_ context.Context, _, request string) ([]byte, error) { return d.latency.Load().Answer(request) },
	}
	if d.standby != nil {
		d.answerers[askStandbyProbes] = func(_ context.Context, _, request string) ([]byte, error) { return d.standby.Answer(request) }
	}
}

// join enters the cluster. Nothing is published before the first decision.
func (d *Daemon) join(m *model.Model) error {
	conf := m.Config.Cluster
	set := cluster.Settings{
		Cluster: conf.Name, Self: m.Self.Name, Nodes: clusterNodes(m.Config), Port: conf.Port, Insecure: conf.Insecure,
		Detection: conf.Detection, FrequentProbes: conf.FrequentHeartbeat(), SettleTimeout: conf.SettleTimeout,
		Dir: d.stateDir, KeyDir: conf.StateDir, // a shadow has the node's own key, which the configuration may pin
		Wall: d.opts.Wall, Phase: time.Duration(d.phase),
		Answer: d.answer, OnIntent: func(i cluster.RemoteIntent) { d.remoteIntent(i) },
	}
	if conf.KeyFile != "" {
		keys, err := cluster.LoadKeys(conf.KeyFile)
		if err != nil {
			return fmt.Errorf("cluster.key_file: %w", err)
		}
		set.Keys = keys
		set.SaveKeys = func(keys [][]byte) error { return cluster.WriteKeys(conf.KeyFile, keys) }
	}
	d.network.adaptGossip(&set)
	c, err := d.startCluster(set)
	if err != nil {
		return fmt.Errorf("joining the cluster: %w", err)
	}
	d.cluster = c
	return nil
}

// bfdAfterBGP is how long BFD sessions outlive BGP: FRR and BIRD treat AdminDown as a host failure while their end of
// the BGP session is still up.
const bfdAfterBGP = 500 * time.Millisecond

// endBFD runs before BGP stops. It keeps the BFD sessions from coming back up after a router closes them along with BGP.
func (d *Daemon) endBFD(context.Context) error {
	d.pulse.end() // in case the loop never ran
	if d.bfd != nil {
		d.bfd.BeginStop()
	}
	return nil
}

// stopBFD signals AdminDown to the routers.
func (d *Daemon) stopBFD(ctx context.Context) error {
	if d.bfd == nil {
		return nil
	}
	return d.bfd.Stop(ctx, bfdAfterBGP)
}

// bfdSession returns the state of the BFD session with the named router, for the checks of type bfd.
func (d *Daemon) bfdSession(router string) (up bool, why string) {
	if d.bfd != nil {
		for _, s := range d.bfd.Sessions() {
			if s.Name == router {
				return s.State == bfd.Up, s.Why
			}
		}
	}
	return false, "this node has no BFD session with a router of that name"
}

func (*hostSystem) endpoints(d *Daemon, m *model.Model) []*endpoint {
	var out []*endpoint
	if r := m.Config.Control.Report; r != nil {
		out = append(out, d.reportsEndpoint(r))
	}
	if w := m.Config.Web; w != nil {
		out = append(out, d.webEndpoint(w))
	}
	for _, e := range out {
		e.listen = m.OwnTarget(e.conf.Listen)
		e.log = d.log
		e.retry = endpointRetry
	}
	return out
}

func (d *Daemon) reportsEndpoint(r *config.Report) *endpoint {
	var known atomic.Value
	return &endpoint{
		key: "control.report", code: control.AlarmReports, conf: &r.Endpoint, handshakes: 100, // an application may connect anew for each batch
		handler: controlhttp.ReportsHandler(func() string { return known.Load().(string) }, d, d.log),
		secrets: func() (*x509.CertPool, error) {
			token, err := config.Token(r.TokenFile, config.ReadFile)
			if err == nil {
				known.Store(token)
			}
			return nil, err
		},
	}
}

func (d *Daemon) webEndpoint(w *config.Web) *endpoint {
	var access atomic.Pointer[web.Access]
	return &endpoint{
		key: "web", code: control.AlarmWeb, conf: &w.Endpoint, handshakes: 20, // browsers and scrapers reuse their connections
		handler: web.Handler(d, access.Load, d.log), clientCAs: w.ClientCAs,
		secrets: func() (*x509.CertPool, error) {
			a := web.Access{}
			for role, conf := range map[web.Role]*config.WebRole{web.Viewer: w.Viewer, web.Operator: w.Operator} {
				if conf == nil {
					continue
				}
				g := web.Grant{Role: role, Names: conf.Certificates}
				if conf.TokenFile != "" {
					var err error
					if g.Token, err = config.Token(conf.TokenFile, config.ReadFile); err != nil {
						return nil, err
					}
				}
				a = append(a, g)
			}
			clients, err := w.ClientCAs(config.ReadFile)
			if err == nil {
				access.Store(&a)
			}
			return clients, err
		},
	}
}

func clusterNodes(cfg *config.Config) []cluster.Node {
	out := make([]cluster.Node, len(cfg.Nodes))
	for i, n := range cfg.Nodes {
		out[i] = cluster.Node{Name: n.Name, Site: n.Site, Address: n.Address, Key: cluster.PublicKey(n.PublicKey)}
	}
	return out
}
