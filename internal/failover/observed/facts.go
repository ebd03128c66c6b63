package observed

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/view"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// Facts is what has been observed of one service.
type Facts struct {
	Paths map[netip.Prefix]*Path // nil if this node is no candidate for the service

	AnnouncingSince time.Time // since when this node announces; zero if it does not
	WithdrawnAt     time.Time // when this node last stopped announcing
	OwnRank         RankHistory

	// ChangedAt is the time of the last change that may move the traffic: a change in any node's route, or in what a router reports.
	ChangedAt time.Time
	// ProbeArrivedAt is when this node, while active, last saw another node's service probe arrive.
	ProbeArrivedAt time.Time
	// UnheardLossSince is when a node that gossip does not reach began to say that its probes are lost.
	UnheardLossSince time.Time

	// SawColdStart is true if this node saw a cold start: the service was announced for the first time, and so had no connections yet.
	SawColdStart bool
	// FirstExportAt is when this node first saw that a router had a route of the service.
	FirstExportAt time.Time

	view  *view.Service
	net   *Network
	peers map[string]*PeerRoute
}

// Unannounced is the rank of a node that does not announce.
const Unannounced = math.MaxInt

// RankHistory is the last change in this node's rank.
type RankHistory struct {
	Current, Previous int
	ChangedAt         time.Time
}

// NewFacts returns a service of which nothing is known.
func NewFacts(v *view.Service, net *Network) Facts {
	return Facts{view: v, net: net, peers: map[string]*PeerRoute{}, OwnRank: RankHistory{Current: Unannounced}}
}

// Configure applies a reloaded configuration. The argument `saved` has the VIPs' probe history from before the reload. A VIP keeps that
// history even if the VIP belonged to another service.
func (s *Facts) Configure(saved map[netip.Prefix]*Path) {
	maps.DeleteFunc(s.peers, func(name string, _ *PeerRoute) bool { return !s.view.Node.IsConfigured(name) })
	if s.view.Remote {
		return
	}
	s.Paths = make(map[netip.Prefix]*Path, len(s.view.VIPs()))
	for _, vip := range s.view.VIPs() {
		s.Paths[vip] = cmp.Or(saved[vip], new(Path))
		s.Paths[vip].setPorts(s.view.Model.Ports())
	}
}

// RoutesChanged records that the traffic may be about to move.
func (s *Facts) RoutesChanged() { s.ChangedAt = s.view.Node.Now }

// ApplyProbe records the result of the probes of a VIP.
func (s *Facts) ApplyProbe(vip netip.Prefix, result pathprobe.Result) {
	path := s.Paths[vip]
	node := s.view.Node
	for _, name := range path.Nodes {
		if !slices.Contains(result.Nodes, name) {
			s.recordOf(name).ProbesLostAt = node.Now
		}
	}
	wasLost := path.IsLost()
	path.apply(result)
	s.net.recordServiceReplies(vip, result.Service)
	if path.IsLost() && !wasLost {
		path.LostAt = node.Now
		// Probe at the fast rate, so that the end of the loss is noticed as quickly as a new route would be.
		s.RoutesChanged()
	}
	for _, name := range result.Nodes {
		if name == node.Self() {
			continue
		}
		s.recordOf(name).ReachedAt = node.Now
		s.net.learnOpenPath(s.net.sitesWith(name, vip))
		if node.IsRemote(name) && len(s.Received(vip)) == 0 {
			s.net.learnReflection(reflection{remoteOmitted: true})
		}
	}
}

// ApplyReverseProbe records whether a router's reply to a ping from the VIP has arrived.
func (s *Facts) ApplyReverseProbe(target pathprobe.Target, result pathprobe.Result) {
	path := s.Paths[target.VIP]
	path.RoutedFrom = slices.DeleteFunc(slices.Clone(path.RoutedFrom), func(router netip.Addr) bool { return router == target.Router })
	if len(result.Nodes) > 0 {
		path.RoutedFrom = append(path.RoutedFrom, target.Router)
	}
}

