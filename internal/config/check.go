package config

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"rhid/checks"
	"rhid/checks/haproxy"
	"rhid/checks/host"
	"rhid/checks/probe"
	"rhid/internal/config/strict"
)

// UnmarshalNode decodes a check: the keys that all types share, and those of its own type. A named check
// may be a composition instead.
func (c *Check) UnmarshalNode(d *strict.Decoder, n *strict.Node) {
	if isGroup(n) {
		c.Group = new(Group)
		d.DecodeFields(n, false, c.Group)
		return
	}
	var typ checks.Type
	known := false
	if name := n.Get("type"); name != nil {
		typ, known = TypeOf(strict.Keyword(name.Text, typeNames()))
	}
	if !known {
		d.DecodeFields(n, true, c)
		if c.Type != "" {
			d.Errorf(n.Get("type"), "%q is not a check type; the types are %s%s",
				c.Type, strings.Join(typeNames(), ", "), strict.DidYouMean(c.Type, typeNames()))
		}
		return
	}
	c.Options = typ.New()
	d.DecodeFields(n, false, c, c.Options)
	c.Type = typ.Name
	c.adaptOptionDefaults(n)
}

// Types returns all check types, in the order of the manual.
func Types() []checks.Type { return slices.Concat(probe.Types(), haproxy.Types(), host.Types()) }

var typeTable = sync.OnceValue(Types) //nolint:gochecknoglobals // a constant

// TypeOf finds a check type by its name.
func TypeOf(name string) (checks.Type, bool) {
	typ, known := named(typeTable(), name, typeName)
	return *typ, known
}

func typeName(t *checks.Type) string { return t.Name }

// NeedsTarget returns the kind of target that the check needs.
func (c *Check) NeedsTarget() checks.TargetKind {
	typ, _ := TypeOf(c.Type)
	return typ.NeedsTarget(c.Options)
}

func typeNames() []string { return names(typeTable(), typeName) }

// UnmarshalNode decodes the name of a check, an inline check, or a composition.
func (r *CheckRef) UnmarshalNode(d *strict.Decoder, n *strict.Node) {
	switch {
	case n.Kind != strict.Map:
		d.Decode(n, &r.Name)
	case isGroup(n):
		r.Group = new(Group)
		d.DecodeFields(n, false, r.Group)
	default:
		r.Inline = new(Check)
		r.Inline.UnmarshalNode(d, n)
	}
}

// isGroup reports whether a mapping is a composition rather than a check.
func isGroup(n *strict.Node) bool {
	return n.Get("type") == nil &&
		slices.ContainsFunc([]string{"all", "any", "at_least", "of", "score"}, func(key string) bool { return n.Get(key) != nil })
}

// UnmarshalNode decodes a server's address, or the server as a mapping.
func (s *Server) UnmarshalNode(d *strict.Decoder, n *strict.Node) {
	if n.Kind == strict.Map {
		d.DecodeFields(n, false, s)
		return
	}
	s.Weight = 1
	d.Decode(n, &s.Address)
}

