// Package daemon runs rhid: the event loop that owns all state, the backends and health checks around it, and their
// start and stop order.
package daemon

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"rhid/announce"
	"rhid/announce/bfd"
	"rhid/announce/gateways"
	"rhid/checks/host"
	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/dns/latency"
	"rhid/internal/monitoring/audit/recording"
	"rhid/internal/monitoring/audit/replication"
	"rhid/internal/observe/addressprobe"
	"rhid/internal/observe/lanwatch"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/observe/standbyprobe"
	"rhid/internal/sys/beat"
	"rhid/internal/sys/conncount"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/state"
)

// Options configures a daemon.
type Options struct {
	File    string // path of the configuration
	Node    string // this node's name in the configuration
	Version string
	Log     *slog.Logger
	Stop    <-chan struct{} // each value requests a stop; the second skips the drain
	Reload  <-chan struct{} // each value requests a reload
	// Wall is the clock that peers compare with theirs to detect skew; nil means time.Now. No decision depends on it.
	Wall func() time.Time
	// Guard is the command line of the process that runs kernel.Guard; the flags for its settings are appended. Without
	// it, only the kernel removes routes when the lease expires.
	Guard []string
	// Parts replaces the backends in simulations; nil uses the host's.
	Parts *Parts
	// Shadow runs checks, gossip and elections, and compares the results with the real active nodes. It changes nothing.
	Shadow bool

	Config      *config.Config // the initial configuration; nil loads File
	FileError   error          // why Config is the last good copy and not File
	LastGoodDir string         // directory of the last good copy; empty disables it
}

// Daemon is one running daemon. The control API's handlers are those of its embedded types.
type Daemon struct {
	*queries
	*commands
	*reloader

	opts      Options
	log       *slog.Logger
	phase     beat.Phase // when, within its period, each periodic job runs
	network   network
	system    system
	hostView  *hostnet.View      // for the client watch, the standby probes and doctor
	freeMoves *host.FreeMoves    // written by the loop, for the health checks
	countNow  chan struct{}      // ends the pause of watchConnections
	counter   *conncount.Counter // of the clients' connections, for the forwarder and the queries
	systemd   *systemd
	stateDir  string
	state     *state.Dir
	closers   *teardown

	runner    Checks
	announcer *announce.Announcer
	forwarder Forwarder
	speaker   Speaker               // nil without BGP
	bfd       *bfd.Speaker          // nil without BGP
	world     Kernel                // the host's addresses and routes
	cluster   *cluster.Cluster      // nil with a single node
	drains    *singleNodeDrainStore // nil in a cluster
	prober    *pathprobe.Prober     // nil without path probes
	standby   *standbyprobe.Prober  // nil without path probes, and in a simulation
	addresses *addressprobe.Prober  // nil without path probes, and in a simulation
	gateways  *gateways.Tracker     // nil without BGP, and with replaced backends
	lan       *lanwatch.Watcher     // nil with replaced backends
	clients   Clients               // nil without path probes

	journal       *events
	journals      *replication.Exchange
	alarms        *recording.AlarmWatch
	states        *recording.StateRecorder
	notifications *notifications
	endpoints     []*endpoint
	answerers     map[string]answerer // by subject

	loop    *loop
	pulse   *pulse                              // the daemon's liveness, on which BFD depends
	turns   atomic.Uint64                       // iterations of the event loop
	latency atomic.Pointer[latency.Coordinator] // nil unless a name prefers latency
}

// loopCaller is the type of Daemon.inLoop, for the parts that have no reference to the Daemon.
type loopCaller func(ctx context.Context, f func(*loop) error) error

// taskStarter runs f until the daemon ends. An error from f ends the daemon.
type taskStarter func(name string, f func(context.Context) error)

var errEnded = errors.New("the daemon is shutting down")

// inLoop runs f in the event loop and returns its error.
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
