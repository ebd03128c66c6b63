package forward

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"rhid/announce"
	"rhid/internal/sys/beat"
)

const (
	verifyInterval = time.Second
	// refreshAtRest is how often a resting Forwarder reads the whole state back.
	refreshAtRest = 5 * time.Second
	// countAtRest is how often it counts the connections. A count walks the kernel's whole table of sockets, and nothing waits for
	// this one: a move, and whoever shows the number, ask for their own.
	countAtRest = 30 * time.Second
)

// Forwarder reconciles the kernel with a [Desired] state. It is safe for concurrent use.
type Forwarder struct {
	options          Options
	flowLimit        uint32
	lifetimes        lifetimes
	ownTables        bool            // protect the tables if the kernel can; see nft.OwnedTable
	lacks            missingFeatures // kernel features that are known in advance to be missing
	updated, changed chan struct{}
	recount          chan struct{}

	mu       sync.Mutex
	desired  *Desired // nil before the first Set
	awaited  []string
	resting  bool
	status   Status
	countErr error
}

// New returns a Forwarder that touches nothing before the first Set.
// Invalid options are reported in [Status.Err].
func New(options Options) *Forwarder {
	return &Forwarder{
		options: options.withDefaults(), flowLimit: defaultFlowLimit, lifetimes: defaultLifetimes(), ownTables: true,
		updated: make(chan struct{}, 1), changed: make(chan struct{}, 1), recount: make(chan struct{}, 1),
	}
}

// Set replaces the desired state with a copy of desired. It does not block.
// The first call atomically replaces an earlier process's rules, so it must be complete too.
func (f *Forwarder) Set(desired Desired) {
	desired = Desired{Peers: slices.Clone(desired.Peers), VIPs: slices.Clone(desired.VIPs), Remote: slices.Clone(desired.Remote)}
	for i, vip := range desired.VIPs {
		desired.VIPs[i].Chain = slices.Sorted(slices.Values(vip.Chain))
		desired.VIPs[i].Skip = maps.Clone(vip.Skip)
		for port, nodes := range vip.Skip {
			desired.VIPs[i].Skip[port] = slices.Sorted(slices.Values(nodes))
		}
	}
	sameVIP := func(a, b VIP) bool {
		return a.Prefix == b.Prefix && slices.Equal(a.Chain, b.Chain) && maps.EqualFunc(a.Skip, b.Skip, slices.Equal)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	samePeers := f.desired != nil && slices.Equal(f.desired.Peers, desired.Peers) && slices.Equal(f.desired.Remote, desired.Remote)
	if samePeers && slices.EqualFunc(f.desired.VIPs, desired.VIPs, sameVIP) {
		return
	}
	f.desired = &desired
	f.status.Pending = true
	if f.resting { // A new VIP must not wait for the next count.
		f.Recount()
	}
	announce.Signal(f.updated)
}

// Await names the peers that may only be paused. They stay in their chains although they do not
// answer, so the packets of their connections are dropped instead of reset. It does not block.
func (f *Forwarder) Await(peers []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.desired != nil && !slices.Equal(f.awaited, peers) {
		announce.Signal(f.updated)
	}
	f.awaited = slices.Clone(peers)
}

// SetResting says whether the cluster is at rest: no move is under way, and no connection depends on this node's tunnel.
// A resting Forwarder probes and counts less often, but notices the death of a chain's member no later. A new Forwarder
// is not resting. SetResting does not block.
func (f *Forwarder) SetResting(resting bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.desired != nil && f.resting != resting {
		announce.Signal(f.updated)
		if !resting {
			f.Recount()
		}
	}
	f.resting = resting
}

func (f *Forwarder) isResting() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.resting
}

// Status returns the latest state without waiting for the kernel.
func (f *Forwarder) Status() Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	status := f.status
	if f.countErr != nil {
		status.Warnings = append(slices.Clone(status.Warnings), f.countErr.Error())
	}
	return status
}

// Recount asks for a new count of the connections, whose result is signalled even if it is unchanged. It does not block.
// With many connections the count begins only after a pause, which limits its share of the processor.
func (f *Forwarder) Recount() { announce.Signal(f.recount) }

// Changed signals that Status has changed. Signals are coalesced.
func (f *Forwarder) Changed() <-chan struct{} { return f.changed }

// Run works until ctx ends, and leaves the tunnel and the rules in the kernel, where they work for another [Lease].
// Call it once.
func (f *Forwarder) Run(ctx context.Context) {
	r := newReconciler(f.options, f.flowLimit)
	r.tables.mayOwn = f.ownTables
	r.tables.lacks = f.lacks
	r.tables.lifetimes = f.lifetimes
	defer r.close()
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.updated:
			f.runWhileNeeded(ctx, r)
		}
	}
}

// runWhileNeeded reconciles until nothing is desired or left to remove. So an unused Forwarder runs no timers.
func (f *Forwarder) runWhileNeeded(ctx context.Context, r *reconciler) {
	ctx, cancel := context.WithCancel(ctx)
	var counter sync.WaitGroup
	counter.Go(func() { f.runCounter(ctx) })
	defer counter.Wait()
	defer cancel()
	phase := beat.Phase(f.options.Phase)
	probe := time.NewTimer(probeInterval)
	verify := time.NewTimer(phase.Until(verifyInterval))
	defer probe.Stop()
	defer verify.Stop()
	var trustedUntil time.Time // At rest, the next full read-back is due then.
	for due := true; ; {
		if due {
			f.mu.Lock()
			desired := f.desired
			r.awaited = f.awaited
			r.prober.resting = f.resting
			f.mu.Unlock()
			probedDevice := r.prober.device
			status := r.reconcile(*desired)
			if r.prober.device != probedDevice {
				probe.Reset(0)
			}
			f.publish(desired, status)
			if len(desired.VIPs) == 0 && status.Err == nil {
				return
			}
			trustedUntil = time.Time{}
			if status.Err == nil && len(status.Warnings) == 0 {
				trustedUntil = phase.Next(time.Now(), refreshAtRest)
			}
		}
		due = true
		select {
		case <-ctx.Done():
			return
		case <-f.updated:
		case <-verify.C:
			verify.Reset(phase.Until(verifyInterval))
			r.renewIfDue()
			due = !time.Now().Before(trustedUntil) || !r.seemsIntact()
		case <-probe.C:
			due = r.prober.runRound()
			probe.Reset(r.prober.untilNextRound(phase))
		}
	}
}

func (f *Forwarder) latestDesired() *Desired {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.desired
}

func (f *Forwarder) publish(attempted *Desired, status Status) {
	f.mu.Lock()
	defer f.mu.Unlock()
	old := f.status
	status.Pending = status.Pending || attempted != f.desired
	if len(attempted.VIPs) > 0 {
		status.Connections = old.Connections
		status.Incomplete = old.Incomplete
		status.CountedAt = old.CountedAt
	} else {
		f.countErr = nil
	}
	f.status = status
	sameProblems := fmt.Sprint(old.Err) == fmt.Sprint(status.Err) && slices.Equal(old.Warnings, status.Warnings) &&
		slices.Equal(old.Notices, status.Notices) && slices.Equal(old.NarrowPaths, status.NarrowPaths)
	if !sameProblems || old.Pending != status.Pending || !maps.Equal(old.Peers, status.Peers) {
		announce.Signal(f.changed)
	}
}