// ForgetPaths clears the history of the probes, and keeps only what they show now.
func (s *Facts) ForgetPaths() {
	for vip, path := range s.Paths {
		path.EverAnswered = false
		path.PassedInSite = false
		path.EchoPassed = false
		path.KnownPorts = pathprobe.PortSet{}
		path.forgotten = true
		path.apply(path.Raw)
		for _, name := range path.Nodes {
			if name != s.view.Node.Self() {
				s.net.learnOpenPath(s.net.sitesWith(name, vip))
			}
		}
	}
}

// RecordOwnRank notes the rank of this node's route, or Unannounced.
func (s *Facts) RecordOwnRank(rank int) {
	if rank != s.OwnRank.Current {
		s.OwnRank = RankHistory{Current: rank, Previous: s.OwnRank.Current, ChangedAt: s.view.Now}
	}
}

// OwnRoute is what this node does with its own route.
type OwnRoute struct {
	Announcing bool // The node announces the route, at any rank.
	Active     bool // The node is elected, and announces with the attributes of its rank.
	Exported   bool // The node's routers have the route of every VIP.
}

// Record updates the times at which the service's present conditions began, such as this node's announcement. It runs in every evaluation
// of the service.
func (s *Facts) Record(own OwnRoute) {
	if !own.Announcing && !s.AnnouncingSince.IsZero() {
		s.WithdrawnAt = s.view.Now
	}
	s.view.TrackSince(&s.AnnouncingSince, own.Announcing)
	s.view.TrackSince(&s.UnheardLossSince, slices.ContainsFunc(s.view.Node.Model.Nodes, s.reportsLossUnheard))

	self := s.view.Node.Self()
	for _, path := range s.Paths {
		s.view.TrackSince(&path.ReturningSince, path.LeadsTo(self, self))
	}
	switch {
	case !own.Active || len(s.view.Model.Conf.Ports) == 0:
		s.ProbeArrivedAt = time.Time{}
	case s.ProbesArrive():
		s.ProbeArrivedAt = s.view.Now
	}
	s.learnPathHistory()
	s.recordFirstExport(own.Exported)
}

func (s *Facts) reportsLossUnheard(node services.Node) bool {
	probes := s.net.ProbesOf(node.Name)
	return probes.RunsUnheard() && probes.Troubles.MayHave(pathprobe.ProbesLost, s.view.Name)
}

func (s *Facts) recordFirstExport(ownExported bool) {
	if !s.FirstExportAt.IsZero() || !s.view.Node.Settled() {
		return
	}
	announcers := s.view.Announcers()
	established := func(peer *cluster.NodeView) bool { return !peer.Service(s.view.Name).Young }
	if !slices.ContainsFunc(announcers, established) {
		s.SawColdStart = true
	}
	s.view.TrackSince(&s.FirstExportAt, len(announcers) > 0 || ownExported)
}

// AnyPath reports whether the function `match` is true for the probe results of at least one VIP.
func (s *Facts) AnyPath(match func(*Path) bool) bool {
	return slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool { return match(s.Paths[vip]) })
}

// AllPaths reports whether the function `match` is true for the probe results of every VIP.
func (s *Facts) AllPaths(match func(*Path) bool) bool {
	return !s.AnyPath(func(p *Path) bool { return !match(p) })
}

// Reaches reports whether this node's path probes of some VIP arrive at a node.
func (s *Facts) Reaches(node string) bool {
	return s.AnyPath(func(p *Path) bool { return slices.Contains(p.Nodes, node) })
}

// ProbesArrive reports whether other nodes' service probes arrive at this host.
func (s *Facts) ProbesArrive() bool {
	return s.AnyPath(func(p *Path) bool { return p.Raw.Service.Received })
}

// Received returns what the routers advertise for a VIP. It is empty unless the service is announced over BGP.
func (s *Facts) Received(vip netip.Prefix) []ReceivedRoute {
	if !s.view.Via(model.ViaBGP) {
		return nil
	}
	return s.net.BGP.Received[vip]
}

// AnyReceived reports whether the function `match` is true for some route that a router advertises for a VIP of the service.
func (s *Facts) AnyReceived(match func(ReceivedRoute) bool) bool {
	return slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool { return slices.ContainsFunc(s.Received(vip), match) })
}

// IsReflected reports whether a router advertises a route of this cluster for a VIP.
func (s *Facts) IsReflected(vip netip.Prefix) bool {
	return slices.ContainsFunc(s.Received(vip), ReceivedRoute.OfCluster)
}