// Check is a named or inline check. Its mapping holds both the keys that all types share and the options
// of its type (checks.Options).
type Check struct {
	// This selects what the check does, and which further keys it has. The [index](#index) lists the types.
	Type          string `yaml:"type" required:"true"`
	checks.Timing `yaml:",inline"`

	// This judges the last few results together (N of M), in place of `fall` and `rise`. It catches a server that fails often, but
	// seldom several times in a row.
	Window *checks.Window `yaml:"window"`

	// The check also goes down when its share of successes is too low over a longer time. Passive checks, which watch real traffic,
	// are judged in this way.
	Rate *checks.Rate `yaml:"rate"`

	// The check becomes degraded when its answers are correct but slow. [`services.degraded`](#servicesdegraded) says what follows
	// from that.
	Latency *checks.Latency `yaml:"latency"`

	// This lets the successes of a passive check mark a service as up. By default such a check can only take it down.
	MayRaise bool `yaml:"may_raise"`

	// This says whether the check tests something on this node (`local`) or something that all nodes use (`shared`).
	// [`cluster.max_withdrawals`](#clustermax_withdrawals) limits only shared failures. With `auto`, a failure is shared if all
	// nodes have it at once.
	Dependency checks.Dependency `yaml:"dependency" default:"auto" enum:"auto,local,shared"`

	// The check tests this target instead of each of [`services.servers`](#servicesservers). `self:443` means that port at the
	// node's own address, so a server that listens only on the VIP does not answer there.
	Address string `yaml:"address"`

	// If the target is a host name, `first` tries its addresses in turn and is content with one. `all` tests each of them.
	Resolve string `yaml:"resolve" default:"first"`

	// With `resolve: all`, this many of the name's addresses must pass. By default all must.
	ResolveMin checks.Quorum `yaml:"resolve_min"`

	// The check sends from this local address. By default the kernel chooses one.
	Source netip.Addr `yaml:"source"`

	// The check sends through this interface (`SO_BINDTODEVICE`), whatever the routing table prefers. Use it to test one particular
	// uplink.
	Interface string `yaml:"interface"`

	// The check reaches its target in this [VRF](../how-to/vrf.md); write `default` for the default one. Without the key, it uses
	// the VRF that has the target's address, or else the node's.
	VRF string `yaml:"vrf"`

	// The check's packets carry this firewall mark (`SO_MARK`), which `ip rule` and nftables can match. With 0, the default, they
	// have none.
	Mark uint32 `yaml:"mark"`

	// Each connection begins with a PROXY protocol header of this version. Set it if the listener demands one, as with HAProxy's
	// `accept-proxy`. By default no header is sent.
	ProxyProtocol string `yaml:"proxy_protocol" enum:"v1,v2"`

	// A run that fails counts as a success, and one that succeeds as a failure.
	Invert bool `yaml:"invert"`

	// While this file exists, the check is under maintenance, so a script can move a service by creating it. `{target}` in the path
	// stands for the checked address, which gives each server its own file.
	MaintenanceFile string `yaml:"maintenance_file"`

	// With `standby`, a node under maintenance hands the service over, unless no other can serve. With `withdraw`, it withdraws the
	// route even then.
	Maintenance string `yaml:"maintenance" default:"standby" enum:"standby,withdraw"`

	// This lets the check's target be one of rhid's own VIPs. rhid otherwise refuses that, because a standby would test the active
	// node instead of itself.
	AllowVIP bool `yaml:"allow_vip"`

	// rhid reads the accept queue of a TCP server on this host, to tell a full server from a hung one. A full server is only
	// degraded and keeps its route, because the load would fill the next node too. A hung server is down. By default this is on if
	// the check connects to `self`, a loopback address, a VIP, a node's address or a container on a default network.
	WatchBacklog bool `yaml:"watch_backlog"`

	// With `watch_backlog`, state here how many connections the server can hold. From three quarters of that, a wrong answer means
	// that it is full, not broken. For nginx, use `worker_processes` times `worker_connections`.
	ConnectionLimit int `yaml:"connection_limit" min:"0" max:"1000000000"`

	Options checks.Options `yaml:",inline"` // specific to the type

	Group *Group `yaml:"-"` // set, in place of everything else, in a named composition
}

// Servers is a pool of servers behind a service.
type Servers struct {
	// Write each server as `address:port`, or as a mapping if it needs a weight or is a backup. `self` stands for the node's own
	// address.
	Addresses []Server `yaml:"addresses" required:"true"`

	// The service is up while the weights of its healthy servers add up to this number, or to this percentage of the total.
	MinHealthy checks.Quorum `yaml:"min_healthy" default:"1"`

	// After a failure, the service needs this much healthy weight to come up again. The default is `min_healthy`; a higher value
	// keeps it from flapping at the threshold.
	RecoverHealthy checks.Quorum `yaml:"recover_healthy"`

	// A recovered server counts only when it has been up for this long. Match it to HAProxy's `slowstart`. By default it counts at
	// once.
	SlowStart time.Duration `yaml:"slow_start" max:"24h"`
}

// Server is one server of a pool, written as its address or as a mapping.
type Server struct {
	// This is the server's `address:port`, or only its address for a check that needs no port. `self` stands for the node's own
	// address.
	Address string `yaml:"address" required:"true"`

	// The server counts this much towards [`services.servers.min_healthy`](#servicesserversmin_healthy).
	Weight int `yaml:"weight" default:"1" min:"1" max:"1000"`

	// The server counts only while too few of the others are up. The service is then degraded.
	Backup bool `yaml:"backup"`
}

// CheckRef is the name of a check, an inline check, or a composition.
type CheckRef struct {
	Name   string
	Inline *Check
	Group  *Group
}

// Group combines named checks. One of all, any, at_least and score is set.
type Group struct {
	// The composition is up while all these members are up. Each member is the name of a check, or a further composition.
	All []CheckRef `yaml:"all"`

	// The composition is up while at least one of these members is up.
	Any []CheckRef `yaml:"any"`

	// The composition is up while this number or percentage of the members in `of` are up.
	AtLeast checks.Quorum `yaml:"at_least"`

	// These are the members that `at_least` counts.
	Of []CheckRef `yaml:"of"`

	// This gives each member a weight, and judges by the share of the total weight that is up.
	Score *Score `yaml:"score"`
}

