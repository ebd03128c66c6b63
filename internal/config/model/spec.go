package model

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/checks"
	"rhid/checks/host"
	"rhid/internal/config"
	"rhid/internal/sys/secret"
)

// recipe has what is needed to create the spec of a check, so that further instances can be created later.
type recipe struct {
	name    string
	check   *config.Check
	target  string
	service string
	vrf     string
	id      string // ID of the resulting spec

	isDryRun bool // The prober never runs, and this host may lack its secrets.

	fingerprint string             // of check
	clients     checks.ClientPorts // nil unless a service uses the check to judge its proxy
}

func (m *Model) newSpec(name string, c *config.Check, target, service string) (checks.Spec, error) {
	r := recipe{name: name, check: c, target: m.OwnTarget(target), service: service}
	r.vrf = m.vrfOfTarget(c, r.target)
	if m.extra.dryRun != nil {
		return m.extra.dryRun.spec(&r, trial{check: c, target: target, selfIPv4: m.Self.Address.Unmap().Is4()})
	}
	if m.fingerprints[c] == "" {
		m.fingerprints[c] = c.Fingerprint()
	}
	r.fingerprint = m.fingerprints[c]
	if ports := m.clientPorts[c]; ports != nil {
		r.clients = ports
	}
	spec, err := r.make(m.extra.Lacking)
	r.id = spec.ID
	m.recipes = append(m.recipes, r)
	return spec, err
}

// addClientPorts tells a check of this host's HAProxy where the clients of one of its services arrive.
func (m *Model) addClientPorts(c *config.Check, s *config.Service) {
	if c.Type != "haproxy" || c.Invert {
		return
	}
	if m.clientPorts[c] == nil {
		m.clientPorts[c] = host.NewClientPorts(m.host, m.extra.FreeMoves)
	}
	m.clientPorts[c].AddService(s.Name, s.VIPs, s.Ports)
}

// vrfOfTarget returns the VRF in which a check probes its target. Unless the check sets one, a target on this host is
// probed in the VRF that has its address.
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
	t.Clients = r.clients
	if r.target != "" || c.VRF != "" { // without either, it is unknown where a command connects to
		t.VRF = r.vrf
	}
	common := checks.Common{
		ResolveAll: c.Resolve == "all", ResolveMin: c.ResolveMin, Invert: c.Invert,
		MaintenanceFile: strings.ReplaceAll(c.MaintenanceFile, "{target}", r.target),
	}
	if c.WatchBacklog {
		common.Guard = host.Backlog{ConnectionLimit: c.ConnectionLimit, ConnectsOnly: c.ConnectsOnly()}.NewGuard()
	}
	typ, _ := config.TypeOf(c.Type)
	prober := func() (checks.Prober, error) {
		if r.isDryRun {
			return typ.NewProber(c.Options, t, common)
		}
		return newProberWithSecrets(typ, c.Options, t, common)
	}
	p, err := prober()
	if err != nil && allowMissingFiles {
		p = checks.Later(prober)
		err = nil
	}
	if err != nil {
		return checks.Spec{}, &checkError{r.name, err}
	}
	sum := sha256.Sum256([]byte(r.fingerprint + "|" + r.target))
	return checks.Spec{
		ID: r.specID(), Name: r.name, Type: c.Type, Target: r.target, Key: hex.EncodeToString(sum[:8]), Prober: p, Passive: typ.Passive,
		Timing: c.Timing, Rules: c.Rules(),
	}, nil
}

// newProberWithSecrets reads the files that the options refer to, and creates a prober whose results quote no secret.
func newProberWithSecrets(typ checks.Type, written checks.Options, t checks.Target, common checks.Common) (checks.Prober, error) {
	options, err := secret.Resolve(written)
	if err != nil {
		return nil, err
	}
	common.Redactor = secret.NewRedactor(secret.Values([]checks.Options{written, options}), config.ReadFile)
	p, err := typ.NewProber(options, t, common)
	return p, common.Redactor.Error(err)
}

// isCalled reports whether a name selects the check. The name link:NAME selects each check of that link's composition.
func (r *recipe) isCalled(name string) bool {
	return r.name == name || strings.HasPrefix(r.name, name+":")
}

func (r *recipe) specID() string {
	typ, _ := config.TypeOf(r.check.Type)
	switch {
	case typ.PerService:
		return r.name + "@" + r.service
	case r.target != "":
		return r.name + "@" + r.target
	}
	return r.name
}

// checkError is the reason why a check cannot be created.
type checkError struct {
	name string
	err  error
}

func (e *checkError) Error() string { return "check " + e.name + ": " + e.err.Error() }
func (e *checkError) Unwrap() error { return e.err }

func newTarget(c *config.Check, target string) (checks.Target, error) {
	t := checks.Target{}
	if target != "" {
		var err error
		if t, err = config.ParseTarget(c.NeedsTarget(), target); err != nil {
			return t, fmt.Errorf("target %s: %w", target, err)
		}
	}
	t.Source = c.Source
	t.Device = c.Interface
	t.Mark = c.Mark
	t.Limit = c.Timeout
	t.ProxyProtocol = map[string]byte{"v1": 1, "v2": 2}[c.ProxyProtocol]
	if addr, err := netip.ParseAddr(c.Resolve); err == nil {
		t.Addr = addr.Unmap()
	}
	return t, nil
}

// NewSpecs creates new instances of the checks with a name, or of the one with an ID, which can run beside the
// scheduled ones. It includes a check that no service uses yet. The name of a composition stands for its checks.
func (m *Model) NewSpecs(name string) ([]checks.Spec, error) {
	if ref := m.Config.RefTo(name); ref.Group != nil {
		var all []checks.Spec
		for _, leaf := range m.Config.Leaves(&config.Service{Check: ref}) {
			specs, err := m.NewSpecs(leaf.Name)
			if err != nil {
				return nil, err
			}
			all = append(all, specs...)
		}
		return all, nil
	}
	recipes := slices.DeleteFunc(slices.Clone(m.recipes), func(r recipe) bool {
		return !r.isCalled(name) && !strings.HasPrefix(name, r.name+"@")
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
		named := spec.ID == name || r.isCalled(name)
		if named && !slices.ContainsFunc(specs, func(s checks.Spec) bool { return s.ID == spec.ID }) {
			specs = append(specs, spec)
		}
	}
	return specs, nil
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
