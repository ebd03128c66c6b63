package doctor

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"rhid/announce/kernel/readback"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
)

const (
	ospfProtocol = 89 // the IP protocol number
	// inspectTimeout limits the queries to the routing daemons, so that the node which asks for the examination gets an answer.
	inspectTimeout = 3 * time.Second

	codeAdjacency = "ospf-adjacency"
	codeTimers    = "ospf-timers"
	codeLink      = "ospf-link"
	codeRouterID  = "ospf-router-id"
)

// checkOSPF examines the routing daemon's adjacencies in each address family that has a VIP.
func (h *Host) checkOSPF(r *report, rules firewall) {
	settings := h.Model.Kernel.Readback
	check := ospfCheck{
		report: r, cfg: h.Model.Config, self: &h.Model.Self, file: h.File, rules: rules,
		readsBack: len(settings.From) > 0, inDaemon: h.Daemon,
	}
	if !check.readsBack {
		settings.From = settings.DetectDaemons()
	}
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	for _, ipv6 := range []bool{false, true} {
		if slices.ContainsFunc(h.Model.Kernel.Routed, func(vip netip.Prefix) bool { return vip.Addr().Is6() == ipv6 }) {
			check.judge(readback.Inspect(ctx, settings, ipv6))
		}
	}
	if h.Model.ViaKernel() {
		check.noteBorderRouter()
	}
}

// ospfCheck turns what the routing daemons show into findings.
type ospfCheck struct {
	report    *report
	cfg       *config.Config
	self      *config.Node
	file      string // as Host.File
	rules     firewall
	readsBack bool // rhid reads its routes back from the routing daemons; otherwise they were only detected
	inDaemon  bool // the queries had the permissions of rhid's daemon
}

// judge reports on the instances of one address family. One of them with an adjacency is enough.
func (c *ospfCheck) judge(instances []readback.Instance) {
	anyAdjacent := slices.ContainsFunc(instances, func(in readback.Instance) bool { return slices.ContainsFunc(in.Interfaces, isAdjacent) })
	for i := range instances {
		switch in := &instances[i]; {
		case in.Err != nil:
			c.reportNoAnswer(in, anyAdjacent)
		case slices.ContainsFunc(in.Interfaces, isAdjacent):
			c.compareWithFile(in)
			c.checkTimers(in)
			c.checkOtherLinks(in)
			c.checkLANs(in)
		case !anyAdjacent:
			c.compareWithFile(in)
			c.explainNoAdjacency(in)
		}
	}
}

// printCommand returns the command that prints both ends of this node's link from the file.
func (c *ospfCheck) printCommand() string {
	command := "rhid config router"
	if c.file != "" {
		command += " " + Quote(c.file)
	}
	return command + " --via kernel --node " + Quote(c.self.Name)
}

func (c *ospfCheck) compareCommand() string {
	return c.printCommand() + " # compare with the routing daemon's and the router's configuration"
}

func isAdjacent(link readback.Interface) bool { return neighbourIn(&link, readback.StateFull) != nil }

// neighbourIn returns the first neighbour of an interface that has one of the states, or nil.
func neighbourIn(link *readback.Interface, states ...readback.NeighbourState) *readback.Neighbour {
	if i := slices.IndexFunc(link.Neighbours, func(n readback.Neighbour) bool { return slices.Contains(states, n.State) }); i >= 0 {
		return &link.Neighbours[i]
	}
	return nil
}

func versionOf(in *readback.Instance) string {
	if in.IPv6 {
		return "OSPFv3"
	}
	return "OSPFv2"
}

