package config

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"rhid/checks"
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
}

// Types returns all check types, in the order of the manual.
func Types() []checks.Type { return append(probe.Types(), host.Types()...) }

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
	Type            string `yaml:"type" required:"true" doc:"the check type"`
	checks.Timing   `yaml:",inline"`
	Window          *checks.Window    `yaml:"window" doc:"N of M, in place of fall and rise"`
	Rate            *checks.Rate      `yaml:"rate" doc:"down also when too small a share of the results succeeds"`
	Latency         *checks.Latency   `yaml:"latency" doc:"degraded when successes take too long for too long"`
	MayRaise        bool              `yaml:"may_raise" doc:"for passive checks: successes count as up"`
	Dependency      checks.Dependency `yaml:"dependency" default:"auto" enum:"auto,local,shared" doc:"failure scope: this node or all"`
	Address         string            `yaml:"address" doc:"the target, in place of the service's servers; self is the node"`
	Resolve         string            `yaml:"resolve" default:"first" doc:"which of a name's addresses to check: first or all"`
	ResolveMin      checks.Quorum     `yaml:"resolve_min" doc:"with resolve all: how many of the addresses must answer; all by default"`
	Source          netip.Addr        `yaml:"source" doc:"source address of probes"`
	Interface       string            `yaml:"interface" doc:"interface probes leave by (SO_BINDTODEVICE), whatever the routing table says"`
	VRF             string            `yaml:"vrf" since:"0.5" doc:"VRF of the target, or default; see docs/how-to/vrf.md"`
	Mark            uint32            `yaml:"mark" doc:"firewall mark of the probes' packets, for ip rule and nftables (SO_MARK); 0 is none"`
	ProxyProtocol   string            `yaml:"proxy_protocol" since:"0.5" enum:"v1,v2" doc:"PROXY header for each connection; none by default"`
	Invert          bool              `yaml:"invert" doc:"a probe that fails is a success, and one that succeeds a failure"`
	MaintenanceFile string            `yaml:"maintenance_file" doc:"while this file exists the check is under maintenance"`
	Maintenance     string            `yaml:"maintenance" default:"standby" enum:"standby,withdraw" doc:"action during maintenance"`
	AllowVIP        bool              `yaml:"allow_vip" doc:"let the probe go to one of rhid's own VIPs"`
	WatchBacklog    bool              `yaml:"watch_backlog" since:"0.5" doc:"for a TCP server on this host: full is degraded, hung is down"`
	ConnectionLimit int               `yaml:"connection_limit" since:"0.6" min:"0" max:"1000000000" doc:"near it, a wrong answer means full"`

	Options checks.Options `yaml:",inline"` // specific to the type

	Group *Group `yaml:"-"` // set, in place of everything else, in a named composition
}

// Servers is a pool of servers behind a service.
type Servers struct {
	Addresses      []Server      `yaml:"addresses" required:"true" doc:"address:port, or a mapping with weight and backup; self is the node"`
	MinHealthy     checks.Quorum `yaml:"min_healthy" default:"1" doc:"how many must be up, by weight: a number or a percentage"`
	RecoverHealthy checks.Quorum `yaml:"recover_healthy" doc:"how many must be up to come back; min_healthy by default"`
	SlowStart      time.Duration `yaml:"slow_start" max:"24h" doc:"a server that was down counts only when it has been up this long"`
}

// Server is one server of a pool, written as its address or as a mapping.
type Server struct {
	Address string `yaml:"address" required:"true" doc:"address:port, or address for checks without a port; self is the node's own address"`
	Weight  int    `yaml:"weight" default:"1" min:"1" max:"1000" doc:"weight towards min_healthy"`
	Backup  bool   `yaml:"backup" doc:"counts only while fewer than min_healthy others are up; the service is then degraded"`
}

// CheckRef is the name of a check, an inline check, or a composition.
type CheckRef struct {
	Name   string
	Inline *Check
	Group  *Group
}

// Group combines named checks. One of all, any, at_least and score is set.
type Group struct {
	All     []CheckRef    `yaml:"all" doc:"names of checks, or compositions, that must all be up"`
	Any     []CheckRef    `yaml:"any" doc:"checks of which at least one must be up"`
	AtLeast checks.Quorum `yaml:"at_least" doc:"how many of those in of must be up: a number or a percentage"`
	Of      []CheckRef    `yaml:"of" doc:"what at_least counts"`
	Score   *Score        `yaml:"score" doc:"up and down by the weight of what is up"`
}

// Score combines checks by weight, with two thresholds.
type Score struct {
	Up   int      `yaml:"up" required:"true" min:"1" max:"100" doc:"up when what is up has this percentage of the weight, or more"`
	Down int      `yaml:"down" required:"true" min:"1" max:"100" doc:"down below this percentage; in between it stays what it was"`
	Of   []Scored `yaml:"of" required:"true" doc:"the weighted checks"`
}

// Scored is one weighted check of a Score.
type Scored struct {
	Check  CheckRef `yaml:"check" required:"true" doc:"name of a check, or a composition"`
	Weight int      `yaml:"weight" default:"1" min:"1" max:"1000" doc:"its weight"`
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
	probes := slices.ContainsFunc(probe.Types(), func(t checks.Type) bool { return t.Name == c.Type })
	return probes && !slices.Contains([]string{"udp", "icmp", "radius", "bfd", "report"}, c.Type)
}
