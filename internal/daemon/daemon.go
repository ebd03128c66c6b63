// Package daemon is rhid at run time: one goroutine that owns all state, the
// backends and checks around it, and the order in which they start and stop.
package daemon

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"rhid/announce"
	"rhid/announce/bfd"
	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/dns/latency"
	"rhid/internal/pathprobe"
	"rhid/internal/sys/state"
)

// Options are what a daemon is started with.
type Options struct {
	File    string // the configuration
	Node    string // the node's name in it
	Version string
	Log     *slog.Logger
	Stop    <-chan struct{} // each value asks to stop; the second skips the drain
	Reload  <-chan struct{} // each value asks to read the configuration again
	// Wall is the wall clock that other nodes compare with theirs; nil is
	// time.Now. Nothing is decided by it.
	Wall func() time.Time
	// Guard is the command line of a process that runs kernel.Guard, to which the
	// flags of its settings are added; without one, only the kernel itself takes
	// routes out when the lease lapses.
	Guard []string
	// Parts are in place of the host's own, for simulations; nil is those of the host.
	Parts *Parts
	// Shadow runs checks, gossip and elections, and compares them with what the hosts do. It changes nothing.
	Shadow bool

	Config      *config.Config // to start with; nil loads File
	FileError   error          // why Config is the last good copy and not File
	LastGoodDir string         // where that copy is kept; empty keeps none
}

// Daemon is one running daemon.
type Daemon struct {
	opts         Options
	parts        *Parts       // of a simulation or a shadow; nil if the daemon acts on its host
	shadow       *shadowWatch // nil unless opts.Shadow
	log          *slog.Logger
	journal      *events
	notices      notices
	copy         chan struct{} // receives a value when another node has something for the journal
	overrideSeen atomic.Bool   // a peer has sent an override since the journals were last fetched
	copying      sync.Map      // by node: the semaphore of copyJournal
	notify       *notifier
	runner       Checks
	announcer    *announce.Announcer
	forwarder    Forwarder
	speaker      Speaker      // nil without BGP
	bfd          *bfd.Speaker // nil without BGP
	pulse        *pulse       // what BFD vouches for
	world        Kernel
	cluster      *cluster.Cluster  // nil with a single node
	prober       *pathprobe.Prober // nil without path probes
	clients      Clients           // likewise
	probeHost    *pathprobe.Host   // nil in a simulation too
	hostWatch    hostWatch
	drains       *singleNodeDrainStore // nil in a cluster
	state        *state.Dir
	lastGood     *lastGoodStore
	reloads      reloadState
	drillMu      sync.Mutex // makes checking and writing a drill's intent one step
	endpoints    []*endpoint
	loop         *loop
	closers      *teardown
	turns        atomic.Uint64                       // of the loop
	reported     atomic.Pointer[map[string][]string] // see model.Reported; of the model in force
	latency      atomic.Pointer[latency.Coordinator] // nil unless a name prefers latency
	stopBy       time.Time                           // when the end must be over; set by the loop
}

var errEnded = errors.New("the daemon is shutting down")

// inLoop runs f in the event loop, and returns what it does.
func (d *Daemon) inLoop(ctx context.Context, f func(*loop) error) error {
	done := make(chan error, 1)
	select {
	case d.loop.ask <- func() { done <- f(d.loop) }:
		return <-done
	case <-d.loop.stopped:
		return errEnded
	case <-ctx.Done():
		return ctx.Err()
	}
}