// reportNoAnswer reports a routing daemon that could not be queried. Without read-back, rhid does not have to reach it.
func (c *ospfCheck) reportNoAnswer(in *readback.Instance, otherIsAdjacent bool) {
	group := "frrvty"
	if in.Daemon == readback.BIRD {
		group = "bird"
	}
	grant := "systemctl edit rhid # add SupplementaryGroups=" + group + " under [Service], and restart rhid"
	lacksPermission := errors.Is(in.Err, os.ErrPermission) && c.inDaemon
	switch {
	case lacksPermission && c.cfg.Kernel.Readback.From == nil && !c.readsBack:
		c.report.add(control.SeverityInfo, codeAdjacency, grant,
			"rhid may not open the socket of %s, so it neither confirms its routes nor finds foreign ones", in.Name).Router = in.Name
	case !c.readsBack:
	case lacksPermission:
		c.report.problem(codeAdjacency, grant,
			"rhid may not open the socket of %s, so it cannot confirm any route: %v", in.Name, in.Err).Router = in.Name
	case errors.Is(in.Err, os.ErrNotExist), errors.Is(in.Err, syscall.ECONNREFUSED):
		if !otherIsAdjacent {
			finding := c.report.problem(codeAdjacency, "systemctl status "+in.Daemon+" # start it; FRR starts only what /etc/frr/daemons enables",
				"%s is not running, so this host has no OSPF adjacency: %v", in.Name, in.Err)
			finding.Cause = "not-running"
			finding.Router = in.Name
		}
	case errors.Is(in.Err, os.ErrPermission):
		c.report.unchecked("the OSPF adjacencies of "+in.Name, in.Err)
	default:
		c.report.warn("unchecked", "systemctl status "+in.Daemon, "the OSPF adjacencies of %s could not be checked: %v", in.Name, in.Err)
	}
}

// explainNoAdjacency reports each interface that should have an adjacency, with the reason that the host can see.
func (c *ospfCheck) explainNoAdjacency(in *readback.Instance) {
	add := func(reason, correction string) {
		finding := c.report.problem(codeAdjacency, correction, "%s has no %s adjacency: %s", in.Name, versionOf(in), reason)
		finding.Cause = string(alarm.CauseNoAdjacency)
		finding.Router = in.Name
	}
	links := slices.DeleteFunc(slices.Clone(in.Interfaces), func(link readback.Interface) bool { return link.Passive && !link.Down })
	if len(links) == 0 {
		add("no interface takes part. The uplink is probably down, passive or not configured for OSPF", c.compareCommand())
	}
	for i := range links {
		add(c.explainLink(in, &links[i]))
	}
}

// explainLink says why an interface has no adjacency, going by the neighbour that has got furthest. 2-Way comes after Init,
// because two hosts of priority 0 rightly stay in 2-Way, whatever keeps them from the router.
func (c *ospfCheck) explainLink(in *readback.Instance, link *readback.Interface) (reason, correction string) {
	stuck := neighbourIn(link, readback.StateExStart, readback.StateExchange, readback.StateLoading)
	isNode := func(n readback.Neighbour) bool { return c.nodeWithID(n.ID) != "" }
	routers := readback.Interface{Neighbours: slices.DeleteFunc(slices.Clone(link.Neighbours), isNode)}
	oneWay := neighbourIn(&routers, readback.StateInit)
	switch {
	case link.Down:
		return link.Name + " is down", "ip link show " + Quote(link.Name)
	case link.PointToPoint && len(link.Neighbours) > 1:
		return fmt.Sprintf("%s is point-to-point, but has %d neighbours; a shared LAN needs the network type broadcast",
			link.Name, len(link.Neighbours)), c.compareCommand()
	case stuck != nil:
		return fmt.Sprintf("neighbour %s on %s is in %s. If it stays there, the likely causes are that the two MTUs differ, "+
				"or a shared LAN is set to point-to-point%s",
				stuck.ID, link.Name, stuck.State, c.sequenceNumberAdvice(in)),
			"ip link show " + Quote(link.Name) + " # compare the MTU and the network type with the router's"
	case oneWay != nil:
		return fmt.Sprintf("neighbour %s on %s is in Init, so it does not accept this host's hellos. "+
			"The likely causes are a filter of IP protocol 89 on the way to it, or another key", oneWay.ID, link.Name), c.compareCommand()
	case len(link.Neighbours) > 0:
		return fmt.Sprintf("the neighbours on %s are in 2-Way or are other nodes, and none is the designated router. "+
			"The likely causes are that the router is down, or its interface is passive, "+
			"has priority 0, or has another key, area, area type or timers. This host has %s",
			link.Name, describeLink(in, link)), c.compareCommand()
	case c.rules.closedInput != "" && !c.rules.mentionsOSPF:
		return fmt.Sprintf("no neighbour is heard on %s. The likely cause is the input chain of table %s, "+
				"which drops by default, and has no rule for IP protocol 89", link.Name, c.rules.closedInput),
			"nft insert rule inet filter input meta l4proto 89 accept # in your own input chain"
	default:
		return fmt.Sprintf("no neighbour is heard on %s. The likely causes are that the router is down, or its interface is passive, "+
				"or has another key, area, area type, subnet or timers, or the same router ID, or that a firewall drops IP protocol 89. "+
				"This host has %s", link.Name, describeLink(in, link)),
			c.compareCommand()
	}
}

