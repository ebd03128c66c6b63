// Package model is a configuration as one node runs it: its services, checks
// and links, the settings of what stands around the event loop, and what is
// wanted of each VIP. It knows no state, and a Model never changes once built.
package model

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"rhid/announce"
	"rhid/checks"
	"rhid/internal/config"
	"rhid/services"
)

// Names of the route targets, as in a service's via.
const (
	ViaBGP    = "bgp"
	ViaKernel = "kernel"
)

// Model is a configuration as one node runs it.
type Model struct {
	Config        *config.Config
	Digest        string
	Self          config.Node
	Nodes         []services.Node
	Limited       bool       // a node's capacity is limited
	Services      []*Service // those whose order names this node, in configured order
	Specs         []checks.Spec
	Groups        []config.ServiceGroup
	Links         []*Link
	Overload      string // ID of the check that says whether this node is overloaded, empty for none
	MinNeighbours int    // BGP sessions without which the node's routes do not get out

	Backends
	Routers  []*Router  // those of BGP
	Unusable []Unusable // routers known by an interface that are no neighbours yet

	asn     uint32
	decide  []services.Service
	at      map[string]int // place in decide, by name
	recipes []recipe       // how to recreate each of Specs
	extra   Extra

	groupMembers map[string][]string      // services and parts, by group
	fingerprints map[*config.Check]string // cached, because thousands of services may share a check
}

// Extra is what a node's model depends on besides the configuration.
type Extra struct {
	Found  []Found         // routers that are known by an interface, in the order in which they were found
	Holds  map[string]bool // services that the node announces, in which it has a part though their order no longer names it
	Speaks bool            // BGP runs already, and goes on when the last service leaves

	// Lacking says that a check that lacks a file is made all the same, and fails: no
	// other service waits for that file. A reload is refused in place of that.
	Lacking bool
}

// Service is one service of this node.
type Service struct {
	Name    string
	Conf    *config.Service
	Members []string // IDs of its checks
	Term    checks.Term
	Pool    checks.Pool
	Rules   services.Rules

	GroupChecks []GroupCheck // Members includes their IDs

	model *Model
	ids   map[string][]string // of each check: one for each server, or the node's own
	std   []uint32
	large []announce.LargeCommunity
}

// New builds the model of a node.
func New(cfg *config.Config, node string, extra Extra) (*Model, error) {
	self, ok := cfg.Node(node)
	if !ok {
		return nil, fmt.Errorf("the configuration has no node %q; it has %s (choose one with --node)", node, nodeNames(cfg))
	}
	m := &Model{
		Config: cfg, Digest: cfg.Written.Digest, Self: *self, Nodes: cfg.DecisionNodes(), MinNeighbours: 1,
		asn: cfg.BGP.ASN, decide: cfg.DecisionServices(), at: map[string]int{}, extra: extra,
		fingerprints: map[*config.Check]string{},
	}
	if self.ASN != 0 {
		m.asn = self.ASN
	}
	if site, ok := cfg.Site(self.Site); ok {
		m.MinNeighbours = max(1, site.MinNeighbours)
	}
	m.Limited = slices.ContainsFunc(m.Nodes, func(n services.Node) bool { return n.Capacity > 0 })
	for i, s := range m.decide {
		m.at[s.Name] = i
	}
	m.indexGroups()
	specs := map[string]bool{}
	parts := cfg.Parts()
	var errs []error
	for i := range parts {
		if err := m.addService(&parts[i], specs); err != nil {
			errs = append(errs, fmt.Errorf("service %s: %w", parts[i].Name, err))
		}
	}
	if err := m.addLinks(specs); err != nil {
		errs = append(errs, fmt.Errorf("links and overload: %w", err))
	}
	if errs != nil {
		return nil, errors.Join(errs...)
	}
	m.Kernel = m.kernel()
	return m, m.addBGP()
}

func nodeNames(cfg *config.Config) string {
	names := make([]string, len(cfg.Nodes))
	for i, n := range cfg.Nodes {
		names[i] = n.Name
	}
	return strings.Join(names, ", ")
}

func (m *Model) addService(c *config.Service, specs map[string]bool) error {
	if !slices.Contains(c.Order, m.Self.Name) && !m.extra.Holds[c.Name] {
		return nil
	}
	for _, p := range c.VIPs {
		if why := m.Config.Refuses(&m.Self, p); why != "" {
			return errors.New(why)
		}
	}
	s := &Service{
		model: m, Name: c.Name, Conf: c,
		Rules: services.Rules{Failback: c.Failback.Mode, Delay: c.Failback.Delay, Damping: c.Damping},
	}
	s.std, s.large = communitiesOf(c.Communities)
	if err := m.addChecks(s, specs); err != nil {
		return err
	}
	if err := m.addGroupChecks(s, specs); err != nil {
		return err
	}
	m.Services = append(m.Services, s)
	return nil
}

// addChecks makes the checks of a service, but those that another has already.
func (m *Model) addChecks(s *Service, specs map[string]bool) error {
	s.Term, s.Pool = m.compositionOf(s.Conf)
	s.ids = map[string][]string{}
	for _, leaf := range m.Config.Leaves(s.Conf) {
		for _, t := range leaf.Targets {
			spec, err := m.newSpec(leaf.Name, leaf.Check, t, s.Name)
			if err != nil {
				return err
			}
			s.ids[leaf.Name] = append(s.ids[leaf.Name], spec.ID)
			s.Members = append(s.Members, spec.ID)
			if !specs[spec.ID] {
				specs[spec.ID] = true
				m.Specs = append(m.Specs, spec)
			}
		}
	}
	return nil
}

// Check is the ID of a server's check, or of the node's own where server is below 0.
func (s *Service) Check(name string, server int) string { return s.ids[name][max(server, 0)] }

// Ordered says whether the service's order names this node.
func (s *Service) Ordered() bool { return slices.Contains(s.Conf.Order, s.model.Self.Name) }

// OwnTarget puts the node's own address in the place of the host self, so that
// one configuration lets every node check its own load balancer.
func (m *Model) OwnTarget(target string) string {
	switch port, ok := strings.CutPrefix(target, "self:"); {
	case ok:
		return net.JoinHostPort(m.Self.Address.String(), port)
	case target == "self":
		return m.Self.Address.String()
	default:
		return target
	}
}

// vips returns the VIPs of this node's services, of those via a target unless empty.
func (m *Model) vips(via string) []netip.Prefix {
	var out []netip.Prefix
	for _, s := range m.Services {
		if via == "" || slices.Contains(s.Conf.Via, via) {
			out = append(out, s.Conf.VIPs...)
		}
	}
	return out
}
