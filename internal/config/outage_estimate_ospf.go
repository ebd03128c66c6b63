package config

import (
	"fmt"
	"slices"
	"time"

	"rhid/internal/config/strict"
	"rhid/services"
)

// This file says how soon OSPF routers leave the route of a silent node. The estimates and the failover engine both ask here.

// The kernel metrics with which FRR and BIRD install the routes that they have learnt.
const (
	learnedMetricFRR  = 20
	learnedMetricBIRD = 32
)

// externalRouteDelay is how long a router may keep an external route after BFD has ended the adjacency behind it. FRR's
// ospfd calculates external routes a second after the shortest paths, and BIRD calculates all routes once a second.
const externalRouteDelay = time.Second

// secondLSADelay is how much later routers may learn of the second host that a LAN has lost. They drop a version of the LAN's
// LSA that follows another within a second, and the designated router retransmits it. With the printed texts, BIRD does that
// after 2 s, and FRR after 1 to 2 s.
const secondLSADelay = 2 * time.Second

// losesSitePeerToo reports whether the failures take another host of a node's site.
func (c *Config) losesSitePeerToo(failures []string, node string) bool {
	lost, known := c.Node(node)
	return known && slices.ContainsFunc(c.Nodes, func(other Node) bool {
		isNamed := func(failure string) bool {
			subject := services.ParseSubject(failure)
			namesSite := subject.Kind == services.SubjectSite && subject.Name == other.Site
			return namesSite || (subject.Kind == services.SubjectNode && subject.Name == other.Name)
		}
		return other.Name != node && other.Site == lost.Site && slices.ContainsFunc(failures, isNamed)
	})
}

// addSecondLSA lengthens the outage of a silent host whose site peer goes silent too. BFD ends their adjacencies a moment apart.
func (c *Config) addSecondLSA(s *Service, outage *services.Outage) {
	if s.DNSOnly() || !s.HasVia(ViaKernel) || c.Kernel.OSPF.BFD == nil {
		return
	}
	outage.DetectionMS += secondLSADelay.Milliseconds()
	outage.TotalMS += secondLSADelay.Milliseconds()
	outage.DetectedBy += ", and by OSPF up to 2 s later for a LAN's second host"
}

// DisplacesOverOSPF reports whether node to should announce a takeover cost, which is better than that of rank 0, when
// node from has gone silent. It should if that cost wins, and arrives before the dead interval has passed.
func (c *Config) DisplacesOverOSPF(s *Service, from, to string) bool {
	stated := c.Kernel.OSPF.DeadInterval
	return c.ospfTakeoverTime() < stated && c.ospfTakeoverObstacle(s, from, to) == ""
}

// ospfTakeoverTime is how long a standby needs to announce its takeover cost. It announces a tentative route once the
// heartbeat is lost, and may change that route only after kernel.spacing.
func (c *Config) ospfTakeoverTime() time.Duration {
	return max(c.Cluster.LossTime, c.Cluster.heartbeatTime()+c.Kernel.Spacing)
}

func (c *Config) ospfReplacement(s *Service, from, to string) routeReplacement {
	ospf := &c.Kernel.OSPF
	r := routeReplacement{wait: ospf.Dead(), by: "OSPF's dead interval", advice: "use BFD"}
	switch obstacle := c.ospfTakeoverObstacle(s, from, to); {
	case ospf.DeadInterval == 0:
		r.by += ", assumed to be the one that rhid prints"
		r.advice = "state the routers' dead_interval and bfd in kernel.ospf"
		r.assumed = true
	case obstacle != "":
		r.advice = obstacle + ", or use BFD"
	case c.DisplacesOverOSPF(s, from, to):
		r = routeReplacement{
			wait: c.ospfTakeoverTime(), by: "probes, after cluster.loss_time", advice: "use BFD, or lower cluster.loss_time", byProbes: true,
		}
		if r.wait > c.Cluster.LossTime {
			r.by = "probes, after the heartbeat and kernel.spacing"
			r.advice = "use BFD"
		}
		if held := c.Cluster.heartbeatTime() + c.Kernel.WitnessHold + c.Kernel.Spacing; held > r.wait {
			r.wait = min(held, ospf.Dead())
			r.by = "probes, after the heartbeat, kernel.witness_hold and kernel.spacing"
			r.advice = "use BFD, or lower kernel.witness_hold"
		}
	}
	if ospf.BFD != nil {
		return r.withBFD(ospf.BFD.Detection() + externalRouteDelay)
	}
	return r
}

// ospfTakeoverObstacle explains why the takeover cost of one node would not replace the stale route of another, with the
// correction, or returns "". It assumes that the nodes of one site are equally far from the clients.
func (c *Config) ospfTakeoverObstacle(s *Service, from, to string) string {
	const shorten = "shorten the dead interval"
	old, knowsOld := c.Node(from)
	successor, knowsSuccessor := c.Node(to)
	switch {
	case !c.Cluster.PathProbes:
		return "no takeover cost is used without path probes; set cluster.path_probes to true"
	case !knowsOld || !knowsSuccessor || old.Site != successor.Site:
		return fmt.Sprintf("%s is in another site than %s, and routers add the distance to its cost; %s", to, from, shorten)
	case s.Scope == "site" || s.AnnouncersN() != 1:
		return "a takeover cost would draw the clients of the other active nodes too; " + shorten
	default:
		return c.takeoverCostObstacle(s)
	}
}

// takeoverCostObstacle explains why the routing daemon would not give a takeover route a better cost, or returns "".
func (c *Config) takeoverCostObstacle(s *Service) string {
	if metric := int64(s.Metric.Base) - 1; metric < 1 || metric == learnedMetricFRR || metric == learnedMetricBIRD {
		return fmt.Sprintf("a takeover route cannot have the kernel metric %d; raise metric.base", metric)
	}
	return c.Kernel.whySameCost(s, takeoverRank, 0)
}

// warnOfLongDeadInterval warns if clients would wait for a long dead interval. It looks at each service's first failover,
// and names each obstacle once.
func warnOfLongDeadInterval(cfg *Config, doc *strict.Document) {
	ospf := &cfg.Kernel.OSPF
	if ospf.Dead() <= printedDeadInterval || ospf.BFD != nil || !cfg.Cluster.PathProbes {
		return
	}
	named := map[string]bool{"": true}
	for i := range cfg.Services {
		s := &cfg.Services[i]
		if len(s.Order) < 2 || s.DNSOnly() || !s.HasVia(ViaKernel) {
			continue
		}
		if obstacle := cfg.ospfTakeoverObstacle(s, s.Order[0], s.Order[1]); !named[obstacle] {
			named[obstacle] = true
			doc.Errorf(strict.Path{"services", i},
				"if %s becomes unreachable, clients wait for OSPF's dead interval of %s, because %s, or use BFD",
				s.Order[0], ospf.Dead(), obstacle)
		}
	}
}
