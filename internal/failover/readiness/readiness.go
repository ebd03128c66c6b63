// Package readiness evaluates the findings of standby probes: whether this node would accept a service's clients if it had to take over. A
// blocked standby comes last in the election. The active node reads the findings before it steps down. A node's step-down can end when the
// findings show that its firewall has been repaired.
package readiness

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// Findings has the result for each port from one run of the standby probes.
type Findings map[cluster.ServicePort]cluster.StandbyFinding

// PortsOf returns each listed port of each VIP of a service.
func PortsOf(conf *config.Service) (ports []cluster.ServicePort) {
	for _, vip := range conf.VIPs {
		for _, number := range conf.Ports {
			ports = append(ports, cluster.ServicePort{VIP: vip, Port: uint16(number)})
		}
		for _, number := range conf.UDPPorts {
			ports = append(ports, cluster.ServicePort{VIP: vip, Port: uint16(number), UDP: true})
		}
	}
	return ports
}

// Assessor assesses this node's readiness for one service. In the zero value, standby probes are turned off.
type Assessor struct {
	ports     []port
	testedAt  time.Time // when the latest run of the standby probes began
	askedAt   time.Time // when UrgentTests last asked for a test
	published *cluster.Readiness
	stepDown  stepDown
}

type port struct {
	cluster.PortTest

	differsSince time.Time // since when the port has failed here, and not at the active node
	wasBlocked   bool      // the firewall blocked the port at the last test, and no test has been possible since
}

// observe records a new result of the port's standby probe. If the port was blocked and can no longer be tested, because the peer that
// sends the standby probes is gone, the port does not count as repaired. In a site of two nodes, that peer is the active node, and the
// result is needed exactly when the active node has failed.
func (p *port) observe(finding cluster.StandbyFinding) {
	dropped := p.wasBlocked || (p.Blocked && p.Finding == cluster.StandbyDrops)
	*p = port{ServicePort: p.ServicePort, Finding: finding}
	p.Blocked = dropped && finding == cluster.StandbyDrops
	p.wasBlocked = dropped && (finding == NoPeer || finding == Lost || finding == NoUplink)
}

// Input is what the other stages know about the service.
type Input struct {
	Announcing    bool
	ChecksFail    bool
	SteppedDownAt time.Time // zero unless this node has stepped down

	// HostFault is a fault of this host that would make a share of the clients fail at every port, such as a full conntrack table. It is "" if
	// there is none. Such a fault is found without a standby probe.
	HostFault cluster.StandbyFinding
}

func (in Input) blocksEveryPort() bool { return in.HostFault != "" && !in.Announcing }

// Configure sets the ports to test. Ports that were configured before keep their results.
func (s *Assessor) Configure(wanted []cluster.ServicePort) {
	old := s.ports
	s.ports = make([]port, len(wanted))
	for i, id := range wanted {
		s.ports[i].PortTest = cluster.PortTest{ServicePort: id, Finding: Pending}
		if at := slices.IndexFunc(old, func(p port) bool { return p.ServicePort == id }); at >= 0 {
			s.ports[i] = old[at]
		}
	}
	if len(wanted) == 0 {
		s.published = nil
	}
}

// Observe records the results of one run of the standby probes, and reports whether the service must be evaluated again.
func (s *Assessor) Observe(findings Findings, began time.Time) (changed bool) {
	if began.Before(s.testedAt) {
		// A run that began later has already reported (see UrgentTests), so these results are out of date.
		return false
	}
	for i := range s.ports {
		p := &s.ports[i]
		finding, tested := findings[p.ServicePort]
		if !tested {
			continue
		}
		s.testedAt = began
		if finding != p.Finding {
			p.observe(finding)
			changed = true
		}
	}
	return changed || s.stepDown.awaitsTest()
}