// Score combines checks by weight, with two thresholds.
type Score struct {
	// The composition comes up when its passing members have at least this percentage of the total weight.
	Up int `yaml:"up" required:"true" min:"1" max:"100"`

	// The composition goes down below this percentage. Between `down` and `up` it keeps its state, so that it does not flap.
	Down int `yaml:"down" required:"true" min:"1" max:"100"`

	// These are the members, each with its weight.
	Of []Scored `yaml:"of" required:"true"`
}

// Scored is one weighted check of a Score.
type Scored struct {
	// This is the name of a health check, or a further composition.
	Check CheckRef `yaml:"check" required:"true"`

	// The member adds this much to the score while it is up.
	Weight int `yaml:"weight" default:"1" min:"1" max:"1000"`
}

// Leaf is a check that a service uses.
type Leaf struct {
	Name        string // an inline check takes the service's name
	Check       *Check
	OverServers bool // runs once for each of the service's servers, instead of once for the node
	Targets     []string
}

// Leaves returns the checks of a service, each once, in the order of the file.
func (c *Config) Leaves(s *Service) []Leaf {
	var out []Leaf
	s.Check.each(func(r *CheckRef) {
		name, check := c.CheckOf(s, r)
		if check == nil || slices.ContainsFunc(out, func(l Leaf) bool { return l.Name == name }) {
			return
		}
		leaf := Leaf{Name: name, Check: check, OverServers: s.probesEachServer(check), Targets: []string{check.Address}}
		if leaf.OverServers {
			leaf.Targets = names(s.Servers.Addresses, func(srv *Server) string { return srv.Address })
		}
		out = append(out, leaf)
	})
	return out
}

// CheckOf returns the name and the check of a reference that is not a group. The check is nil only if
// validation failed.
func (c *Config) CheckOf(s *Service, r *CheckRef) (string, *Check) {
	return cmp.Or(r.Name, s.Of()), c.CheckOfRef(r)
}

// probesEachServer reports whether a check runs for each of the service's servers. It does if it takes a target and
// has no address of its own.
func (s *Service) probesEachServer(c *Check) bool {
	if s.Servers == nil || c.Address != "" || c.Options == nil {
		return false
	}
	typ, _ := TypeOf(c.Type)
	return c.NeedsTarget() != checks.TargetNone && !typ.PerService
}

// each visits the references that are not groups, in the order of the file.
func (r *CheckRef) each(visit func(*CheckRef)) {
	if r.Group == nil {
		visit(r)
		return
	}
	for _, member := range r.Group.Members() {
		member.each(visit)
	}
}

// Members returns the operands of a group.
func (g *Group) Members() []*CheckRef {
	var out []*CheckRef
	for _, list := range [][]CheckRef{g.All, g.Any, g.Of} {
		for i := range list {
			out = append(out, &list[i])
		}
	}
	if g.Score != nil {
		for i := range g.Score.Of {
			out = append(out, &g.Score.Of[i].Check)
		}
	}
	return out
}

// Term converts a composition for evaluation. leaf converts each reference that is not a group.
func (r *CheckRef) Term(leaf func(*CheckRef) checks.Term) (out checks.Term) {
	g := r.Group
	switch {
	case g == nil:
		return leaf(r)
	case g.All != nil:
		out.Op = checks.OpAll
	case g.Any != nil:
		out.Op = checks.OpAny
	case g.Score != nil:
		out.Op = checks.OpScore
		out.Up = g.Score.Up
		out.Down = g.Score.Down
	default:
		out.Op = checks.OpAtLeast
		out.Need = g.AtLeast
	}
	for i, member := range g.Members() {
		t := member.Term(leaf)
		if g.Score != nil {
			t.Weight = g.Score.Of[i].Weight
		}
		out.Of = append(out.Of, t)
	}
	return out
}

// Rules returns the check's window, rate and latency rules.
func (c *Check) Rules() checks.Rules {
	return checks.Rules{
		Window:  *cmp.Or(c.Window, new(checks.Window)),
		Rate:    *cmp.Or(c.Rate, new(checks.Rate)),
		Latency: *cmp.Or(c.Latency, new(checks.Latency)),
	}
}

// mayUseTCP reports whether the check can open a TCP connection. That includes the types whose address is a URL, and
// those with a choice of transports.
func (c *Check) mayUseTCP() bool {
	probes := slices.ContainsFunc(slices.Concat(probe.Types(), haproxy.Types()), func(t checks.Type) bool { return t.Name == c.Type })
	return probes && !slices.Contains([]string{"udp", "icmp", "radius", "bfd", "report"}, c.Type)
}
