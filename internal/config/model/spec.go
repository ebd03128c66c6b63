package model

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"rhid/checks"
	"rhid/checks/host"
	"rhid/internal/config"
)

type recipe struct {
	name    string
	check   *config.Check
	target  string
	service string
	vrf     string
	id      string // ID of the resulting spec

	fingerprint string // of check
}

func (m *Model) newSpec(name string, c *config.Check, target, service string) (checks.Spec, error) {
	r := recipe{name: name, check: c, target: m.OwnTarget(target), service: service}
	r.vrf = m.vrfOfTarget(c, r.target)
	if m.fingerprints[c] == "" {
		m.fingerprints[c] = c.Fingerprint()
	}
	r.fingerprint = m.fingerprints[c]
	spec, err := r.make(m.extra.Lacking)
	r.id = spec.ID
	m.recipes = append(m.recipes, r)
	return spec, err
}

// vrfOfTarget lets a check of this host's load balancer follow the address that it listens on.
func (m *Model) vrfOfTarget(c *config.Check, target string) string {
	if c.VRF != "" || m.VRF == "" {
		return config.VRFDevice(c.VRF)
	}
	t, _ := config.ParseTarget(c.NeedsTarget(), target) //nolint:errcheck // newTarget reports it
	address, _ := netip.ParseAddr(t.Host)               //nolint:errcheck // a name is not this host's address
	if t.Host == "localhost" {
		address = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return string(m.layout.OfAddress(address, m.VRF))
}

// NewProber returns a prober for a check that shares no state with the one in Specs.
func (m *Model) NewProber(id string) (checks.Prober, error) {
	i := slices.IndexFunc(m.recipes, func(r recipe) bool { return r.id == id })
	if i < 0 {
		return nil, fmt.Errorf("node %s has no check %s", m.Self.Name, id)
	}
	spec, err := m.recipes[i].make(false)
	return spec.Prober, err
}

// make creates the spec. With allowMissingFiles, a missing file fails the check's probes instead of causing an error.
func (r *recipe) make(allowMissingFiles bool) (checks.Spec, error) {
	c := r.check
	t, err := newTarget(c, r.target)
	if err != nil {
		return checks.Spec{}, err
	}
	t.Device = cmp.Or(t.Device, r.vrf)
	if r.target != "" || c.VRF != "" { // otherwise nothing says where a command connects to
		t.VRF = r.vrf
	}
	common := checks.Common{
		ResolveAll: c.Resolve == "all", ResolveMin: c.ResolveMin, Invert: c.Invert,
		MaintenanceFile: strings.ReplaceAll(c.MaintenanceFile, "{target}", r.target),
	}
	if c.WatchBacklog {
		common.Guard = host.Backlog{}
	}
	typ, _ := config.TypeOf(c.Type)
	prober := func() (checks.Prober, error) { return typ.NewProber(c.Options, t, common) }
	p, err := prober()
	if err != nil && allowMissingFiles {
		p, err = checks.Later(prober), nil
	}
	if err != nil {
		return checks.Spec{}, fmt.Errorf("check %s: %w", r.name, err)
	}
	id := r.name
	switch {
	case typ.PerService:
		id += "@" + r.service
	case r.target != "":
		id += "@" + r.target
	}
	sum := sha256.Sum256([]byte(r.fingerprint + "|" + r.target))
	return checks.Spec{
		ID: id, Name: r.name, Type: c.Type, Target: r.target, Key: hex.EncodeToString(sum[:8]), Prober: p, Passive: typ.Passive,
		Timing: c.Timing, Rules: c.Rules(),
	}, nil
}

func newTarget(c *config.Check, target string) (checks.Target, error) {
	t := checks.Target{}
	if target != "" {
		var err error
		if t, err = config.ParseTarget(c.NeedsTarget(), target); err != nil {
			return t, fmt.Errorf("target %s: %w", target, err)
		}
	}
	t.Source, t.Device, t.Mark, t.Limit = c.Source, c.Interface, c.Mark, c.Timeout
	t.ProxyProtocol = map[string]byte{"v1": 1, "v2": 2}[c.ProxyProtocol]
	if addr, err := netip.ParseAddr(c.Resolve); err == nil {
		t.Addr = addr.Unmap()
	}
	return t, nil
}

// NewSpecs creates new instances of the checks with a name, or of the one with an ID, which can run beside the
// scheduled ones. It includes a check that no service uses yet.
func (m *Model) NewSpecs(name string) ([]checks.Spec, error) {
	recipes := slices.DeleteFunc(slices.Clone(m.recipes), func(r recipe) bool {
		return r.name != name && !strings.HasPrefix(name, r.name+"@")
	})
	if c := m.Config.Checks[name]; len(recipes) == 0 && c != nil {
		target := m.OwnTarget(c.Address)
		recipes = append(recipes, recipe{name: name, check: c, target: target, vrf: m.vrfOfTarget(c, target), fingerprint: c.Fingerprint()})
	}
	var specs []checks.Spec
	for _, r := range recipes {
		spec, err := r.make(false)
		if err != nil {
			return nil, err
		}
		named := spec.ID == name || r.name == name
		if named && !slices.ContainsFunc(specs, func(s checks.Spec) bool { return s.ID == spec.ID }) {
			specs = append(specs, spec)
		}
	}
	return specs, nil
}

// Effects of a link that is down, as in its configuration.
const (
	EffectDown    = "down"
	EffectStandby = "standby"
)

// Link is a path that this node depends on.
type Link struct {
	Conf    config.Link
	Members []string // IDs of its checks, one for each address
	Blame   checks.Dependency
}

func (m *Model) addLinks(specs map[string]bool) error {
	for _, c := range m.Config.LinksOf(m.Self.Name) {
		check := m.Config.CheckOfRef(&c.Check)
		l := &Link{Conf: c, Blame: check.Dependency}
		targets := c.Addresses
		if targets == nil {
			targets = []string{check.Address}
		}
		for _, t := range targets {
			spec, err := m.newSpec("link:"+c.Name, check, t, "")
			if err != nil {
				return err
			}
			spec.Rules.Link = c.Rule(check)
			l.Members = append(l.Members, spec.ID)
			m.Specs = append(m.Specs, spec)
		}
		m.Links = append(m.Links, l)
	}
	ref := m.Config.Overload
	if ref == nil {
		return nil
	}
	check := m.Config.CheckOfRef(ref)
	spec, err := m.newSpec(cmp.Or(ref.Name, "overload"), check, check.Address, "")
	if err != nil {
		return err
	}
	m.Overload = spec.ID
	if !specs[spec.ID] { // a service may use it, too
		m.Specs = append(m.Specs, spec)
	}
	return nil
}

// Judge combines the states of a link's checks.
func (k *Link) Judge(of func(id string) checks.Member) (checks.State, string) {
	if len(k.Members) == 1 {
		only := of(k.Members[0])
		return only.State, only.Why
	}
	pool := checks.Pool{Low: checks.Quorum(k.Conf.MinHealthy)}
	for _, id := range k.Members {
		_, target, _ := strings.Cut(id, "@")
		pool.Servers = append(pool.Servers, checks.Server{ID: target})
	}
	each := checks.Term{Op: checks.OpPool, Of: []checks.Term{{Check: k.Conf.Name}}}
	out := checks.NewComposition(each, pool).Judge(func(_ string, i int) checks.Member { return of(k.Members[i]) }, time.Time{})
	return out.State, out.Detail
}

func (m *Model) compositionOf(s *config.Service) (checks.Term, checks.Pool) {
	t := s.Check.Term(func(r *config.CheckRef) checks.Term {
		name, check := m.Config.CheckOf(s, r)
		typ, _ := config.TypeOf(check.Type)
		return checks.Term{
			Check: name, Silent: typ.Passive && !check.MayRaise, Dependency: check.Dependency, Withdraw: check.Maintenance == "withdraw",
		}
	})
	if s.Servers == nil {
		return t, checks.Pool{}
	}
	pool := checks.Pool{Low: s.Servers.MinHealthy, High: s.Servers.RecoverHealthy, SlowStart: s.Servers.SlowStart}
	for _, srv := range s.Servers.Addresses {
		pool.Servers = append(pool.Servers, checks.Server{ID: m.OwnTarget(srv.Address), Weight: srv.Weight, Backup: srv.Backup})
	}
	over := map[string]bool{}
	for _, l := range m.Config.Leaves(s) {
		over[l.Name] = l.OverServers
	}
	return checks.Pooled(t, over), pool
}
