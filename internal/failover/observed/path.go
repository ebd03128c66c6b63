package observed

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/observe/pathprobe"
)

// This file records this node's probes of one VIP.
//
// Capability: probes.

// Path has the results of this node's probes of one VIP, and their history.
type Path struct {
	// Result is the latest result, as the rules read it. It equals the field Raw, except that the answers to TCP service probes are ignored
	// while a SYN proxy may be sending them; see [Path.DistrustPorts].
	pathprobe.Result

	Raw pathprobe.Result // the latest result, exactly as the prober has reported it

	LostAt         time.Time // when IsLost last became true
	ReturningSince time.Time // since when the routers send the probes back to this node
	LastReached    []string  // the nodes that last answered the path probes

	// EverAnswered is true if the path probes are known to have passed. While it is false, their loss is no evidence.
	EverAnswered bool
	// PassedInSite is true if another node has answered the path probes of some node of this site.
	PassedInSite bool
	// EchoPassed is true if the service has no ports, and its echo requests have passed since the loss of the path probes was confirmed.
	EchoPassed bool
	// KnownPorts are the entries of Ports that have accepted a service probe. The loss of any other port is no evidence.
	KnownPorts pathprobe.PortSet
	Ports      []uint16

	Pinged     []netip.Addr // the routers of other sites that this node pings from the VIP
	RoutedFrom []netip.Addr // the routers in Pinged whose replies arrive

	// forgotten is true once `rhid forget-paths` has cleared the record of which probes used to pass. This node then does not copy that record
	// from its peers either, which would undo the command.
	forgotten       bool
	portsDistrusted bool
}

func (p *Path) apply(result pathprobe.Result) {
	p.Raw = result
	p.Result = result
	if p.portsDistrusted {
		p.Service.Proxied = p.Service.Proxied.With(result.Service.Answered.Without(pathprobe.Echo()))
		p.Service.Answered = p.Service.Answered.Within(pathprobe.Echo())
	}
	if len(result.Nodes) > 0 {
		p.EverAnswered = true
		p.LastReached = result.Nodes
	}
	echoPasses := len(p.Ports) == 0 && p.Confirmed && (p.Responds() || p.Service.Returned)
	p.EchoPassed = len(result.Nodes) == 0 && (p.EchoPassed || echoPasses)
	p.KnownPorts = p.KnownPorts.With(p.Service.Answered).Without(p.Service.Proxied.With(pathprobe.Echo()))
}

// DistrustPorts sets whether the ports' answers are treated as the answers of a SYN proxy, which prove nothing. This is the only way in
// which a conclusion of package evidence changes how the facts are read. The field Raw stays as it is.
func (p *Path) DistrustPorts(distrusted bool) {
	if p.portsDistrusted != distrusted {
		p.portsDistrusted = distrusted
		p.apply(p.Raw)
	}
}

// setPorts applies the ports of a reloaded configuration. What was known about other ports says nothing about the new ones.
func (p *Path) setPorts(ports []uint16) {
	if slices.Equal(p.Ports, ports) {
		return
	}
	p.Ports = ports
	p.KnownPorts = pathprobe.PortSet{}
	p.EchoPassed = false
	p.Service = pathprobe.ServiceResult{}
	p.Raw.Service = pathprobe.ServiceResult{}
	p.Flows = pathprobe.FlowLoss{}
	p.Raw.Flows = pathprobe.FlowLoss{}
}

// PortLost reports whether a port has stopped accepting connections.
func (p *Path) PortLost() bool { return p.Service.Lost.Overlaps(p.KnownPorts) }

// Responds decides whether the VIP works although its path probes may be lost.
//
// The VIP works if another host answers a service probe or an echo request, and no port has stopped answering. A service probe takes the
// same path as the clients, so it is stronger evidence than a path probe.
//
// Without this rule, a firewall that drops only path probes would move the service and block drains.
//
// Script: probe-filter.
func (p *Path) Responds() bool { return !p.Service.Answered.IsEmpty() && !p.PortLost() }

