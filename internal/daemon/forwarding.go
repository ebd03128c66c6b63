package daemon

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/announce/forward"
	"rhid/announce/kernel"
	"rhid/internal/failover"
	"rhid/internal/failover/retention"
	"rhid/internal/monitoring/report"
)

// chainsFile stores failover.Effects.Chains.
const chainsFile = "chains.json"

// countPatience is how long a query waits for a count of the connections.
const countPatience = 100 * time.Millisecond

// Forwarder forwards connections between nodes; see forward.Forwarder.
type Forwarder interface {
	Set(forward.Desired)
	Await(peers []string)
	SetResting(resting bool)
	Recount()
	Refresh(context.Context)
	Status() forward.Status
	Changed() <-chan struct{}
	Run(context.Context)
}

// forwarding is the loop's record of the forwarder.
type forwarding struct {
	desired   forward.Desired
	installed map[netip.Prefix][]string // the chains of the last Set that took effect
	report    report.Forwarding
}

// cleanUpForwarding removes the tunnel if the daemon has stopped with no connection left. Otherwise the tunnel and the
// VIPs that are still local stay until the tunnel's lease ends.
func (d *Daemon) cleanUpForwarding(ctx context.Context) error {
	l := d.loop
	if l == nil || l.engine.Phase() != failover.Stopped || len(l.forwarding.desired.VIPs) == 0 {
		return nil
	}
	if l.engine.NeedsForwarding() {
		kept := map[netip.Prefix]bool{}
		for _, vip := range l.forwarding.desired.VIPs {
			kept[vip.Prefix] = true
		}
		var vips []netip.Prefix
		for _, service := range l.m.Services {
			if service.Conf.VIP.Bind != "always" { // Such a VIP stays at every stop.
				vips = append(vips, service.Conf.VIPs...)
			}
		}
		vips = slices.DeleteFunc(vips, func(p netip.Prefix) bool { return !kept[p] })
		// The deadline of the stop may have passed, and this takes only milliseconds.
		if err := kernel.ExpireWithTunnel(context.WithoutCancel(ctx), l.m.Kernel, vips); err != nil {
			d.log.Warn("VIPs may stay on this host until rhid starts again; rhid cleanup removes them", "error", err)
		}
		if d.forwarder.Status().Err == nil {
			d.log.Info("the tunnel and the VIPs with connections stay in the kernel for a restart, and then expire; "+
				"rhid cleanup removes them at once", "for", forward.Lease)
		}
		return nil
	}
	if _, err := forward.Cleanup(); err != nil {
		d.log.Warn("removing the tunnel failed", "error", err)
	}
	return nil
}

// applyForwardingEffects tells the forwarder and the health checks what the engine has decided about kept connections.
func (l *loop) applyForwardingEffects(effects *failover.Effects) {
	if effects.Chains != nil {
		l.applyChains(effects.Chains, effects.Awaited)
	}
	if effects.Elected || effects.Chains != nil {
		l.d.forwarder.SetResting(l.engine.ForwardingIsAtRest())
	}
	if effects.Recount {
		l.d.forwarder.Recount()
	}
	for service, isFree := range effects.FreeMoves {
		l.d.freeMoves.Set(service, isFree)
	}
}

func (l *loop) applyChains(chains retention.Chains, awaited []string) {
	l.forwarding.desired = l.m.DesiredForwarding(chains)
	skips := l.engine.ForwardingSkips()
	for i := range l.forwarding.desired.VIPs {
		vip := &l.forwarding.desired.VIPs[i]
		vip.Skip = skips[vip.Prefix]
	}
	l.d.forwarder.Await(awaited)
	l.d.forwarder.Set(l.forwarding.desired)
	l.d.state.PutJSON(chainsFile, chains)
}

// refreshConnections gives the engine a recent count of the connections. It does not wait for a slow count.
func (d *Daemon) refreshConnections(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, countPatience)
	defer cancel()
	before := d.forwarder.Status().Connections
	d.forwarder.Refresh(limited)
	if maps.Equal(before, d.forwarder.Status().Connections) {
		return nil
	}
	return d.inLoop(ctx, func(l *loop) error { l.step(l.observeForwarding(time.Now())); return nil })
}

func (l *loop) observeForwarding(now time.Time) failover.ForwardingObserved {
	f := &l.forwarding
	status := l.d.forwarder.Status()
	if !status.Pending && status.Err == nil {
		f.installed = make(map[netip.Prefix][]string, len(f.desired.VIPs))
		for _, vip := range f.desired.VIPs {
			f.installed[vip.Prefix] = vip.Chain
		}
	}
	f.report = f.report.Next(status, now)
	observed := failover.ForwardingObserved{
		Connections: status.Connections, Incomplete: status.Incomplete, CountedAt: status.CountedAt, Installed: f.installed,
		DropsForwarded: map[netip.Prefix]bool{},
	}
	observed.CannotForward = status.Err != nil || status.OutputBlocked
	for _, vip := range f.desired.VIPs {
		if status.FiltersReversePathOf(vip.Prefix.Addr()) {
			observed.DropsForwarded[vip.Prefix] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(status.Peers)) {
		peer := status.Peers[name]
		if peer.Answers {
			observed.Answering = append(observed.Answering, name)
		}
		if peer.Answers && peer.Probed {
			observed.Proven = append(observed.Proven, name)
		}
	}
	return observed
}
