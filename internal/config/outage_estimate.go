package config

import (
	"fmt"
	"slices"
	"time"

	"rhid/internal/config/strict"
	"rhid/services"
)

// Constants of the outage estimate that the configuration does not supply.
const (
	// routingTime covers the wait for the next probe, gossip and the routers' update.
	routingTime = 500 * time.Millisecond
	// detourPrepends is how many prepends make up for the longer AS path between two sites whose routers are in different
	// ASes.
	detourPrepends = 2
)

// dnsCacheNote names the part of an outage that no estimate includes for a service without a VIP.
const dnsCacheNote = "; cached DNS answers last for their TTL on top"

// heartbeatTime is how long gossip takes at most to declare a node dead.
func (c *Cluster) heartbeatTime() time.Duration {
	return map[string]time.Duration{"fast": 700 * time.Millisecond, "lan": 4 * time.Second, "wan": 15 * time.Second}[c.Detection]
}

// FrequentHeartbeat reports whether gossip must probe more often than usual. It must if the usual heartbeat would
// take longer than loss_time, and so delay a takeover.
func (c *Cluster) FrequentHeartbeat() bool {
	return c.Detection == "fast" && c.LossTime < c.heartbeatTime()
}

// StaleRouteTime is how long the routers may keep a node's BGP routes after it has gone silent.
func (c *Config) StaleRouteTime(node string) (longest time.Duration) {
	for _, r := range c.RoutersOf(node) {
		longest = max(longest, r.Hold)
	}
	return longest
}

// RouteLifetime is how long the routers may keep a service's route after its node has gone silent: the BGP hold time, or
// OSPF's dead interval. It leaves out BFD, because a BFD session may be down.
func (c *Config) RouteLifetime(s *Service, node string) (longest time.Duration) {
	if s.HasVia(ViaBGP) {
		longest = c.StaleRouteTime(node)
	}
	if s.HasVia(ViaKernel) || !s.HasVia(ViaBGP) {
		longest = max(longest, c.Kernel.OSPF.Dead())
	}
	return longest
}

// CanDisplace reports that the takeover route of node to beats the stale route of node from, in every protocol of a service.
func (c *Config) CanDisplace(s *Service, from, to string) bool {
	winsOverBGP := !s.HasVia(ViaBGP) || c.takeoverObstacle(s, from, to) == ""
	winsOverOSPF := !s.HasVia(ViaKernel) || c.ospfTakeoverObstacle(s, from, to) == ""
	return winsOverBGP && winsOverOSPF
}

// EstimateOutages estimates how long clients wait when a service moves from one node to another.
func (c *Config) EstimateOutages(s *Service, from, to string) services.Recovery {
	r := services.Recovery{FailedCheck: c.failedCheckOutage(s), SilentHost: c.silentHostOutage(s, from, to)}
	if slices.ContainsFunc(c.Leaves(s), Leaf.WatchesExit) {
		r.ProxyExit = newOutage(0, "watch_exit", "")
	}
	if c.hasSecondSite(s) {
		r.RefusingServers, r.SilentServers = c.failedServersOutages(s)
	}
	if s.HasVia(ViaKernel) && !s.DNSOnly() { // A node that has just changed its route may not change it again yet.
		r.AfterMoveMS = c.Kernel.Spacing.Milliseconds()
	}
	return r
}

// hasSecondSite reports whether a service can leave a site whose servers or routers have failed.
func (c *Config) hasSecondSite(s *Service) bool { return len(c.SitesOf(s)) > 1 }

// WatchesExit reports whether the check has watch_exit.
func (l Leaf) WatchesExit() bool {
	options, canWatch := l.Check.Options.(interface{ WatchesExit() bool })
	return canWatch && options.WatchesExit()
}

// AddOutageEstimates estimates the outage of each service that moves in an outlook. The set unverified has the services
// whose path probes get no answer.
func (c *Config) AddOutageEstimates(outlook *services.Outlook, unverified map[string]bool) {
	parts := c.Parts()
	byName := map[string]*Service{}
	for i := range parts {
		byName[parts[i].Name] = &parts[i]
	}
	for i := range outlook.Services {
		e := &outlook.Services[i]
		left := slices.IndexFunc(e.Before, func(node string) bool { return !slices.Contains(e.After, node) })
		if left < 0 || len(e.After) == 0 {
			continue
		}
		s := byName[e.Service]
		e.Recovery = new(c.EstimateOutages(s, e.Before[left], e.After[0]))
		e.LacksPorts = s.LacksPorts()
		e.InOneSite = !c.hasSecondSite(s)
		if !s.DNSOnly() && (outlook.Network == nil || !e.InOneSite) {
			outlook.Network = c.networkOutages(s)
		}
		if unverified[s.Name] || unverified[s.Of()] {
			e.Recovery.SilentHost = c.SilentHostWithoutProbes(s, e.Before[left], e.After[0])
		}
		if c.losesSitePeerToo(outlook.Fail, e.Before[left]) {
			c.addSecondLSA(s, &e.Recovery.SilentHost)
		}
	}
}

