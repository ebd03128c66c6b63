package readback

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"rhid/announce"
)

// Names of the routing daemons.
const (
	FRR  = "frr"
	BIRD = "bird"
)

// Settings select the routing daemons to query.
type Settings struct {
	From         []string      // FRR, BIRD or both; none switches read-back off
	Interval     time.Duration // steady-state polling interval
	FRRDirectory string        // of FRR's vty sockets
	BIRDSocket   string        // BIRD's control socket
	VRF          string        // of FRR's OSPF instances; empty for the default VRF
}

// Equal reports whether s and o are identical.
func (s Settings) Equal(o Settings) bool {
	return slices.Equal(s.From, o.From) && s.Interval == o.Interval &&
		s.FRRDirectory == o.FRRDirectory && s.BIRDSocket == o.BIRDSocket && s.VRF == o.VRF
}

// Answer is the last known state of one prefix in a routing daemon.
type Answer struct {
	Has   bool      // self-originated in the OSPF database
	Full  int       // number of fully adjacent neighbours
	Ack   Ack       // acknowledgement of the announcement or withdrawal
	Asked time.Time // start of the last successful query; zero if there was none
	// Continued is true if the LSA has continued the sequence numbers of a withdrawn one, so that no router takes it for an old one.
	// Only ospfd reports it.
	Continued bool
	// Stub is true if Full is 0 because all neighbours are in stub areas.
	Stub bool
	// Unlinked is true if the routers cannot use any of the full adjacencies; see [Instance.IsUnlinked].
	Unlinked bool
	// Fault is the reason why the daemon is not responding, or "".
	Fault string
	// Gone is true if Fault is a failed connection rather than a timeout.
	Gone bool
	// Stale is true if the daemon has been Gone for less than a dead interval, so routers may still use its LSAs.
	Stale bool
	// Helper describes a fault in a process that the daemon depends on: zebra is unresponsive or not connected to it.
	Helper string
}

// Daemon is one routing daemon.
type Daemon struct {
	Name  string        // FRR or BIRD
	Title string        // display name
	Slow  time.Duration // longest normal delay before it originates a change
	// Finds is how long it may take to rediscover a lost route by itself; 0 means that it never does.
	Finds     time.Duration
	processes []*process
}

// Readback polls all configured routing daemons.
type Readback struct {
	Daemons   []*Daemon  // sorted by name
	processes []*process // of all daemons
	changes   chan struct{}
}

// birdSlow is BIRD's fixed MinLSInterval of 5 s plus its 1 s tick.
const (
	birdSlow = 6 * time.Second
	frrSlow  = time.Second
)

// New returns a Readback. Polling starts with Run.
func New(s Settings, log *slog.Logger) *Readback {
	r := &Readback{changes: make(chan struct{}, 1)}
	add := func(d *Daemon, processes ...*process) {
		for _, p := range processes {
			p.log = log.With("routing_daemon", p.name)
			p.interval = s.Interval
			p.changes = r.changes
			p.wake = make(chan struct{}, 1)
			p.vrf = s.VRF
			p.expected = map[netip.Prefix]bool{}
		}
		d.processes = processes
		r.Daemons = append(r.Daemons, d)
		r.processes = append(r.processes, processes...)
	}
	if slices.Contains(s.From, BIRD) {
		add(&Daemon{Name: BIRD, Title: "BIRD", Slow: birdSlow, Finds: birdSlow},
			&process{name: "BIRD", dial: dialer(s.BIRDSocket), ipv4: true, ask: askBIRDFor(channelIPv4), inspect: (*Instance).inspectBIRD},
			&process{name: "BIRD", dial: dialer(s.BIRDSocket), ipv6: true, ask: askBIRDFor(channelIPv6), inspect: (*Instance).inspectBIRD})
	}
	if slices.Contains(s.From, FRR) {
		vtyOf := func(name string) func(context.Context) (net.Conn, error) {
			return dialer(filepath.Join(s.FRRDirectory, name+".vty"))
		}
		keeper := &lsaKeeper{restartTimer: func(ctx context.Context) error {
			return restartMaxAgeTimer(ctx, filepath.Join(s.FRRDirectory, "ospfd.vty"), s.VRF)
		}}
		add(&Daemon{Name: FRR, Title: "FRR", Slow: frrSlow},
			&process{name: "ospfd", dial: vtyOf("ospfd"), ipv4: true, client: "ospf", ask: askOspfd, inspect: (*Instance).readFRR, keeper: keeper},
			&process{name: "ospf6d", dial: vtyOf("ospf6d"), ipv6: true, client: "ospf6", ask: askOspf6d, inspect: (*Instance).readFRR},
			&process{name: "zebra", dial: vtyOf("zebra"), ask: askZebra})
	}
	return r
}

func dialer(path string) func(context.Context) (net.Conn, error) {
	return func(ctx context.Context) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "unix", path)
	}
}

// Run polls until ctx ends. It always returns nil.
func (r *Readback) Run(ctx context.Context) error {
	var g errgroup.Group
	for _, p := range r.processes {
		g.Go(func() error { p.run(ctx); return nil })
	}
	return g.Wait()
}

// Changes receives a value when an Answer may have changed.
func (r *Readback) Changes() <-chan struct{} { return r.changes }

// Expect speeds up polling until p is in the OSPF databases (if there is true) or has left them (if there is false).
func (r *Readback) Expect(p netip.Prefix, there bool) {
	for _, process := range r.processes {
		if process.handlesFamilyOf(p) {
			process.expect(p, there)
		}
	}
}

// PollSoon requests an early, rate-limited poll: a deleted kernel route may indicate a lost neighbour.
func (r *Readback) PollSoon() {
	for _, p := range r.processes {
		p.mu.Lock()
		rested := time.Since(p.asked) >= max(pendingPollInterval, p.cost.Rest(minPauseRatio))
		p.mu.Unlock()
		if rested {
			announce.Signal(p.wake)
		}
	}
}

// SignalAt signals Changes at the given time, so that timed work runs even if no daemon's state changes.
func (r *Readback) SignalAt(at time.Time) {
	time.AfterFunc(time.Until(at), func() { announce.Signal(r.changes) })
}

// Answer returns the last known state of p in d.
func (d *Daemon) Answer(p netip.Prefix) Answer {
	var a Answer
	var client *process
	for _, process := range d.processes {
		if process.handlesFamilyOf(p) {
			a = process.answerFor(p)
			client = process
		}
	}
	for _, process := range d.processes {
		if client != nil && !process.ipv4 && !process.ipv6 {
			a.Helper = process.helperFault(client)
		}
	}
	return a
}

// Own returns the self-originated prefixes in d's latest responses.
func (d *Daemon) Own() []netip.Prefix {
	var out []netip.Prefix
	for _, p := range d.processes {
		p.mu.Lock()
		out = slices.AppendSeq(out, maps.Keys(p.has))
		p.mu.Unlock()
	}
	return out
}
