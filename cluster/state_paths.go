package cluster

import (
	"net/netip"
	"slices"
)

// Path is what a node, the sender, knows about one VIP from its path probes and service probes.
//
// An observation is something that the sender has seen itself. A verdict is a conclusion that the sender has drawn from
// its observations, and sometimes from what its peers publish. As a loss goes on, it is first Suspect and then
// Confirmed. It is Unreachable if nothing explains it, and Filtered if other evidence shows that the VIP works.
type Path struct {
	// VIP is the address or prefix that the sender probes.
	VIP netip.Prefix `json:"vip"`
	// Nodes names the nodes that answer the sender's path probes of the VIP (an observation). It is empty if the path
	// probes are lost.
	Nodes []string `json:"nodes,omitempty"`
	// Reflected means that the path probes are lost although a router advertises a route for the VIP to the sender (an
	// observation).
	Reflected bool `json:"reflected,omitempty"`
	// Unreachable is the sender's verdict that clients cannot reach the VIP. The loss is confirmed, it has lasted long
	// enough to act on, and a firewall is not a plausible cause. The verdict depends on the peers' reports: for example,
	// it is false while a site peer reaches the VIP.
	Unreachable bool `json:"unreachable,omitempty"`

	// Service is the result of the sender's service probes of the VIP (an observation).
	Service ServiceProbe `json:"service,omitempty"`
	// Port is the first port that is lost or refused, if Service is ServiceLost or ServiceRefused (an observation).
	Port uint16 `json:"port,omitempty"`
	// LostPorts lists the ports that used to accept service probes and no longer do (an observation). It is empty if no
	// probe of the VIP is answered at all.
	LostPorts []uint16 `json:"lost_ports,omitempty"`
	// Unanswered lists the ports that do not accept the sender's service probes now, whether or not they used to (an
	// observation). It is set only if Service is neither empty nor ServiceVerified, and only reports read it.
	Unanswered []uint16 `json:"unanswered,omitempty"`
	// Closed means that a lost port answers with a reset, while another port accepts connections (an observation).
	Closed bool `json:"closed,omitempty"`
	// Proxied means that a SYN proxy answers the service probes of some port (an observation), so those probes do not
	// test the port.
	Proxied bool `json:"proxied,omitempty"`
	// Survey is the share of new flows that the sender has found lost (an observation). It is set only while some node has lost some.
	Survey FlowSurvey `json:"survey,omitzero"`
	// Filtered is the sender's verdict that only probes are dropped, and clients are not affected. The loss is
	// confirmed, but stronger evidence shows that the VIP works: service probes are answered, a site peer reaches the
	// VIP, or clients are served. The verdict depends on the peers' reports, such as ServiceState.Serving.
	Filtered bool `json:"filtered,omitempty"`
	// Suspect is the sender's verdict that its probes are lost on a path where they are known to pass, and that its own
	// link or router is not the cause. Only evidence that clients are served can explain such a loss.
	Suspect bool `json:"suspect,omitempty"`
	// Confirmed is the sender's verdict that a Suspect loss has lasted for loss_time. It stays true even if clients are served.
	Confirmed bool `json:"confirmed,omitempty"`
	// Recurs is the sender's verdict that brief losses keep returning. It stays true between those losses.
	Recurs bool `json:"recurs,omitempty"`
	// SoleObserver is the sender's verdict that the loss concerns only the sender: since it began, a site peer has
	// reached the VIP, or the sender's routers have (see RoutedFrom). The likely cause is a filter against the sender's
	// probes. The verdict depends on the peers' reports.
	SoleObserver bool `json:"sole_observer,omitempty"`
	// Routers is a request: it asks the announcing nodes to ping these addresses, the sender's routers, from the VIP.
	// The sender sets it when it has lost the VIP, and no other node of its site can confirm or contradict the loss.
	Routers []netip.Addr `json:"routers,omitempty"`
	// RoutedFrom answers the Routers of other nodes: it lists the routers whose replies to those pings arrive at the
	// sender (an observation). These routers can therefore reach the VIP.
	RoutedFrom []netip.Addr `json:"routed_from,omitempty"`
	// SiteReached means that the sender has lost the VIP where probes are known to pass, although its path probes still
	// reach an announcing node's uplink or router (an observation). So the sender is not cut off from that node's site.
	SiteReached bool `json:"site_reached,omitempty"`
	// PassedInSite means that path probes of the VIP from the sender's site have been answered before (an observation,
	// possibly learnt from a site peer). It is set only while a peer in that site has no answer of its own yet.
	PassedInSite bool `json:"passed_in_site,omitempty"`
	// PortsPassed means that every port has accepted the sender's service probes before (an observation). It is set only
	// while a peer in the sender's site has no result for its own service probes.
	PortsPassed bool `json:"ports_passed,omitempty"`
}

