package steering

import (
	"cmp"
	"slices"

	"rhid/internal/dns/policy"
	"rhid/services"
)

// grade ranks a node for DNS, best first.
type grade int

const (
	healthy grade = iota
	standby       // in hold-down, or impaired
	drained
	drilled   // counts as down, but could serve
	unrouted  // healthy, but without its route, or without the quorum to become active
	unchecked // starting
	failed
	silent // no node of the site is heard, and this node's last report showed no fault
	absent
)

func (g grade) state() policy.State {
	switch g {
	case healthy:
		return policy.Normal
	case standby:
		return policy.HoldDown
	case drained:
		return policy.Drained
	default:
		return policy.Down
	}
}

// grader grades the candidates of one service.
type grader struct {
	in        *services.Inputs
	decision  *services.Decision
	perSite   bool
	dnsOnly   bool
	inContact map[string]bool // the sites that have a live node
}

func (g *grader) report(node string) services.State {
	return g.in.Views[node].Services[g.decision.Service]
}

func (g *grader) grade(c *services.Candidate) grade {
	reported := g.report(c.Node)
	switch {
	case !c.Alive && !g.inContact[c.Site] && !g.in.Views[c.Node].Outdated && g.mayStillServe(&reported):
		return silent
	case !c.Alive:
		return absent
	case isReady(c, &reported), c.Fitness == services.Trial && takesClientsInHoldDown(&reported):
		return healthy
	case c.Fitness == services.Trial:
		return standby
	case c.Fitness == services.Drained, c.Reason.Code == services.CodeDrained:
		return drained
	case c.Drilled():
		return drilled
	default:
		return g.gradeUnfit(c)
	}
}

// isReady reports that a node is Ready, or would be if it were not blocked. A blocked standby moves no DNS clients.
func isReady(c *services.Candidate, reported *services.State) bool {
	onlyBlocked := c.Fitness == services.Trial && c.IsBlocked() && reported.Fitness == services.Ready
	return c.Fitness == services.Ready || onlyBlocked
}

// takesClientsInHoldDown reports whether a node in hold-down may still get DNS clients. That applies to an
// overloaded node, because shedding handles overload, and to a node that has only restarted, because a restart is
// no failure.
func takesClientsInHoldDown(s *services.State) bool {
	return s.Code == services.CodeOverloaded || (s.Code == services.CodeFailback && s.KeepsClients)
}

func (g *grader) gradeUnfit(c *services.Candidate) grade {
	switch {
	case c.Fitness == services.Unknown:
		return unchecked
	case c.Fitness != services.Stuck:
		return failed
	case c.Reason.Code != services.CodeNoQuorum || !g.servesAsStandby(c.Site):
		return unrouted
	case c.IsDrained():
		return drained
	default:
		return standby
	}
}

// mayStillServe reports whether a node that is no longer heard may still serve, judging by its last report. A
// stopping daemon withdraws its VIPs, so only a service without VIPs survives that.
func (g *grader) mayStillServe(last *services.State) bool {
	switch last.Code {
	case services.CodeStopping:
		return g.dnsOnly
	case services.CodeCutOff, services.CodeNoQuorum, services.CodeRefused, services.CodeDrill: // no fault of the service
		return true
	default:
		return last.Fitness != services.Out && last.Fitness != services.Stuck
	}
}

// servesAsStandby reports that a site needs no takeover, and so no quorum, to serve DNS clients: the
// service is used in all its sites at once, and the site has no VIP of its own to announce.
func (g *grader) servesAsStandby(site string) bool {
	d := g.decision
	elsewhere := func(c services.Candidate) bool { return c.Site != site }
	pinsElsewhere := func(i services.Intent) bool {
		if i.Kind != services.Pin || (i.Service != "" && i.Service != d.Service) {
			return false
		}
		return cmp.Or(d.Candidate(i.Node).Site, i.Site, site) != site
	}
	hasOwnVIP := !g.dnsOnly && (g.perSite || !slices.ContainsFunc(d.Candidates, elsewhere))
	return d.Placement == nil && !hasOwnVIP && !slices.ContainsFunc(g.in.Intents, pinsElsewhere)
}