// networkOutages has those bounds of docs/getting-started/failures.md that hold for a service.
func (c *Config) networkOutages(s *Service) *services.NetworkOutages {
	const (
		takeover = 3 * time.Second // after a wait that precedes the failover
		// quietPort is how long a port with rare clients may be silent before that counts as its failure.
		quietPort = 20 * time.Second
		// surveyTime is how long it takes to confirm that some flows are lost, and to move.
		surveyTime = 4 * time.Second
	)
	if !c.Cluster.PathProbes {
		return &services.NetworkOutages{}
	}
	loss := c.Cluster.LossTime
	outages := &services.NetworkOutages{
		BlackHoleMS:    (loss + surveyTime).Milliseconds(),
		IntermittentMS: (max(10*loss, quietPort) + takeover).Milliseconds(),
	}
	if c.hasSecondSite(s) {
		outages.StalledRouterMS = (2*loss + takeover).Milliseconds()
	}
	return outages
}

// SilentHostWithoutProbes is the estimate for a service whose path probes get no answer.
func (c *Config) SilentHostWithoutProbes(s *Service, from, to string) services.Outage {
	without := *c
	without.Cluster.PathProbes = false
	configured := c.silentHostOutage(s, from, to)
	actual := without.silentHostOutage(s, from, to)
	if actual.TotalMS <= configured.TotalMS {
		return configured
	}
	actual.Advice = "let the routers and firewalls pass path probes, or use BFD"
	return actual
}

func newOutage(detection time.Duration, detectedBy, advice string) services.Outage {
	return services.Outage{
		DetectionMS: detection.Milliseconds(), TotalMS: (detection + routingTime).Milliseconds(), DetectedBy: detectedBy, Advice: advice,
	}
}

// routeReplacement says how soon the routers stop using the route of a silent node, and what makes them stop.
type routeReplacement struct {
	wait       time.Duration
	by, advice string
	byProbes   bool
	assumed    bool
}

// withBFD returns the replacement by BFD, if that comes sooner. A detection time of 0 stands for no BFD.
func (r routeReplacement) withBFD(detection time.Duration) routeReplacement {
	if detection > 0 && detection < r.wait {
		return routeReplacement{wait: detection, by: "BFD", advice: "lower the interval of BFD"}
	}
	return r
}

func (c *Config) shareSite(one, other string) bool {
	a, hasOne := c.Node(one)
	b, hasOther := c.Node(other)
	return hasOne && hasOther && a.Site == b.Site
}

func (c *Config) silentHostOutage(s *Service, from, to string) services.Outage {
	heartbeat := c.Cluster.heartbeatTime()
	if s.DNSOnly() {
		if from == to || !c.shareSite(from, to) {
			return newOutage(heartbeat+c.Cluster.SiteGap(), "twice cluster.loss_time"+dnsCacheNote, "lower the TTL of its names")
		}
		return newOutage(heartbeat, "the heartbeat"+dnsCacheNote, "lower the TTL of its names")
	}
	var slowest routeReplacement
	if s.HasVia(ViaBGP) {
		slowest = c.bgpReplacement(s, from, to)
	}
	if s.HasVia(ViaKernel) {
		if ospf := c.ospfReplacement(s, from, to); ospf.wait > slowest.wait {
			slowest = ospf
		}
	}
	if heartbeat > slowest.wait {
		slowest = routeReplacement{wait: heartbeat, by: "the heartbeat"}
		if c.Cluster.Detection != "fast" {
			slowest.advice = "use cluster.detection: fast"
		}
	}
	outage := newOutage(slowest.wait, slowest.by, slowest.advice)
	outage.ByProbes = slowest.byProbes
	outage.Assumed = slowest.assumed
	return outage
}

func (c *Config) bgpReplacement(s *Service, from, to string) routeReplacement {
	r := routeReplacement{wait: c.StaleRouteTime(from), by: "the BGP hold time", advice: "use BFD, or lower cluster.loss_time"}
	if obstacle := c.takeoverObstacle(s, from, to); obstacle != "" {
		r.advice = obstacle + ", or use BFD"
	} else if c.Cluster.LossTime < r.wait {
		r.wait = c.Cluster.LossTime
		r.by = "probes, after cluster.loss_time"
		r.byProbes = true
	}
	return r.withBFD(c.bfdTime(from))
}

