package control

import (
	"net/netip"
	"slices"
	"time"

	"rhid/services"
)

// PathState is what path probes show about a VIP from one site.
type PathState string

// The states of a Path.
const (
	PathReached     PathState = "reached"
	PathUnreachable PathState = "unreachable" // from at least one node of the site
	PathUnverified  PathState = "unverified"  // no evidence: a firewall, a single node, or probes turned off
)

// Path is where the network delivers one site's traffic for a VIP.
type Path struct {
	VIP   netip.Prefix `json:"vip"`
	Site  string       `json:"site,omitempty"` // of the probing nodes
	State PathState    `json:"state"`

	Nodes           []string `json:"nodes,omitempty"`            // that answer the probes
	UnreachableFrom []string `json:"unreachable_from,omitempty"` // nodes whose probes are lost
	SoleObserver    bool     `json:"sole_observer,omitempty"`    // no other node has lost them, and its router reaches the VIP

	// ServiceVerified means that service probes connect to every TCP port for the site. It sums up the service's Evidence.
	ServiceVerified bool `json:"service_verified,omitempty"`
	Port            int  `json:"port,omitempty"` // one that is unreachable, or refuses connections
}

// Verification is the extent to which probes from every site have confirmed a service.
type Verification string

// The degrees of verification.
const (
	Unverified      Verification = "unverified"
	RouteVerified   Verification = "route"   // its VIPs lead to a node; its ports are not configured, or not shown to work
	ServiceVerified Verification = "service" // its ports accept connections
)

// Verification returns the highest degree of verification that all paths have.
func (paths Paths) Verification() Verification {
	switch {
	case len(paths) == 0 || paths.Has(PathUnreachable):
		return Unverified
	case !slices.ContainsFunc(paths, func(p Path) bool { return !p.ServiceVerified }):
		return ServiceVerified
	case paths.Has(PathUnverified):
		return Unverified
	default:
		return RouteVerified
	}
}

// Paths has one entry for each VIP and site, ordered by VIP and then by site.
type Paths []Path

// Has reports whether any path is in a state.
func (paths Paths) Has(state PathState) bool {
	return slices.ContainsFunc(paths, func(p Path) bool { return p.State == state })
}

// ByVIP splits the paths into one group for each VIP.
func (paths Paths) ByVIP() []Paths {
	var groups []Paths
	start := 0
	for end := 1; end <= len(paths); end++ {
		if end == len(paths) || paths[end].VIP != paths[start].VIP {
			groups = append(groups, paths[start:end])
			start = end
		}
	}
	return groups
}

// Handover is a node that is not elected, but still announces a service or may announce it again.
type Handover struct {
	Node   string    `json:"node"`
	State  string    `json:"state"` // a cluster.Handover
	Since  time.Time `json:"since,omitzero"`
	Detail string    `json:"detail"` // what it waits for, or why it stays

	ExpectedBy time.Time `json:"expected_by,omitzero"` // when the timer of this state runs out; zero if it has none, or has run out
}

// Obstacle says in an operator's words why the handover has not finished.
func (h *Handover) Obstacle() string {
	until := ""
	if !h.ExpectedBy.IsZero() {
		until = "; expected to end by " + ClockTime(h.ExpectedBy)
	}
	switch h.State {
	case "awaiting-successor":
		return "the next node has not taken over yet"
	case "awaiting-proof":
		return h.Detail + until
	case "guarded-withdrawal":
		return "rhid is checking that traffic reaches the next node" + until
	case "blocked":
		return "the handover is blocked: " + h.Detail
	case "backup", "cold-start-backup":
		return "its route is needed as a backup: " + h.Detail
	default:
		return h.Detail
	}
}

// Election summarises a decision, so that a client can follow all services with one request.
type Election struct {
	Candidates []string          `json:"candidates"`
	Elected    []string          `json:"elected"`
	Returning  map[string]string `json:"returning,omitempty"` // nodes that are about to fail back, and what they wait for

	ReturningBrief map[string]string `json:"returning_brief,omitempty"` // Returning, without the health checks that pass
}

// NewElection summarises d.
func NewElection(d *services.Decision) *Election {
	e := &Election{Candidates: make([]string, len(d.Candidates)), Elected: []string{}, Returning: map[string]string{}}
	for i := range d.Candidates {
		c := &d.Candidates[i]
		e.Candidates[i] = c.Node
		if c.Chosen {
			e.Elected = append(e.Elected, c.Node)
		}
		if c.Returns {
			e.Returning[c.Node] = c.Reason.Evidence
			if e.ReturningBrief == nil {
				e.ReturningBrief = map[string]string{}
			}
			e.ReturningBrief[c.Node] = c.Reason.Briefly()
		}
	}
	return e
}

// Clients is what one node sees of the clients of a port.
type Clients struct {
	Node    string       `json:"node"`
	VIP     netip.Prefix `json:"vip"`
	Port    int          `json:"port,omitempty"` // 0 for any, if the service lists none
	UDP     bool         `json:"udp,omitempty"`
	Verdict string       `json:"verdict"`
	Seen    string       `json:"seen"` // the counts, as a sentence

	Seconds   float64 `json:"seconds"` // the period of Attempts and Completed
	Attempts  int     `json:"attempts"`
	Completed int     `json:"completed"`
	Working   int     `json:"working"`
	Stalled   int     `json:"stalled"`
}

// IsOutage reports that the node's new clients are not served. It agrees with cluster.ClientEvidence.IsOutage,
// which this package cannot import, because the journal and notifications must not depend on gossip.
func (c Clients) IsOutage() bool { return c.Verdict == "failing" || c.Verdict == "overloaded" }
