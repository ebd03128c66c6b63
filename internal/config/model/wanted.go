package model

import (
	"cmp"
	"math"
	"net/netip"
	"slices"

	"rhid/announce"
	"rhid/announce/bgp"
	"rhid/internal/config"
)

// RouteAction is what this node does for a service, as far as routers can see it.
type RouteAction struct {
	Action announce.Action
	Rank   int
	State  config.State
	Share  int // percent of new connections during a traffic shift; 0 otherwise
	// Takeover is 0, or the level of the attributes that displace a stale route; see config.Attributes.TakeoverRow.
	Takeover uint32
	// Concedes adds one to the MED, so that the route loses against another route of the same rank.
	Concedes bool
	// WinsTie subtracts one from the MED, so that the route wins against another route of the same rank.
	WinsTie bool
	// InTurn gives this change of the route to one BGP router after the other.
	InTurn bool

	Prebind bool // make the VIPs local although they are not announced yet
	Retain  bool // keep the VIPs local although they are withdrawn
}

// Wanted returns the desired state of the service's VIPs.
func (s *Service) Wanted(d RouteAction) []*announce.VIP {
	base := s.attrs(d)
	attrs := d.breakTie(base)
	towards := s.towards(d, base)
	out := make([]*announce.VIP, len(s.Conf.VIPs))
	for i, p := range s.Conf.VIPs {
		out[i] = &announce.VIP{
			Prefix: p, Service: s.Name, Action: d.Action, Attrs: attrs, Towards: towards,
			Bind: s.bind(d), Local: s.localOf(p), Linger: s.Conf.VIP.Linger, Via: s.Conf.Via, Retain: d.Retain,
		}
	}
	return out
}

func (d RouteAction) breakTie(a announce.Attrs) announce.Attrs {
	if d.Concedes && a.Metric < math.MaxUint32 {
		a.Metric++
	}
	if d.WinsTie && a.Metric > 0 {
		a.Metric--
	}
	return a
}

// Binds reports whether rhid ever binds the service's VIPs on the host.
func (s *Service) Binds() bool { return s.Conf.VIP.Bind != "never" && !s.Conf.DNSOnly() }

func (s *Service) bind(d RouteAction) announce.Bind {
	switch {
	case !s.Binds():
		return announce.BindNever
	case s.Conf.VIP.Bind == "always", d.Prebind:
		return announce.BindAlways
	default:
		return announce.BindAnnouncing
	}
}

// localOf returns how a VIP is made local. In mode auto, the kernel backend gets AnyIP, because FRR prefers an
// address's connected route to a kernel route for the same prefix, and then exports nothing.
func (s *Service) localOf(p netip.Prefix) announce.LocalMode {
	mode := s.Conf.VIP.Mode
	autoWithKernel := mode == "auto" && slices.Contains(s.Conf.Via, ViaKernel)
	switch {
	case s.Conf.VIP.Bind == "never":
		return announce.LocalNone
	case mode == "anyip" || !p.IsSingleIP() || autoWithKernel:
		return announce.LocalAnyIP
	default:
		return announce.LocalAddress
	}
}

// gracefulShutdown (RFC 8326) has routers lower the preference of a route.
const gracefulShutdown = 0xFFFF0000

// The large community <asn>:0:1 marks a route that is kept although no node is healthy.
const (
	StatusNode     = 0
	statusDegraded = 1
)

// Router is a BGP neighbour, which may get its own route attributes.
type Router struct {
	Conf  config.Router
	Place string // see announce.Place
}

// communitiesOf returns the standard and the large communities, each sorted.
func communitiesOf(list config.Communities) (std []uint32, large []announce.LargeCommunity) {
	list = slices.Clone(list)
	slices.SortFunc(list, func(a, b config.Community) int {
		return cmp.Or(cmp.Compare(a.Std, b.Std), slices.Compare(a.Large[:], b.Large[:]))
	})
	for _, c := range list {
		if l := c.Large; l != [3]uint32{} {
			large = append(large, announce.LargeCommunity{Global: l[0], Local1: l[1], Local2: l[2]})
		} else {
			std = append(std, c.Std)
		}
	}
	return std, large
}

// towards returns the per-router exclusions and attributes.
func (s *Service) towards(d RouteAction, attrs announce.Attrs) announce.Towards {
	out := announce.Towards{InTurn: d.InTurn}
	for _, r := range s.model.Routers {
		if !r.Conf.Tells(s.Conf.Of()) {
			out.Except = append(out.Except, r.Place)
			continue
		}
		conf := r.Conf.Attributes.Row(d.Rank, d.State)
		if d.Takeover > 0 && r.Conf.Attributes != nil {
			conf = new(r.Conf.Attributes.TakeoverRow(s.Conf, d.Takeover))
		}
		if conf != nil {
			if out.Attrs == nil {
				out.Attrs = map[string]announce.Attrs{}
			}
			out.Attrs[r.Place] = d.breakTie(overlay(attrs, conf))
		}
	}
	slices.Sort(out.Except)
	return out
}

// attrs returns a service's attributes for routers without a table. The large community <asn>:<node
// id>:<rank> identifies the announcing node to the others.
func (s *Service) attrs(d RouteAction) announce.Attrs {
	m := s.model
	a := announce.Attrs{
		Rank:        d.Rank,
		Metric:      s.Conf.Metric.Base + uint32(d.Rank)*s.Conf.Metric.Step, //nolint:gosec // rank is at most the length of an order
		Prepend:     d.Rank * *s.Conf.Prepend,
		LocalPref:   s.Conf.LocalPref,
		Bandwidth:   s.bandwidth(d.Share),
		Communities: s.std,
		LargeCommunities: append([]announce.LargeCommunity{
			{Global: m.Self.ASN, Local1: m.Self.ID, Local2: uint32(d.Rank)}, //nolint:gosec // as above
		}, s.large...),
	}
	a.Metric -= min(a.Metric, d.Takeover)
	a.Takeover = d.Takeover > 0 && s.Conf.HasVia(ViaKernel)
	if len(m.Nodes) > 1 { // default ids change with the node list; the tag does not
		tag := announce.LargeCommunity{Global: m.Self.ASN, Local1: StatusNode, Local2: bgp.NodeTag(m.Self.Name)}
		a.LargeCommunities = append(a.LargeCommunities, tag)
	}
	switch d.State {
	case config.Draining:
		a.Communities = append(slices.Clone(s.std), gracefulShutdown)
		slices.Sort(a.Communities)
	case config.Degraded:
		a.LargeCommunities = append(a.LargeCommunities, announce.LargeCommunity{Global: m.Self.ASN, Local1: StatusNode, Local2: statusDegraded})
	case config.Serving:
	}
	return a
}

// overlay applies a row's values on top of the service's attributes.
func overlay(a announce.Attrs, conf *config.Row) announce.Attrs {
	a.Metric = *cmp.Or(conf.MED, &a.Metric)
	a.Prepend = *cmp.Or(conf.Prepend, &a.Prepend)
	a.LocalPref = *cmp.Or(conf.LocalPref, &a.LocalPref)
	std, large := communitiesOf(conf.Communities)
	a.Communities = append(slices.Clone(a.Communities), std...)
	slices.Sort(a.Communities)
	a.LargeCommunities = append(slices.Clone(a.LargeCommunities), large...)
	a.Origin = announce.OriginOf(conf.Origin)
	return a
}

// ChangesKernel reports that this node adds addresses or routes to its host.
func (m *Model) ChangesKernel() bool {
	return m.ViaKernel() || slices.ContainsFunc(m.Services, (*Service).Binds)
}