// bfdTime is how long BFD takes to remove a node's routes from all its routers; 0 if one has none.
func (c *Config) bfdTime(node string) (longest time.Duration) {
	for _, r := range c.RoutersOf(node) {
		if r.BFD == nil {
			return 0
		}
		longest = max(longest, r.BFD.Detection())
	}
	return longest
}

// takeoverObstacle explains why the takeover route of one node would not beat the stale route of another, with the
// correction, or returns "". It cannot know of a router's own policy, such as a local preference.
func (c *Config) takeoverObstacle(s *Service, from, to string) string {
	if !c.Cluster.PathProbes {
		return "set cluster.path_probes to true"
	}
	old, _ := c.Node(from)
	successor, _ := c.Node(to)
	oldRouters, newRouters := c.RoutersOf(from), c.RoutersOf(to)
	for i := range oldRouters {
		stale := old.sends(&oldRouters[i], oldRouters[i].Attributes.BestRow(s))
		obstacle := ""
		for j := range newRouters {
			r := &newRouters[j]
			if !r.Tells(s.Of()) || !oldRouters[i].Tells(s.Of()) {
				continue
			}
			obstacle = compareRoutes(successor.sends(r, r.Attributes.TakeoverRow(s, 1)), stale)
			if obstacle == "" {
				break
			}
		}
		if obstacle != "" {
			return fmt.Sprintf("the takeover route of %s cannot displace that of %s: %s", to, from, obstacle)
		}
	}
	return ""
}

// sentRoute is a row of attributes as a router receives it.
type sentRoute struct {
	Row

	ownAS, routerAS uint32
	pathLength      int // one more than the prepends, or 0 over iBGP (RFC 4271, 5.1.2)
}

func (n *Node) sends(r *Router, row Row) sentRoute {
	route := sentRoute{Row: row, ownAS: n.LocalASN(r), routerAS: r.ASN}
	if !n.IBGP(r) {
		route.pathLength = 1 + *row.Prepend
	}
	return route
}

func (r sentRoute) originCode() int {
	return max(0, slices.Index([]string{"igp", "egp", "incomplete"}, r.Origin))
}

// compareRoutes follows the BGP decision process (RFC 4271, 9.1.2.2), and explains why a takeover route does not win it.
func compareRoutes(takeover, stale sentRoute) string {
	shorter := stale.pathLength - takeover.pathLength
	sameRouterAS := takeover.routerAS == stale.routerAS
	switch {
	case !sameRouterAS && stale.pathLength == 0:
		return "their routers are in different ASes, and iBGP carries no prepends; peer over eBGP"
	case !sameRouterAS && shorter < detourPrepends:
		return fmt.Sprintf("their routers are in different ASes; give rank 0 a prepend of %d in attributes", takeover.pathLength-1+detourPrepends)
	case sameRouterAS && *takeover.LocalPref < *stale.LocalPref:
		return "its local preference is lower; raise that of attributes.takeover"
	case *takeover.LocalPref > *stale.LocalPref, shorter > 0:
		return ""
	case shorter < 0:
		return "it has more prepends; lower those of attributes.takeover"
	case takeover.originCode() > stale.originCode():
		return "routers compare the origin before the MED, and its origin is " + takeover.Origin + "; set that of attributes.takeover to igp"
	case takeover.originCode() < stale.originCode():
		return ""
	case takeover.ownAS != stale.ownAS:
		return "routers do not compare the MED of nodes in different ASes; give rank 0 a prepend of 1 in attributes"
	case *takeover.MED >= *stale.MED:
		return fmt.Sprintf("its MED of %d is not below %d; raise metric.base, or lower that of attributes.takeover", *takeover.MED, *stale.MED)
	default:
		return ""
	}
}

// warnOfFutileTakeovers warns of a takeover route that could not displace the route of a silent node. It looks at
// each service's first failover, and names each obstacle once.
func warnOfFutileTakeovers(cfg *Config, doc *strict.Document) {
	named := map[string]bool{"": true}
	for i := range cfg.Services {
		s := &cfg.Services[i]
		failsOverByBGP := len(s.Order) >= 2 && !s.DNSOnly() && s.HasVia(ViaBGP)
		if !failsOverByBGP || !cfg.Cluster.PathProbes || cfg.bfdTime(s.Order[0]) > 0 {
			continue
		}
		if obstacle := cfg.takeoverObstacle(s, s.Order[0], s.Order[1]); !named[obstacle] {
			named[obstacle] = true
			doc.Errorf(strict.Path{"services", i},
				"if %s becomes unreachable, clients wait for the BGP hold time of %s, because %s, or use BFD",
				s.Order[0], cfg.StaleRouteTime(s.Order[0]), obstacle)
		}
	}
}
