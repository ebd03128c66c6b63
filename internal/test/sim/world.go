package sim

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/failover"
	"rhid/internal/monitoring/report"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// Driver runs rhid on the hosts of a world.
type Driver interface {
	// The world calls these without its lock.
	Start(h *Host)
	Kill(h *Host)
	Stop(h *Host) // gracefully; the driver calls World.PowerOff at the end
	Reload(h *Host) error
	Override(o Override) error
	ChecksChanged(h *Host)
	Status(h *Host, service string) Status
	Assess(h *Host, service string) report.Assessment
	Alarms(h *Host) []control.Alarm

	// The world calls these with its lock, so they must not wait for a daemon.
	RoutesChanged(h *Host, vip *VIP)
	TopologyChanged()
	ServiceProbeArrived(h *Host, packet pathprobe.ServicePacket) // another host's
	HasVIP(h *Host, vip *VIP) bool
}

// Override is an operator override, or its removal.
type Override struct {
	Kind, Subject, Arg string
	Clear              bool
}

// Status is what a node does about a service. It is the zero value if the node is no candidate.
type Status struct {
	Verdict  services.Verdict
	Handover cluster.Handover
	Fitness  services.Fitness
	Code     services.Code

	Verified bool // the node reports that every site reaches the service, and that its ports accept connections

	keepsFailing   bool // brief outages have added up, which pages at once
	awaitsFailback bool // a node will take the service back when its hold-down ends
}

// NewStatus summarises a node's decision and its own state.
func NewStatus(node string, plan *services.Decision, own services.Fitness, handover cluster.Handover) Status {
	s := Status{Verdict: plan.Verdict, Handover: handover, Fitness: own, Code: plan.Reason.Code}
	for i := range plan.Candidates {
		c := &plan.Candidates[i]
		s.awaitsFailback = s.awaitsFailback || c.Returns
		if c.Node == node {
			s.Fitness = c.Fitness // overrides included
		}
	}
	return s
}

// World is a network with its hosts and clients.
//
// Its actions, in faults.go, take the lock. All other methods and fields need it; see Locked.
type World struct {
	Network
	clock

	Hosts []*Host
	VIPs  []*VIP
	// SingleFaultBound is how long a client that could be served may wait after one fault.
	SingleFaultBound time.Duration
	// SharedChecks are the health checks whose failure takes every service of a host down.
	SharedChecks []string
	// Drained has the services that an operator has drained everywhere.
	Drained map[string]bool

	OnRoute  func(RouteChange) // optional: a host has changed a route
	OnTables func()            // optional: the routers' tables may have changed

	onJournal func(*Host, control.Event)    // optional: a bare engine has journaled an event
	onStep    func(*Host, failover.Effects) // optional: a bare engine has returned from Step

	Violations []string // of a test's own invariants

	driver     Driver
	seed       uint64
	rand       *rand.Rand
	began      time.Time
	quorum     bool
	byName     map[string]*Host
	sites      []string
	routers    []string
	neighbours map[string][]string // of each router
	paths      []path
	topology   int // counts the changes of links, filters and hosts

	cut           map[string]bool // sites without their uplink
	silentUplinks map[string]bool // sites whose uplink carries nothing, and still has its sessions
	halvedUplinks map[string]bool // sites whose uplink loses half of the flows
	halvedRouters map[string]bool // routers that lose half of the flows
	noTransit     map[string]bool // routers that forward nothing for a VIP in another site
	stalled       map[string]bool // routers that forward nothing, and keep their sessions
	lanFaults     map[string]lanFault
	uplinkTimers  map[string]*time.Time
	timedOut      map[string]bool // silent uplinks whose sessions have ended
	filters       map[filter]bool
	backdoors     map[filter]bool   // the router has a direct link to the host, and prefers its route at any rank
	gossipDrops   map[[2]*Host]bool // by sender and receiver

	serviceProbesDropped bool
	gatewaysDropProbes   bool
	lineSilent           bool
	wayBackLost          bool                   // no answer gets to the branch at the WAN router
	strangers            map[Stranger]time.Time // since when each kind sends

	clients               []*client
	routeChanges          int
	overrides             map[overrideKey]overrideValue
	faults                []loggedFault
	hasFlapped            bool      // some fault of the run has come and gone
	extraSteps            int       // how many steps a long run allows the engines beyond maxSteps
	independentFaults     int       // if known: one cause, such as a failed database, may strike several hosts
	lastEvent             time.Time // a fault, a repair or a command
	lastFault, lastRepair time.Time
	lastSilentRepair      time.Time // the end of a black hole, of which no node gets a sign
	checksDue             time.Time // when the health checks will have followed the last change of a service
	findings              []Finding
	excusedWaits          []ExcusedWait
	tracedMoves           []tracedMove
	log                   []string

	owner *Host // where another program has the VIPs; nil for nowhere
}

