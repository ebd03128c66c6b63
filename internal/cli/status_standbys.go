package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/readiness"
	"rhid/internal/failover/timing"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/prose"
	"rhid/services"
)

// The states of a standby that no standby probe decides.
const (
	standbyDown        control.ReadinessState = "down"
	standbyStopped     control.ReadinessState = "stopped"
	standbyStopping    control.ReadinessState = "stopping"
	standbyMaintenance control.ReadinessState = "maintenance"
	standbyFailed      control.ReadinessState = "failed"
	standbyDrained     control.ReadinessState = "drained"
	standbyAnnouncing  control.ReadinessState = "announcing" // It is handing the service over, or has a backup route.
)

// standbyRetestTime is how long it takes until every standby has tested itself again, and has published the result.
const standbyRetestTime = timing.StandbyInterval + timing.StandbyRetest + time.Second

// standby is a node of a service's takeover order that is not an active node.
type standby struct {
	control.Readiness

	service string
}

// standbyCount compares the standbys of some services with those that the file asks for.
type standbyCount struct {
	ready, configured int
	all               []standby
}

// isProbed reports whether standby probes test a service.
func isProbed(s *control.Service) bool { return s.StandbysProbed }

func countStandbys(status *control.Status, includes func(*control.Service) bool) (c standbyCount) {
	nodes := newStandbyNodes(status)
	var failedElsewhere []standby // of the services that are not included
	for i := range status.Services {
		s := &status.Services[i]
		ready := 0
		possible := s.StandbysConfigured
		for _, node := range slices.Sorted(maps.Keys(s.Roles)) {
			found := nodes.readiness(s, node)
			cannotServe := nodes.alarms[[2]string{s.Name, node}] != ""
			if cannotServe { // It costs a standby even before its successor announces.
				possible--
			}
			if found.State == control.StandbyReady {
				ready++
			}
			if includes(s) && found.State != "" {
				c.all = append(c.all, standby{found, s.Name})
			} else if cannotServe {
				failedElsewhere = append(failedElsewhere, standby{found, s.Name})
			}
		}
		if includes(s) {
			c.configured += s.StandbysConfigured
			c.ready += max(0, min(ready, possible))
		}
	}
	if c.configured > 0 { // The count must not look complete while any node cannot serve.
		c.configured += len(failedElsewhere)
		c.all = append(c.all, failedElsewhere...)
	}
	return c
}

// standbyNodes indexes what a status says about the nodes, apart from their standby probes.
type standbyNodes struct {
	liveness     map[string]cluster.Liveness
	obstacles    map[[2]string]string        // by service and node
	alarms       map[[2]string]string        // likewise, the details of the alarm cannot-serve
	heldDown     map[[2]string]string        // likewise
	outOfService map[[2]string]services.Code // likewise
}

func newStandbyNodes(status *control.Status) standbyNodes {
	nodes := standbyNodes{
		liveness: map[string]cluster.Liveness{}, obstacles: map[[2]string]string{},
		alarms: map[[2]string]string{}, heldDown: map[[2]string]string{}, outOfService: map[[2]string]services.Code{},
	}
	for i := range status.Alarms {
		if a := &status.Alarms[i]; a.Code == control.AlarmCannotServe {
			nodes.alarms[[2]string{a.Service, a.AffectedNode}] = cmp.Or(a.Detail, a.Code)
		}
	}
	for _, o := range status.HeldDown {
		nodes.heldDown[[2]string{o.Service, o.Node}] = o.Reason.Evidence
	}
	for _, o := range status.OutOfService {
		nodes.outOfService[[2]string{o.Service, o.Node}] = o.Reason.Code
	}
	for _, n := range clusterOf(status).Nodes {
		nodes.liveness[n.Name] = cluster.Liveness(n.Liveness)
	}
	for _, o := range status.Obstacles {
		nodes.obstacles[[2]string{o.Service, o.Node}] = o.Reason.Evidence
	}
	return nodes
}

// readiness says whether a node could take a service over. The State is empty for an active node.
func (n standbyNodes) readiness(s *control.Service, node string) control.Readiness {
	is := func(state control.ReadinessState, detail string) control.Readiness {
		return control.Readiness{Node: node, State: state, Detail: detail}
	}
	probed := n.probed(s, node)
	liveness := cmp.Or(n.liveness[node], cluster.Alive)
	key := [2]string{s.Name, node}
	role := report.RefineRole(s.Roles[node], n.outOfService[key])
	obstacle := n.obstacles[key]
	isElected := s.Election == nil || slices.Contains(s.Election.Elected, node)
	switch {
	case n.alarms[key] != "" && probed.State != control.StandbyBlocked:
		// Its role may not show that: a node whose route was not advertised is elected again, or held down, until it has retried.
		return is(standbyFailed, cmp.Or(obstacle, n.alarms[key]))
	case role == control.RoleActive && s.Shift.Splits() && s.Shift.To == node:
		return is(control.StandbyReady, "it already has a share of the clients")
	case role == control.RoleActive && isElected:
		return control.Readiness{}
	case liveness == cluster.Left:
		return is(standbyStopped, "its daemon was stopped")
	case liveness != cluster.Alive:
		return is(standbyDown, "the node does not respond")
	case role == report.RoleStopping:
		return is(standbyStopping, "its daemon is being stopped")
	case probed.State == control.StandbyBlocked:
		return probed
	case role == control.RoleFailed, obstacle != "":
		return is(standbyFailed, cmp.Or(obstacle, "see rhid explain "+s.Name))
	case role == report.RoleMaintenance:
		return is(standbyMaintenance, "the maintenance file of a health check exists")
	case role == control.RoleDrained:
		return is(standbyDrained, "it is drained")
	case role == control.RoleActive, role == control.RoleHandingOver:
		return is(standbyAnnouncing, "it is not elected, but still has a route")
	default:
		return probed
	}
}

