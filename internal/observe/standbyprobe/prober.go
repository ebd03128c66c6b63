// Package standbyprobe finds out whether this host would accept the clients of a VIP that it does not hold.
//
// The node asks a peer on its uplink to send a packet for each VIP and port to its MAC address. Its own nftables
// chains log that packet before and after the host's filters, and the last one drops it, so no socket sees it.
// The node then looks for a listening socket. Package readiness judges these findings.
package standbyprobe

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/readiness"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/sys/async"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/vrf"
)

// Target is a port to test.
type Target struct {
	cluster.ServicePort

	AlwaysLocal, NeverLocal bool // vip.bind is always, or never
}

// Settings are the inputs that a reload may change.
type Settings struct {
	// Targets are this node's own ports. Without any, the prober has nothing in the kernel, and only serves its peers.
	Targets []Target
	// IsConfigured reports whether any service has a port.
	IsConfigured func(cluster.ServicePort) bool
}

// Options connect a Prober to the rest of the daemon.
type Options struct {
	VRF  vrf.Name
	View *hostnet.View
	Log  *slog.Logger
	// Gateways and Send are those of package pathprobe.
	Gateways func(vip netip.Prefix) []pathprobe.Gateway
	Send     func(peer netip.Addr, mac []byte, probes []pathprobe.StandbyProbe) (onLink bool, err error)
	// Peers returns the live nodes that can send probes, the nearest first. Ask calls Answer on one of them.
	Peers func() []string
	Ask   func(ctx context.Context, node, argument string) ([]byte, error)
}

// Round is the result of testing every target, or those that TestNow has named.
type Round struct {
	Findings readiness.Findings
	Began    time.Time
}

// Prober tests the host at intervals, and sends the probes of its peers.
type Prober struct {
	opts     Options
	settings atomic.Pointer[Settings]
	retest   chan struct{}
	urgent   chan struct{}
	rounds   chan Round

	mu          sync.Mutex
	urgentPorts map[cluster.ServicePort]bool

	// Only the goroutine of Run uses the following.
	host interface {
		test(context.Context, []Target) (readiness.Findings, error)
		remove() error
	}
	previous  readiness.Findings
	lastError string
}

// New returns a prober without targets.
func New(opts Options) *Prober {
	p := &Prober{opts: opts, retest: make(chan struct{}, 1), urgent: make(chan struct{}, 1), rounds: make(chan Round)}
	p.urgentPorts = map[cluster.ServicePort]bool{}
	p.host = &tester{opts: opts, nextPeer: map[uplink]int{}}
	p.settings.Store(&Settings{IsConfigured: func(cluster.ServicePort) bool { return false }})
	return p
}

// Configure replaces the settings.
func (p *Prober) Configure(settings Settings) {
	p.settings.Store(&settings)
	p.Retest()
}

// Retest starts the next round soon.
func (p *Prober) Retest() { async.Signal(p.retest) }

// TestNow tests some ports without delay and only once, because a failover may depend on the result. A whole round follows soon.
func (p *Prober) TestNow(ports []cluster.ServicePort) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, port := range ports {
		p.urgentPorts[port] = true
	}
	async.Signal(p.urgent)
}

// Rounds delivers the result of each round.
func (p *Prober) Rounds() <-chan Round { return p.rounds }

// Run tests the targets until ctx ends, and then removes what it has put into the kernel.
func (p *Prober) Run(ctx context.Context) error {
	defer func() { p.logOnce(p.host.remove()) }()
	var due <-chan time.Time
	// A start or a reload takes a moment to find its peers and routers, so the first rounds after it come sooner.
	for interval := timing.StandbyRetest; ; interval = min(2*interval, timing.StandbyInterval) {
		select {
		case <-ctx.Done():
			return nil
		case <-due:
		case <-p.urgent:
			p.testUrgentPorts(ctx)
			continue
		case <-p.retest:
			interval = timing.StandbyRetest
			if !p.pause(ctx, timing.StandbyRetest/2) { // The event that asks for the test is more urgent.
				return nil
			}
		}
		targets := p.settings.Load().Targets
		if len(targets) == 0 {
			due = nil
			p.logOnce(p.host.remove())
			continue
		}
		due = time.After(interval)
		p.deliver(ctx, p.runRound(ctx, targets))
	}
}

func (p *Prober) deliver(ctx context.Context, round Round) {
	select {
	case p.rounds <- round:
	case <-ctx.Done():
	}
}

// pause waits for a time, during which it serves TestNow. It reports false if ctx has ended.
func (p *Prober) pause(ctx context.Context, length time.Duration) bool {
	over := time.After(length)
	for {
		select {
		case <-ctx.Done():
			return false
		case <-over:
			return true
		case <-p.urgent:
			p.testUrgentPorts(ctx)
		}
	}
}

func (p *Prober) testUrgentPorts(ctx context.Context) {
	p.mu.Lock()
	ports := p.urgentPorts
	p.urgentPorts = map[cluster.ServicePort]bool{}
	p.mu.Unlock()

	all := p.settings.Load().Targets
	targets := slices.DeleteFunc(slices.Clone(all), func(t Target) bool { return !ports[t.ServicePort] })
	if len(targets) == 0 {
		return
	}
	p.deliver(ctx, Round{Began: time.Now(), Findings: p.test(ctx, targets)})
	p.Retest() // A single test may have met a reload of the firewall.
}

// runRound tests a port twice if its finding has changed to anything but a success. One lost packet, or a reload of the
// firewall or the proxy, then changes nothing.
func (p *Prober) runRound(ctx context.Context, targets []Target) Round {
	round := Round{Began: time.Now(), Findings: p.test(ctx, targets)}
	var doubtful []Target
	for _, target := range targets {
		if finding := round.Findings[target.ServicePort]; finding != cluster.StandbyAccepts && finding != p.previous[target.ServicePort] {
			doubtful = append(doubtful, target)
		}
	}
	if doubtful != nil && p.pause(ctx, timing.StandbyRetest) {
		maps.Copy(round.Findings, p.test(ctx, doubtful))
	}
	p.previous = round.Findings
	return round
}

func (p *Prober) test(ctx context.Context, targets []Target) readiness.Findings {
	findings, err := p.host.test(ctx, targets)
	p.logOnce(err)
	if err != nil {
		findings = readiness.Findings{}
		for _, target := range targets {
			findings[target.ServicePort] = readiness.Unavailable
		}
	}
	return findings
}

func (p *Prober) logOnce(err error) {
	if err == nil {
		p.lastError = ""
	} else if err.Error() != p.lastError {
		p.lastError = err.Error()
		p.opts.Log.Warn("standby probes do not work on this host", "error", err)
	}
}