// Host is a machine, with the faults that outlast its daemon.
type Host struct {
	Name, Site string
	Address    netip.Addr
	Config     string // the text of its configuration file
	Sessions   []Session

	On, Stopping bool
	Failed       map[string]bool // services and shared checks
	SpeakerHangs bool            // it has lost its routes and exports none
	BlackHoles   BlackHole

	index   int // in World.Hosts
	router  string
	uplink  netip.Addr // the source of its path probes
	parsed  *config.Config
	inOrder map[string]bool // has a key for each configured service

	paused            bool
	frozen, unplugged bool      // the whole host is silent; only its uplink is. Either keeps its carrier
	noticedAt         time.Time // gossip does not notice its loss before
	timedOut          bool      // its sessions have ended, or not begun, because it is silent or paused
	neverConnected    bool      // since its start
	wrongSignals      WrongSignal
	proxy             proxyState
	lacksSocket       bool // Its proxy runs without the socket that the health check reads.
	servers           proxyServers
	proxyCheckDue     time.Time
	sessionTimer      time.Time
}

// Session is a host's BGP session or OSPF adjacency with one router.
type Session struct {
	Router  netip.Addr
	Down    bool
	Refuses bool // the router takes no route, and the host can tell
	Since   time.Time

	dropped bool // by a fault of the session itself, not by the silence of its host
}

// RouteChange is an announcement, an update or a withdrawal.
type RouteChange struct {
	Host   *Host
	VIP    *VIP
	Attrs  *announce.Attrs // nil for a withdrawal
	Update bool            // the host had announced the VIP already
}

// Options describe a world.
type Options struct {
	Network Network
	Config  string // gives the hosts, their sessions and the VIPs
	Seed    uint64
	Driver  func(*World) Driver
	Bubble  bool // follow the time of the synctest bubble that the caller runs in
}

// New returns a world whose hosts are off.
func New(opts Options) (*World, error) {
	cfg, err := parse(opts.Config)
	if err != nil {
		return nil, err
	}
	w := &World{
		Network: opts.Network, SingleFaultBound: singleFaultBound, Drained: map[string]bool{}, seed: opts.Seed,
		rand: rand.New(rand.NewPCG(opts.Seed, 2)), quorum: cfg.Cluster.Partition == "quorum", byName: map[string]*Host{},
		cut: map[string]bool{}, filters: map[filter]bool{}, backdoors: map[filter]bool{}, gossipDrops: map[[2]*Host]bool{},
		noTransit: map[string]bool{}, halvedUplinks: map[string]bool{}, halvedRouters: map[string]bool{}, lanFaults: map[string]lanFault{},
		silentUplinks: map[string]bool{}, stalled: map[string]bool{}, timedOut: map[string]bool{}, uplinkTimers: map[string]*time.Time{},
		overrides: map[overrideKey]overrideValue{},
	}
	w.now = time.Unix(1_800_000_000+w.rand.Int64N(30), 0)
	if opts.Bubble {
		w.bubble = new(sync.Mutex)
	}
	w.began = w.Now()
	for i := range cfg.Nodes {
		w.addHost(&cfg.Nodes[i], opts.Config, cfg)
	}
	if w.TwoFlows {
		w.SingleFaultBound = max(w.SingleFaultBound, partialLossBound)
	}
	w.SingleFaultBound += w.extraLossTime()
	w.connectRouters()
	parts := cfg.Parts()
	for i := range parts {
		for _, prefix := range parts[i].VIPs {
			vip := newVIP(w, &w.clock, parts[i].Name, prefix)
			vip.history = make([]hostHistory, len(w.Hosts))
			vip.captures = make([]capture, len(w.Hosts))
			w.VIPs = append(w.VIPs, vip)
		}
	}
	w.configureServices(cfg)
	w.driver = opts.Driver(w)
	return w, nil
}

func parse(text string) (*config.Config, error) { return config.Parse("rhid.yaml", []byte(text), nil) }

// serviceConfig is what the oracle needs of a service's configuration.
type serviceConfig struct {
	unit       string // services that move together have the same unit
	order      []string
	ports      []uint16 // the ports that are probed
	announcers int      // 0 for all
	perSite    bool
	grouped    bool
	failback   config.Failback
}

func (w *World) configureServices(cfg *config.Config) {
	for _, s := range cfg.Parts() { //nolint:gocritic // once for each reload
		conf := serviceConfig{unit: s.Name, order: s.Order, announcers: s.AnnouncersN(), perSite: s.Scope == "site", failback: s.Failback}
		for _, port := range s.Ports {
			conf.ports = append(conf.ports, uint16(port)) //nolint:gosec // validated
		}
		for i := range cfg.Groups {
			group := &cfg.Groups[i]
			if !slices.Contains(group.Services, s.Name) {
				continue
			}
			conf.grouped = true
			if group.Colocated() {
				conf.unit = "group:" + group.Name
			}
		}
		for _, vip := range w.VIPs {
			if vip.Service == s.Name {
				vip.conf = conf
			}
		}
	}
}