// probed returns what the standby probes show about a node, and adds why it comes last, if it does.
func (n standbyNodes) probed(s *control.Service, node string) control.Readiness {
	probed := control.Readiness{Node: node, State: control.StandbyUntested, Detail: "no standby probe tests it"}
	if i := slices.IndexFunc(s.Readiness, func(r control.Readiness) bool { return r.Node == node }); i >= 0 {
		probed = s.Readiness[i]
	}
	probed.Detail = prose.Join("; ", probed.Detail, prefixed("held down: ", n.heldDown[[2]string{s.Name, node}]))
	return probed
}

// String gives the count, and names the nodes that are not ready.
func (c *standbyCount) String() string {
	const mostNodes = 3
	text := fmt.Sprintf("standbys: %d of %d ready", c.ready, c.configured)
	for _, state := range []control.ReadinessState{
		standbyDown, standbyFailed, control.StandbyBlocked, standbyStopped, standbyStopping, standbyMaintenance, standbyDrained,
		standbyAnnouncing, control.StandbyUntested,
	} {
		nodes := map[string]bool{}
		for i := range c.all {
			if c.all[i].State == state {
				nodes[c.all[i].Node] = true
			}
		}
		if len(nodes) > 0 {
			text += fmt.Sprintf("; %s: %s", state, prose.List(slices.Sorted(maps.Keys(nodes)), mostNodes))
		}
	}
	return text
}

// printStandbys counts the standbys of the services that standby probes test. With list, it also shows each of them.
func printStandbys(p page, status *control.Status, list bool) {
	c := countStandbys(status, isProbed)
	if c.configured == 0 && (!list || c.all == nil) {
		return
	}
	if list || c.ready == c.configured {
		p.say("%s", &c)
	} else {
		p.say("%s; see rhid status standbys", &c)
	}
	fmt.Fprintln(p)
	if !list {
		return
	}
	var rows [][]string
	for i := range c.all {
		s := &c.all[i]
		rows = append(rows, []string{s.service, s.Node, string(s.State), s.Detail})
	}
	tableOrSummary(p, "SERVICE STANDBY READINESS WHY", rows, true, "")
}

// mayTakeOver reports that nothing is known against a standby, and that no standby probe is about to show more.
func (s *standby) mayTakeOver() bool {
	undecided := []cluster.StandbyFinding{readiness.Pending, cluster.StandbyDrops, cluster.StandbyNoListener}
	isUntestable := s.State == control.StandbyUntested && !slices.Contains(undecided, cluster.StandbyFinding(s.Reason))
	return s.State == control.StandbyReady || isUntestable
}

// unable has a sentence for each node and state that keeps standbys from taking over. It quotes the first service's reason.
func (c *standbyCount) unable() (sentences []string) {
	var firsts []*standby
	names := map[[2]string][]string{}
	keyOf := func(s *standby) [2]string { return [2]string{s.Node, string(s.State)} }
	for i := range c.all {
		if s := &c.all[i]; !s.mayTakeOver() {
			if names[keyOf(s)] == nil {
				firsts = append(firsts, s)
			}
			names[keyOf(s)] = append(names[keyOf(s)], s.service)
		}
	}
	for _, s := range firsts {
		sentences = append(sentences, fmt.Sprintf("%s is not ready for %s (%s): %s", s.Node, prose.List(names[keyOf(s)], 5), s.State, s.Detail))
	}
	return sentences
}

// awaitStandbys waits until every standby could take over. A result from before the command may be from before the
// operator's last change, so it also waits for retestTime if there are standby probes.
func awaitStandbys(cmd *cobra.Command, limit, retestTime time.Duration) error {
	c := client(cmd)
	retestedAt := time.Now().Add(retestTime)
	reporter := progress{out: cmd.ErrOrStderr()}
	var count standbyCount
	err := pollUntil(cmd, limit, "not every standby can take over", func() ([]string, error) {
		status, err := c.Status(cmd.Context())
		if err != nil {
			return nil, err
		}
		count = countStandbys(&status, func(*control.Service) bool { return true })
		pending := count.unable()
		now := time.Now()
		if now.Before(retestedAt) && slices.ContainsFunc(status.Services, func(s control.Service) bool { return isProbed(&s) }) {
			pending = append(pending, "every standby is tested again by "+control.ClockTime(retestedAt))
		}
		reporter.report(pending, func() string { return control.DescribeServing(status.Services) }, now)
		return pending, nil
	})
	if err == nil {
		newPage(cmd).say("%s", &count)
	}
	return err
}
