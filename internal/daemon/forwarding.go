package daemon

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"rhid/announce/forward"
	"rhid/internal/api/report"
	"rhid/internal/failover"
	"rhid/internal/failover/retention"
)

// chainsFile stores failover.Effects.Chains.
const chainsFile = "chains.json"

// Forwarder forwards connections between nodes; see forward.Forwarder.
type Forwarder interface {
	Set(forward.Desired)
	Await(peers []string)
	Recount()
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

// cleanUpForwarding removes the tunnel if the daemon has stopped with no connection left. Otherwise the tunnel stays.
func (d *Daemon) cleanUpForwarding(context.Context) error {
	l := d.loop
	if l == nil || l.engine.Phase() != failover.Stopped || len(l.forwarding.desired.VIPs) == 0 {
		return nil
	}
	if l.engine.NeedsForwarding() {
		d.log.Info("the tunnel and the VIPs with connections stay in the kernel; rhid cleanup removes them")
		return nil
	}
	if _, err := forward.Cleanup(); err != nil {
		d.log.Warn("removing the tunnel failed", "error", err)
	}
	return nil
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
	}
	for name, peer := range status.Peers {
		if peer.Answers {
			observed.Answering = append(observed.Answering, name)
		}
	}
	slices.Sort(observed.Answering)
	return observed
}
