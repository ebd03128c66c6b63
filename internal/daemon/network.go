package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"rhid/announce/bfd"
	"rhid/announce/bgp"
	"rhid/announce/forward"
	"rhid/announce/gateways"
	"rhid/announce/kernel"
	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/dns/feed"
	"rhid/internal/monitoring/report"
	"rhid/internal/observe/clientwatch"
	"rhid/internal/observe/lanwatch"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/sys/beat"
	"rhid/internal/sys/conncount"
)

// network creates the backends through which the daemon acts. They are the host's real ones, or replacements in a
// simulation and in shadow mode.
type network interface {
	openKernel(m *model.Model) (Kernel, error)
	openSpeaker(ctx context.Context, m *model.Model) (Speaker, error)
	// openProbes returns nil for what is not available.
	openProbes(m *model.Model, closers *teardown) (pathprobe.Network, Clients)
	// openForwarder may add cleanUp to closers, to remove the forwarder's state from the kernel at the end.
	openForwarder(m *model.Model, closers *teardown, cleanUp func(context.Context) error) Forwarder
	// startBFD and listenDNS may return nil.
	startBFD(m *model.Model, hooks bfd.Hooks) *bfd.Speaker
	listenDNS(socket string) (*feed.Publisher, error)
	adaptGossip(settings *cluster.Settings)
	// attach adds the tasks and handlers that only this network has.
	attach(d *Daemon, m *model.Model, task taskStarter)
	describe(s *report.Snapshot)
}

// hostNetwork is the real network of the host.
type hostNetwork struct {
	log     *slog.Logger
	system  *hostSystem
	counter *conncount.Counter
	phase   beat.Phase
}

func (n hostNetwork) openKernel(m *model.Model) (Kernel, error) {
	if err := n.system.doctor(m).VRFError(); err != nil {
		return nil, err
	}
	world, err := kernel.Open(m.Kernel, n.log)
	if err != nil {
		return nil, fmt.Errorf("opening the kernel's routing tables: %w", err)
	}
	if err := world.SharedMarks(); err != nil && m.ChangesKernel() {
		return nil, errors.Join(err, world.Close())
	}
	return world, nil
}

func (n hostNetwork) openSpeaker(ctx context.Context, m *model.Model) (Speaker, error) {
	return bgp.Start(ctx, *m.BGP, n.log)
}

func (n hostNetwork) openProbes(m *model.Model, closers *teardown) (pathprobe.Network, Clients) {
	host, err := pathprobe.Open(m.Self.Name, netip.AddrPortFrom(m.Self.Address, uint16(m.Config.Cluster.ProbePort)), m.VRF)
	if err != nil {
		n.log.Warn("path probes are off and routes are unverified; check cluster.probe_port and the capabilities", "error", err)
		return nil, nil
	}
	n.system.probes = host
	closers.add("path probes", func(context.Context) error { host.Close(); return nil })
	return host, clientwatch.NewWatcher(n.log, n.system.view)
}

// openForwarder touches nothing in the kernel unless a service keeps connections, or did so in the previous run.
func (n hostNetwork) openForwarder(m *model.Model, closers *teardown, cleanUp func(context.Context) error) Forwarder {
	options := m.ForwardingOptions()
	options.Log = n.log
	options.Counter = n.counter
	options.Phase = time.Duration(n.phase)
	closers.add("forwarding", cleanUp)
	return forward.New(options)
}

func (n hostNetwork) startBFD(m *model.Model, hooks bfd.Hooks) *bfd.Speaker {
	return bfd.Start(m.Peers, hooks, n.log)
}

func (n hostNetwork) listenDNS(socket string) (*feed.Publisher, error) {
	return feed.Listen(socket, n.log)
}

func (n hostNetwork) attach(d *Daemon, m *model.Model, task taskStarter) {
	task("notifications", d.notifications.run)
	task("unlisted ports", d.watchListeners)
	task("connections", d.watchConnections)
	d.lan = lanwatch.New(n.log)
	task("LAN", d.lan.Run)
	if len(m.Kernel.Readback.From) > 0 {
		task("OSPF origins", func(ctx context.Context) error { return d.watchOrigins(ctx, m.Kernel.Readback) })
	}
	if speaker, ok := d.speaker.(*bgp.Speaker); ok {
		task("routers", func(ctx context.Context) error { return d.findRouters(ctx, m.Interfaces()) })
		task("carrier", func(ctx context.Context) error { return kernel.WatchCarrier(ctx, n.log, speaker.CarrierLost) })
		d.gateways = gateways.NewTracker(n.log)
		task("gateways", d.gateways.Run)
	}
}

func (hostNetwork) adaptGossip(*cluster.Settings) {}
func (hostNetwork) describe(*report.Snapshot)     {}

func (p *Parts) openKernel(*model.Model) (Kernel, error) { return p.Kernel, nil }

func (p *Parts) openSpeaker(ctx context.Context, m *model.Model) (Speaker, error) {
	return p.Speaker, p.Speaker.Configure(ctx, *m.BGP)
}

func (p *Parts) openProbes(*model.Model, *teardown) (pathprobe.Network, Clients) {
	return p.Probes, p.Clients
}

func (p *Parts) openForwarder(*model.Model, *teardown, func(context.Context) error) Forwarder {
	return p.Forwarder
}

func (p *Parts) adaptGossip(s *cluster.Settings) {
	s.Transport = p.Transport
	s.Random = p.Random
}

func (*Parts) startBFD(*model.Model, bfd.Hooks) *bfd.Speaker { return nil }
func (*Parts) listenDNS(string) (*feed.Publisher, error)     { return nil, nil } //nolint:nilnil // nothing is published
func (*Parts) attach(*Daemon, *model.Model, taskStarter)     {}
func (*Parts) describe(*report.Snapshot)                     {}