// Judge works out which ports are blocked at this node. It reports whether the node is a blocked standby: some port was blocked when it
// could last be tested, or the host has a fault that affects every port.
func (s *Assessor) Judge(v *view.Service, in Input) (blocked bool) {
	for i := range s.ports {
		p := &s.ports[i]
		if in.ChecksFail && p.Finding == cluster.StandbyNoListener {
			// The listener is probably missing only because the proxy is down. Discard the result, or the node would stay blocked after the proxy
			// has restarted, until the next test.
			p.Finding = Pending
		}
		differs := !in.Announcing && p.differsFromActiveNode(v)
		v.TrackSince(&p.differsSince, differs)
		// The difference must last, because one host sees a change that is made on every host, such as a new allow list, before the others do.
		compared := v.Elapsed(p.differsSince, timing.StandbyComparison)
		p.ClientsFailed = !compared && !in.Announcing && p.sharesFault(v)
		p.Blocked = compared || p.ClientsFailed || (p.Blocked && differs)
		p.wasBlocked = p.wasBlocked && !in.Announcing
		blocked = blocked || p.Blocked || p.wasBlocked
	}
	return blocked || in.blocksEveryPort()
}

// Update works out which ports are blocked, and prepares the results for gossip. It reports whether the ports should be tested at once,
// because this node has just stepped down.
func (s *Assessor) Update(v *view.Service, in Input) (retest bool) {
	s.Judge(v, in)
	s.publish(&v.Clock, in)
	return len(s.ports) > 0 && s.stepDown.follow(in.SteppedDownAt, s.testedAt, s.ports, hasOnlyLastResorts(v))
}

// UrgentTests returns the ports that need a standby probe at once, at most once in each [timing.StandbyUrgent]. It is called while a loss
// of probes is not yet confirmed, so that the active node learns whether the firewall rules that cause the loss have just reached its
// standbys too. It is also called while an operator's fail-back waits for a blocked node.
func (s *Assessor) UrgentTests(clock *timing.Clock) (ports []cluster.ServicePort) {
	if len(s.ports) == 0 || clock.Within(s.askedAt, timing.StandbyUrgent) {
		return nil
	}
	s.askedAt = clock.Now
	clock.WakeAt(s.askedAt.Add(timing.StandbyUrgent))
	for i := range s.ports {
		ports = append(ports, s.ports[i].ServicePort)
	}
	return ports
}

// differsFromActiveNode reports whether a port fails in a way that clients would meet too.
//
// A standby probe has a node's source address, so an allow list may drop the probe and admit every client. A drop therefore counts only
// once an active node accepts the same probe. A missing listener counts unless the active node has no listener either.
func (p *port) differsFromActiveNode(v *view.Service) bool {
	if !fails(p.Finding) {
		return false
	}
	failsAlike := false
	for _, peer := range v.Announcers() {
		switch peer.Service(v.Name).Readiness.Of(p.ServicePort).Finding {
		case cluster.StandbyAccepts:
			return true
		case p.Finding:
			failsAlike = true
		}
	}
	return !failsAlike && (p.Finding == cluster.StandbyNoListener || p.Blocked)
}

// results returns the ports' results for [cluster.Readiness.Ports]: one entry for each port, or a single entry if all ports have the same
// result.
func (s *Assessor) results(in Input) []cluster.PortTest {
	if in.blocksEveryPort() {
		return []cluster.PortTest{{Finding: in.HostFault, Blocked: true}}
	}
	if len(s.ports) == 0 {
		return nil
	}
	result := func(p port) cluster.PortTest {
		p.ServicePort = cluster.ServicePort{}
		return p.PortTest
	}
	first := result(s.ports[0])
	if !slices.ContainsFunc(s.ports, func(p port) bool { return result(p) != first }) {
		return []cluster.PortTest{first}
	}
	all := make([]cluster.PortTest, len(s.ports))
	for i := range s.ports {
		all[i] = s.ports[i].PortTest
	}
	return all
}

func (s *Assessor) publish(clock *timing.Clock, in Input) {
	results := s.results(in)
	if results == nil {
		s.published = nil
		return
	}
	next := &cluster.Readiness{Ports: results}
	if s.published != nil {
		next.BlockedSince = s.published.BlockedSince
	}
	clock.TrackSince(&next.BlockedSince, next.IsBlocked())
	next.BlockedSince = next.BlockedSince.Round(0)
	s.published = next
}

// Published returns the ports' results for gossip, or nil if there is nothing to test. The value is never modified.
func (s *Assessor) Published() *cluster.Readiness { return s.published }

// Repairs counts how often this host's firewall has been repaired after it had caused a step-down.
func (s *Assessor) Repairs() int { return s.stepDown.repairs }