// describeLink lists the settings that the network team must compare with the router's.
func describeLink(in *readback.Instance, link *readback.Interface) string {
	return fmt.Sprintf("area %s (%s), hello %s, dead %s and router ID %s", link.Area, link.AreaType, link.Hello, link.Dead, in.RouterID)
}

// sequenceNumberAdvice names one more cause of an OSPFv2 adjacency that stays in ExStart, if the link has a key.
func (c *ospfCheck) sequenceNumberAdvice(in *readback.Instance) string {
	if in.IPv6 || c.cfg.Kernel.OSPF.PasswordFile == "" {
		return ""
	}
	return ", or one end is a recent FRR, such as 10.7, which drops the repeated MD5 sequence numbers of BIRD, Comware and NX-OS " +
		`(its log says "bad sequence"): run FRR at both ends or at neither, or set "no compatible rfc7474" in an FRR that has it`
}

// checkOtherLinks warns of a fault beside a working adjacency: a second uplink without one, or a LAN on which it will not last.
func (c *ospfCheck) checkOtherLinks(in *readback.Instance) {
	for i := range in.Interfaces {
		link := &in.Interfaces[i]
		sharesPointToPoint := link.PointToPoint && len(link.Neighbours) > 1
		if sharesPointToPoint || (len(link.Neighbours) > 0 && !isAdjacent(*link)) {
			reason, correction := c.explainLink(in, link)
			c.report.warn(codeAdjacency, correction, "%s has an %s adjacency, but %s", in.Name, versionOf(in), reason)
		}
	}
}

// checkTimers compares the routing daemon with kernel.ospf, by which rhid times its failovers and estimates.
func (c *ospfCheck) checkTimers(in *readback.Instance) {
	stated := &c.cfg.Kernel.OSPF
	for _, link := range in.Interfaces {
		if !isAdjacent(link) || link.Dead == 0 || link.Dead == stated.Dead() {
			continue
		}
		severity := control.SeverityWarning
		if link.Dead < stated.Dead() { // Clients then wait less than rhid says.
			severity = control.SeverityInfo
		}
		c.report.add(severity, codeTimers, "rhid rollout rhid.yaml --dry-run # after setting kernel.ospf.dead_interval to the real value",
			"%s has an %s dead interval of %s on %s, but rhid times failovers by %s", in.Name, versionOf(in), link.Dead, link.Name, stated.Dead())
	}
	if stated.BFD == nil || in.BFDUp {
		return
	}
	correction := c.compareCommand() + "; FRR needs bfdd=yes in /etc/frr/daemons"
	if c.rules.closedInput != "" && !c.rules.mentionsBFD {
		correction = fmt.Sprintf("nft insert rule inet filter input udp dport %d accept # a likely cause: table %s drops by default",
			bfdPort, c.rules.closedInput)
	}
	c.report.warn(codeTimers, correction,
		"kernel.ospf.bfd is set, but %s has no BFD session up for %s, so routers keep an unreachable host's routes for the dead interval",
		in.Name, versionOf(in))
}