// RouteLost reports whether the path probes are lost, and no service probe contradicts them.
func (p *Path) RouteLost() bool { return p.Lost && !p.Responds() && !p.Service.Returned }

// IsLost reports whether the route or a port is lost.
func (p *Path) IsLost() bool { return p.RouteLost() || p.PortLost() }

// RouteLossConfirmed reports whether the route has been lost for loss_time. Both the path probes and the echo requests must have been lost
// for that long. The path probes alone prove nothing, because a filter against probes may have dropped them since long before the fault.
func (p *Path) RouteLossConfirmed() bool {
	return p.RouteLost() && p.Confirmed && p.Service.Confirmed.Overlaps(pathprobe.Echo())
}

// PortLossConfirmed reports whether a port has been lost for loss_time.
func (p *Path) PortLossConfirmed() bool { return p.Service.Confirmed.Overlaps(p.KnownPorts) }

// KnowsAllPorts reports whether the service has ports, and each has accepted a service probe at some time.
func (p *Path) KnowsAllPorts() bool {
	return len(p.Ports) > 0 && p.KnownPorts == pathprobe.AllPorts(len(p.Ports))
}

// PortsWork reports whether every port that has accepted a service probe before still accepts them. It is true for a VIP without such
// ports.
func (p *Path) PortsWork() bool { return p.Service.Answered.Covers(p.KnownPorts) }

// LeadsTo reports whether the routers deliver this node's probes to a node. The argument `self` is this node's name.
func (p *Path) LeadsTo(node, self string) bool {
	return slices.Contains(p.Nodes, node) || (node == self && p.Service.Returned)
}

// Report returns the facts that this node gossips about the VIP. Package evidence adds its conclusions.
func (p *Path) Report(vip netip.Prefix) cluster.Path {
	report := cluster.Path{VIP: vip, Nodes: p.Nodes, Proxied: !p.Service.Proxied.IsEmpty()}
	report.Service, report.Port = p.serviceState()
	report.Survey = cluster.FlowSurvey{Port: p.Flows.Port, Measured: p.Flows.Measured, LostPercent: p.Flows.Percent}
	switch p.Flows.Link {
	case pathprobe.LinkClean:
		report.Survey.Link = cluster.LinkClean
	case pathprobe.LinkLossy:
		report.Survey.Link = cluster.LinkLossy
	case pathprobe.LinkUntested:
	}
	if report.Service != "" {
		report.Unanswered = pathprobe.AllPorts(len(p.Ports)).Without(p.Service.Answered).Numbers(p.Ports)
	}
	lostPorts := p.Service.Lost.Within(p.KnownPorts)
	anyAnswer := len(p.Nodes) > 0 || !p.Service.Answered.IsEmpty()
	if !lostPorts.IsEmpty() && anyAnswer {
		report.LostPorts = lostPorts.Numbers(p.Ports)
		report.Closed = lostPorts.Overlaps(p.Service.Refused) && p.Service.Answered.Overlaps(p.KnownPorts)
	}
	return report
}

// serviceState sums up the service probes in one value. It also returns the first port that is lost or refuses connections, or 0.
func (p *Path) serviceState() (cluster.ServiceProbe, uint16) {
	all := pathprobe.AllPorts(len(p.Ports))
	switch {
	case p.PortLost():
		return cluster.ServiceLost, p.Service.Lost.Within(p.KnownPorts).First(p.Ports)
	case p.Service.Refused.Overlaps(p.Service.Confirmed):
		return cluster.ServiceRefused, p.Service.Refused.First(p.Ports)
	case !all.IsEmpty() && p.Service.Answered.Covers(all):
		return cluster.ServiceVerified, 0
	case p.Responds():
		return cluster.ServiceAnswers, 0
	default:
		return "", 0
	}
}

// ContainsOther reports whether a node other than the sender is among the nodes that answer the sender's probes.
func ContainsOther(nodes []string, sender string) bool {
	return slices.ContainsFunc(nodes, func(node string) bool { return node != sender })
}
