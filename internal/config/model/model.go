// Package model derives one node's runtime configuration: its services, checks and links, the settings of
// its backends, and the desired state of each VIP. It holds no runtime state, and a Model never changes
// once built.
package model

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"rhid/announce"
	"rhid/announce/kernel/readback"
	"rhid/checks"
	"rhid/checks/host"
	"rhid/internal/config"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/vrf"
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
	Overload      string   // ID of this node's overload check, or a placeholder for a composition; empty for none
	VRF           vrf.Name // of the sessions, VIPs and probes
	MinNeighbours int      // BGP sessions that the node needs to serve as a first choice

	ComposedOverload *Composed // nil unless overload is a composition

	Backends
	Routers  []*Router  // the BGP neighbours
	Unusable []Unusable // unnumbered routers that are not neighbours yet

	decide  []services.Service
	at      map[string]int // index in decide, by name
	recipes []recipe       // how to recreate each spec in Specs
	extra   Extra
	layout  vrf.Layout // only with a VRF

	groupMembers map[string][]string      // services and parts, by group
	fingerprints map[*config.Check]string // cached, because thousands of services may share a check
	clientPorts  map[*config.Check]*host.ClientPorts
	host         *hostnet.View // It is shared by clientPorts.
}

// Extra is what a node's model depends on besides the configuration.
type Extra struct {
	Found  []Found         // unnumbered routers, in the order of discovery
	Holds  map[string]bool // services that the node announces, kept even if their order no longer names it
	Speaks bool            // the BGP speaker is running, and stays when its last service is removed

	// LAN is the subnet of the node's address. By default, connections are kept only between the nodes in it. See FindLAN.
	LAN netip.Prefix
	// FreeMoves tells the health checks which services would keep their connections in a move. With nil, none would.
	FreeMoves *host.FreeMoves

	RoutingDaemons readback.Discovery // See WithDiscoveredDaemons.

	// Lacking tolerates a check whose file is missing: the check is created in the failed state, so that other services
	// need not wait for the file. A reload leaves Lacking unset, so a missing file refuses the reload.
	Lacking bool
	// AwaitsSecrets tolerates a router's password or BFD key whose file is missing. Such a model is only for a preview.
	AwaitsSecrets bool

	dryRun *dryRun // set by Validate, whose models never run
}

// Service is one service of this node.
type Service struct {
	Name    string
	Conf    *config.Service
	Members []string // IDs of its checks
	Term    checks.Term
	Pool    checks.Pool
	Rules   services.Rules
	// TunnelPeers are the nodes with which this node keeps the service's connections. Without any, every move resets them.
	TunnelPeers []string

	GroupChecks []GroupCheck // Members includes their IDs
	Penalties   []Penalty    // Members includes their IDs

	model  *Model
	kernel *config.Kernel
	ids    map[string][]string       // by check name: one ID for each server, or one for the node
	std    []uint32                  // the standard communities
	large  []announce.LargeCommunity // the large communities
}

// RemoteService returns a service for which this node is no candidate. It has no health checks and no routes.
func (m *Model) RemoteService(conf *config.Service) *Service {
	return &Service{Name: conf.Name, Conf: conf, kernel: &m.Config.Kernel}
}

// New builds the model of a node.
func New(cfg *config.Config, node string, extra Extra) (*Model, error) {
	self, ok := cfg.Node(node)
	if !ok {
		return nil, fmt.Errorf("the configuration has no node %q; it has %s (choose one with --node)", node, strings.Join(cfg.NodeNames(), ", "))
	}
	site, _ := cfg.Site(self.Site)
	m := &Model{
		Config: cfg, Digest: cfg.Written.Digest, Self: *self, Nodes: cfg.DecisionNodes(), MinNeighbours: max(1, site.MinNeighbours),
		decide: cfg.DecisionServices(), at: map[string]int{}, extra: extra,
		fingerprints: map[*config.Check]string{}, clientPorts: map[*config.Check]*host.ClientPorts{},
	}
	m.VRF = vrf.Name(config.VRFDevice(self.VRF, cfg.VRF))
	m.host = hostnet.NewView(m.VRF)
	if m.VRF != "" && extra.dryRun == nil {
		m.layout = vrf.ReadLayout()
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
	if err := m.addLinks(); err != nil {
		errs = append(errs, err)
	}
	if err := m.addOverload(specs); err != nil {
		errs = append(errs, fmt.Errorf("overload: %w", err))
	}
	if errs != nil {
		return nil, errors.Join(errs...)
	}
	m.Kernel = m.kernel()
	return m, m.addBGP()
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
		model: m, kernel: &m.Config.Kernel, Name: c.Name, Conf: c,
		Rules:       services.Rules{Failback: c.Failback.Mode, Delay: c.Failback.Delay, Damping: c.Damping},
		TunnelPeers: m.tunnelPeers(c),
	}
	s.std, s.large = communitiesOf(c.Communities)
	if err := m.addChecks(s, specs); err != nil {
		return err
	}
	if err := errors.Join(m.addGroupChecks(s, specs), m.addPenalties(s, specs)); err != nil {
		return err
	}
	m.Services = append(m.Services, s)
	return nil
}

// addChecks creates the checks of a service, and shares those that exist already.
func (m *Model) addChecks(s *Service, specs map[string]bool) error {
	s.Term, s.Pool = m.compositionOf(s.Conf)
	s.ids = map[string][]string{}
	for _, leaf := range m.Config.Leaves(s.Conf) {
		m.addClientPorts(leaf.Check, s.Conf)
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

// Check returns the ID of a server's check, or of the node's own if server is negative.
func (s *Service) Check(name string, server int) string { return s.ids[name][max(server, 0)] }

// Ordered reports whether the service's order names this node.
func (s *Service) Ordered() bool { return slices.Contains(s.Conf.Order, s.model.Self.Name) }

// OwnTarget replaces the host name self with the node's address, so that one configuration lets every node
// check its own load balancer.
func (m *Model) OwnTarget(target string) string {
	if port, ok := strings.CutPrefix(target, "self:"); ok {
		return net.JoinHostPort(m.Self.Address.String(), port)
	}
	if target == "self" {
		return m.Self.Address.String()
	}
	return target
}

// vips returns the VIPs of this node's services that use the backend via, or of all if via is empty.
func (m *Model) vips(via string) []netip.Prefix {
	var out []netip.Prefix
	for _, s := range m.Services {
		if via == "" || slices.Contains(s.Conf.Via, via) {
			out = append(out, s.Conf.VIPs...)
		}
	}
	return out
}