// FlowSurvey is the result of service probes from many source ports. A flow counts as lost only if it is lost every time,
// while other flows pass. Random loss and a rate limit therefore leave LostPercent at 0.
type FlowSurvey struct {
	// Port is the TCP port that was surveyed. It is 0 without a result.
	Port uint16 `json:"port"`
	// Measured means that enough probes of the VIP have been answered to tell LostPercent.
	Measured bool `json:"measured,omitempty"`
	// LostPercent is the share of the new flows that are lost. It is 100 if only reused flows pass.
	LostPercent uint8 `json:"lost_percent,omitempty"`
	// Link is the same test from the sender to its routers and back. It is empty if no router returns those probes.
	Link LinkTest `json:"link,omitempty"`
}

// LinkTest says whether a node's own link to its routers loses flows.
type LinkTest string

// The results of that test.
const (
	LinkClean LinkTest = "clean"
	LinkLossy LinkTest = "lossy"
)

// IsLossy reports whether flows are lost, on the way to the VIP or on the sender's own link.
func (s FlowSurvey) IsLossy() bool { return s.LostPercent > 0 || s.Link == LinkLossy }

// ServiceProbe is what a node's service probes show about a VIP. It is empty without a result.
type ServiceProbe string

// The results of service probes.
const (
	ServiceVerified ServiceProbe = "verified" // every one of its ports accepts connections
	ServiceAnswers  ServiceProbe = "answers"  // some port does, or an echo request is answered, and none has stopped
	ServiceLost     ServiceProbe = "lost"     // a port that used to accept connections does not
	ServiceRefused  ServiceProbe = "refused"  // a port has only ever answered with a reset
)

// Answered reports whether the service probes show that the VIP works. They do not show which node answers.
func (s ServiceProbe) Answered() bool { return s == ServiceVerified || s == ServiceAnswers }

// Lost reports that the probes show no working service, which may not be confirmed yet.
func (p Path) Lost() bool {
	return p.Service == ServiceLost || (len(p.Nodes) == 0 && !p.Service.Answered())
}

// Accepts reports that a TCP port of the service accepts the sender's service probes.
func (p Path) Accepts(port uint16) bool {
	switch {
	case p.Service == ServiceVerified:
		return true
	case len(p.Unanswered) > 0:
		return !slices.Contains(p.Unanswered, port)
	default: // The sender has no verdict on the service, so it names only the ports that it has lost.
		return len(p.LostPorts) > 0 && !slices.Contains(p.LostPorts, port)
	}
}

// PathTo returns the node's probe result for a VIP, and whether it has one.
func (s ServiceState) PathTo(vip netip.Prefix) (Path, bool) {
	if i := slices.IndexFunc(s.Paths, func(p Path) bool { return p.VIP == vip }); i >= 0 {
		return s.Paths[i], true
	}
	return Path{}, false
}

// Reaches reports whether the probes of any VIP arrive at a node.
func (s ServiceState) Reaches(node string) bool {
	return slices.ContainsFunc(s.Paths, func(p Path) bool { return slices.Contains(p.Nodes, node) })
}

// ProbedSites records that path probes of one family have passed between two sites, or within one.
type ProbedSites struct {
	Sites [2]string `json:"sites"` // sorted
	IPv6  bool      `json:"ipv6,omitempty"`
}

// Handover says why a node that is not elected still has a route for a service, or may announce one again. It is empty
// for an active node and for a standby.
type Handover string

// The handover states. maintainers/architecture.md has the transitions.
const (
	HandoverNone              Handover = ""
	HandoverAwaitingSuccessor Handover = "awaiting-successor" // at the worst rank until the elected nodes have exported
	HandoverAwaitingProof     Handover = "awaiting-proof"     // at the worst rank until probes reach another node
	HandoverGuarded           Handover = "guarded-withdrawal" // withdrawn without proof, and ready to announce again
	HandoverBlocked           Handover = "blocked"            // at the worst rank: the guarded withdrawal failed or is forbidden
	HandoverBackup            Handover = "backup"             // at the worst rank: the active node is unreachable from here
	HandoverColdStartBackup   Handover = "cold-start-backup"  // at the worst rank, to tell a route filter from a firewall
)
