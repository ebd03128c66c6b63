package cluster

import (
	"net/netip"
	"slices"
)

// Path is the result of a node's path probes for one VIP.
type Path struct {
	VIP       netip.Prefix `json:"vip"`
	Nodes     []string     `json:"nodes,omitempty"`     // that answer; none if the probes go unanswered
	Reflected bool         `json:"reflected,omitempty"` // they go unanswered although a router advertises a route
	// Unreachable means that they or the service probes go unanswered, and that a firewall is not a plausible cause.
	Unreachable bool `json:"unreachable,omitempty"`

	Service ServiceProbe `json:"service,omitempty"`
	Port    uint16       `json:"port,omitempty"` // the one that is lost or refused
	// LostPorts has every port that is lost, if anything else is answered.
	LostPorts []uint16 `json:"lost_ports,omitempty"`
	// Closed means that a lost port is refused, beside one that accepts connections.
	Closed bool `json:"closed,omitempty"`
	// Proxied means that a SYN proxy answers for a port, so that the port is not tested.
	Proxied bool `json:"proxied,omitempty"`
	// Filtered means that probes are lost for good although the service probes are answered, or clients are served.
	Filtered bool `json:"filtered,omitempty"`
	// Suspect means that it is lost where probes are known to pass. Only the progress of clients can explain that.
	Suspect bool `json:"suspect,omitempty"`
	// Confirmed means that it has been suspect for loss_time, even if clients are served.
	Confirmed bool `json:"confirmed,omitempty"`
	// SoleObserver means that a neighbour, or this node's routers, have reached the VIP since this node lost it.
	// The likely cause is a filter against this node's probes.
	SoleObserver bool `json:"sole_observer,omitempty"`
	// Routers asks the announcers to ping this node's gateways from the VIP, which only this node of its site has lost.
	Routers []netip.Addr `json:"routers,omitempty"`
	// RoutedFrom has those of other nodes whose replies arrive here.
	RoutedFrom []netip.Addr `json:"routed_from,omitempty"`
	// SiteReached means that the VIP is lost although the routers have a path to the active node's site.
	SiteReached bool `json:"site_reached,omitempty"`
	// PassedInSite tells a peer that has no answer yet that probes from their site have been answered before.
	PassedInSite bool `json:"passed_in_site,omitempty"`
	// PortsPassed is the same for the service probes of every port.
	PortsPassed bool `json:"ports_passed,omitempty"`
}

// ServiceProbe is what a node's service probes show about a VIP. It is empty without a result.
type ServiceProbe string

// The results of service probes.
const (
	ServiceVerified ServiceProbe = "verified" // every one of its ports accepts connections
	ServiceAnswers  ServiceProbe = "answers"  // some port does, or an echo request is answered, and none has stopped
	ServiceLost     ServiceProbe = "lost"     // a port that used to accept connections does not
	ServiceRefused  ServiceProbe = "refused"  // a port has only ever answered with a reset
)

// Answered reports that the VIP works, whichever node it leads to.
func (s ServiceProbe) Answered() bool { return s == ServiceVerified || s == ServiceAnswers }

// Lost reports that the probes show no working service, which may not be confirmed yet.
func (p Path) Lost() bool {
	return p.Service == ServiceLost || (len(p.Nodes) == 0 && !p.Service.Answered())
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

// Handover is why a node that is not elected still has a part in a service. It is empty for an active node and a standby.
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
