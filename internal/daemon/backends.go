package daemon

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/announce"
	"rhid/announce/bgp"
	"rhid/announce/kernel"
	"rhid/announce/kernel/readback"
	"rhid/checks"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/sys/beat"
)

// Parts replaces the daemon's backends. A daemon with replaced backends has no BFD, router discovery, DNS feed or
// notifications. In a simulation it has no control socket or HTTP endpoint either.
type Parts struct {
	Kernel    Kernel
	Speaker   Speaker
	Checks    Checks               // the health checks of a simulation; shadow mode runs the real ones
	Transport memberlist.Transport // carries the gossip; nil means UDP and TCP
	Random    rand.Source          // the gossip's random numbers; see cluster.Settings
	Probes    pathprobe.Network    // nil for no path probes
	Clients   Clients              // nil if the clients cannot be watched
	Forwarder Forwarder            // required
	LAN       netip.Prefix         // see model.Extra
	Phase     beat.Phase           // when the periodic jobs run; replaces the phase derived from the node's name
}

// Kernel is the network of the host; see kernel.World.
type Kernel interface {
	Addresses() announce.Target
	Routes() announce.Target
	Sighted() <-chan struct{}
	Sightings() (kernel.Sightings, error)
	Alone() []readback.Alone
	Configure(kernel.Settings)
	KeepLease(ctx context.Context, alive func() bool, first func()) error
	Run(context.Context) error
	Close() error
}

// lsaKeeper is a Kernel that can reach the host's FRR. That of a shadow must not.
type lsaKeeper interface{ KeepFlushedLSAs(until time.Time) }

var _ lsaKeeper = (*kernel.World)(nil)

// Speaker holds the BGP sessions; see bgp.Speaker.
type Speaker interface {
	announce.Target
	Neighbours() []bgp.NeighbourStatus
	ChangedSightings() map[netip.Prefix][]bgp.Sighting
	Sightings() map[netip.Prefix][]bgp.Sighting
	Sighted() <-chan struct{}
	Overlaps() map[netip.Prefix][]bgp.Sighting
	Lost(address netip.Addr, why string)
	Exportable() []netip.Prefix
	Configure(context.Context, bgp.Settings) error
	Run(context.Context) error
	Stop(ctx context.Context, why string) error
}

var (
	_ announce.ChangeReader = (*bgp.Speaker)(nil)
	_ announce.TurnTaker    = (*bgp.Speaker)(nil)
)

// Checks runs the checks; see checks.Runner.
type Checks interface {
	Events() <-chan checks.Event
	Timeouts() <-chan string
	Update([]checks.Spec) error
	Status() []checks.Status
	Recent(id string) []checks.Result
	Expiring() map[string]string
	ProxyServers() map[string]*checks.ProxyServers
	TestServers(id, backend string)
	Feed(id string, c checks.Counts, at time.Time) bool
	Progress() uint64
	Run(context.Context) error
}