func (w *World) addHost(node *config.Node, text string, cfg *config.Config) {
	address := node.Address.As4()
	h := &Host{
		Name: node.Name, Site: node.Site, Address: node.Address, Failed: map[string]bool{}, index: len(w.Hosts),
		uplink: netip.AddrFrom4([4]byte{10, 1, address[2], address[3]}),
	}
	for _, router := range cfg.RoutersOf(h.Name) {
		h.Sessions = append(h.Sessions, Session{Router: router.Address})
	}
	if len(h.Sessions) == 0 { // With OSPF, the file need not name the routers.
		for _, last := range []byte{254, 253} {
			h.Sessions = append(h.Sessions, Session{Router: netip.AddrFrom4([4]byte{10, 1, address[2], last})})
		}
	}
	h.configure(text, cfg)
	w.Hosts = append(w.Hosts, h)
	w.byName[h.Name] = h
	if !slices.Contains(w.sites, h.Site) {
		w.sites = append(w.sites, h.Site)
	}
}

func (h *Host) configure(text string, cfg *config.Config) {
	h.Config = text
	h.parsed = cfg
	h.inOrder = map[string]bool{}
	parts := cfg.Parts()
	for i := range parts {
		h.inOrder[parts[i].Name] = slices.Contains(parts[i].Order, h.Name)
	}
}

func (h *Host) String() string {
	if h == nil {
		return "no host"
	}
	return h.Name
}

func (h *Host) linkSilent() bool { return h.frozen || h.unplugged }

// interrupted reports that the routers hear nothing from a host's daemon.
func (h *Host) interrupted() bool { return h.paused || h.linkSilent() }

// Exports reports that a router would take the host's routes, as far as the host can tell.
func (h *Host) Exports() bool {
	return !h.SpeakerHangs && slices.ContainsFunc(h.Sessions, func(s Session) bool { return !s.Down && !s.Refuses })
}

// Host returns the host with a name, or nil.
func (w *World) Host(name string) *Host { return w.byName[name] }

// VIP returns the VIP with an address, or nil.
func (w *World) VIP(address netip.Addr) *VIP {
	for _, vip := range w.VIPs {
		if vip.Prefix.Addr() == address {
			return vip
		}
	}
	return nil
}

// Healthy reports that a service works on a host.
func (w *World) Healthy(h *Host, service string) bool {
	hasFailed := h.Failed[service] || h.servers.failClients()
	return !hasFailed && !slices.ContainsFunc(w.SharedChecks, func(check string) bool { return h.Failed[check] })
}

// works reports that a host serves every client that the routers send to it.
func (w *World) works(h *Host, service string) bool {
	return w.Healthy(h, service) && !h.BlackHoles.harmsClients() && !h.linkSilent() && !w.lacksGateway(h) && !h.servers.behind.isFaulty()
}

// canServe reports that a host could announce a healthy service, whatever becomes of its clients' packets.
func (w *World) canServe(h *Host, service string) bool {
	return h.On && !h.Stopping && !h.interrupted() && w.passesChecks(h, service) && h.Exports()
}

// Able reports that a host is in a service's takeover order, runs, works and can export.
func (w *World) Able(h *Host, service string) bool {
	return h.inOrder[service] && w.canServe(h, service) && w.works(h, service)
}

// HasQuorum is false if `partition: quorum` forbids a host to take a service over.
func (w *World) HasQuorum(h *Host) bool {
	if !w.quorum {
		return true
	}
	reached := 0
	for _, other := range w.Hosts {
		if other.On && !other.paused && w.Connected(h, other) {
			reached++
		}
	}
	return 2*reached > len(w.Hosts)
}

// stateOf returns "off" or "paused" for a host whose daemon cannot answer, and otherwise "". It takes the lock.
func (w *World) stateOf(h *Host) (state string) {
	w.Locked(func() {
		if !h.On {
			state = "off"
		} else if h.paused {
			state = "paused"
		}
	})
	return state
}

// alarms returns the alarm codes of all nodes. It takes the lock.
func (w *World) alarms() (codes []string) {
	for _, h := range w.Hosts {
		if w.stateOf(h) != "" {
			continue
		}
		for _, alarm := range w.driver.Alarms(h) {
			codes = append(codes, alarm.Code)
		}
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

func (w *World) jitter() time.Duration { return time.Duration(w.rand.IntN(200)) * time.Millisecond }

// Tracef adds a line to the trace.
func (w *World) Tracef(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf("%8.3f ", w.Now().Sub(w.began).Seconds())+fmt.Sprintf(format, args...))
}

// Violatef records a broken invariant.
func (w *World) Violatef(format string, args ...any) {
	w.Tracef("VIOLATION: "+format, args...)
	w.Violations = append(w.Violations, w.log[len(w.log)-1])
}

// Trace returns everything that has happened.
func (w *World) Trace() string { return strings.Join(w.log, "\n") }
