// Package control has the types of the daemon's API, and does no I/O; the package controlhttp sends them over HTTP.
// The JSON is stable: fields are added, never renamed or given another meaning.
package control

import (
	"net/netip"
	"time"

	"rhid/announce"
	"rhid/announce/bgp"
	"rhid/checks"
	"rhid/services"
)

// Intent is an operator override.
type Intent struct {
	Kind    string        `json:"kind"`    // drain, pin, shift, freeze, failback
	Subject string        `json:"subject"` // node:NAME, site:NAME, service:NAME[@NODE], group:NAME[@NODE] or cluster
	Arg     string        `json:"arg,omitempty"`
	Why     string        `json:"why,omitempty"`
	For     checks.Millis `json:"for_ms,omitempty"` // 0 means until cleared
	Clear   bool          `json:"clear,omitempty"`
	Who     string        `json:"who,omitempty"` // filled in by the daemon from the socket's peer
	Node    string        `json:"node,omitempty"`
	Set     time.Time     `json:"set,omitzero"`
	Until   time.Time     `json:"until,omitzero"`

	Percent *int          `json:"percent,omitempty"`  // of a shift: the target's final share of new connections
	Step    int           `json:"step,omitempty"`     // percentage points at a time; 0 is all at once
	Every   checks.Millis `json:"every_ms,omitempty"` // duration of a step
}

// Trust is the request to accept a node's new public key, and its response.
type Trust struct {
	Node      string `json:"node"`
	PublicKey string `json:"public_key,omitempty"` // base64; empty if the node presents none now, so its next key is accepted
	Who       string `json:"who,omitempty"`        // filled in by the daemon from the socket's peer
}

// Cluster is the cluster as this node sees it.
type Cluster struct {
	Name      string    `json:"name"`
	Certainty string    `json:"certainty"` // single, settling, settled, isolated
	Since     time.Time `json:"since,omitzero"`
	Encrypted bool      `json:"encrypted"`
	Keys      []string  `json:"keys,omitempty"` // key IDs; the first encrypts
	Nodes     []Node    `json:"nodes"`
	Intents   []Intent  `json:"intents"`
}

// Node is this node's view of a cluster member.
type Node struct {
	Name       string    `json:"name"`
	Site       string    `json:"site,omitempty"`
	Address    string    `json:"address"`
	PublicKey  string    `json:"public_key,omitempty"` // in base64, as this node knows it
	Liveness   string    `json:"liveness"`             // unknown, alive, left, dead
	Since      time.Time `json:"since,omitzero"`
	Version    string    `json:"version,omitempty"`
	Digest     string    `json:"digest,omitempty"`
	Load       int       `json:"load"`
	Capacity   int       `json:"capacity"`   // the services that it announces
	Announcing []string  `json:"announcing"` // services

	Leaving map[string]string `json:"leaving,omitempty"` // services whose routes may still be at a router, and where
	Sees    []string          `json:"sees"`              // the nodes that it reports as alive

	Capabilities []string `json:"capabilities,omitempty"` // optional features that its version supports

	ConfigDiffers string `json:"config_differs,omitempty"` // in which keys its configuration differs from this node's

	Description     string `json:"description,omitempty"`
	SiteDescription string `json:"site_description,omitempty"`
}

// Holder is a node that announces a service.
type Holder struct {
	Node     string `json:"node"`
	Rank     int    `json:"rank"`
	Exported int    `json:"exported"`        // routers that have its route
	Share    int    `json:"share,omitempty"` // percent of new connections during a shift or ramp
	Of       int    `json:"of"`
}

// Status is everything the daemon knows, for `rhid status`.
type Status struct {
	Node       string      `json:"node"`
	Site       string      `json:"site,omitempty"`
	Version    string      `json:"version"`
	State      string      `json:"state"` // starting, running, draining, stopping
	Started    time.Time   `json:"started,omitzero"`
	Config     ConfigState `json:"config"`
	Services   []Service   `json:"services"`
	Neighbours []Neighbour `json:"neighbours"`
	Links      []Link      `json:"links"`
	Overload   *Condition  `json:"overload,omitempty"` // only with an overload check
	Alarms     []Alarm     `json:"alarms"`

	Description     string `json:"description,omitempty"` // of this node
	SiteDescription string `json:"site_description,omitempty"`

	Exportable []netip.Prefix `json:"exportable,omitempty"` // the prefixes that the BGP export filter permits, read back
	Cluster    *Cluster       `json:"cluster,omitempty"`    // with several nodes

	Parts map[string][]string `json:"parts,omitempty"` // names of the parts of each service that is split into parts

	Groups []Group `json:"groups,omitempty"` // configured groups of services

	Obstacles []Obstacle `json:"obstacles,omitempty"` // why nodes could not take a service over
	HeldDown  []Obstacle `json:"held_down,omitempty"` // why nodes that could take over come last, for longer than failback.delay

	OutOfService []Obstacle `json:"out_of_service,omitempty"` // the nodes that are stopping or under maintenance

	DNS *DNS `json:"dns,omitempty"` // with a dns section

	Shadow *Shadow `json:"shadow,omitempty"` // in shadow mode, where verdicts and holders are hypothetical
}

// Service is one service on this node.
type Service struct {
	Name    string           `json:"name"`
	Verdict services.Verdict `json:"verdict"`
	Rank    int              `json:"rank"`
	Fitness services.Fitness `json:"fitness"`          // as used in the election
	Remedy  string           `json:"remedy,omitempty"` // how to improve this node's fitness
	Since   time.Time        `json:"since,omitzero"`   // of the verdict
	Reason  services.Reason  `json:"reason"`

	Degraded    bool `json:"degraded,omitempty"`    // the health checks pass, with a warning
	Maintenance bool `json:"maintenance,omitempty"` // the service would be up without its maintenance files

	Description string `json:"description,omitempty"`

	State   ServiceState    `json:"state,omitempty"`   // for its clients
	Summary string          `json:"summary,omitempty"` // why it is not up
	Roles   map[string]Role `json:"roles,omitempty"`   // of the nodes in its order

	Weakness Weakness `json:"-"` // the lack of redundancy that Summary names, for the status page

	Delivery     Delivery   `json:"delivery,omitempty"`     // State without the redundancy; read it with Delivered
	FailingSince time.Time  `json:"failing_since,omitzero"` // the earliest sign of the failure, while clients fail
	Evidence     []Evidence `json:"evidence,omitempty"`     // what State rests on, for each VIP, site and port

	Remote           bool `json:"remote,omitempty"`            // this node is not in its takeover order, and only reports on it
	Standbys         int  `json:"standbys,omitempty"`          // nodes that can take it over
	StandbysExpected int  `json:"standbys_expected,omitempty"` // how many there would be if no node had failed

	StandbysConfigured int  `json:"standbys_configured,omitempty"` // how many the file asks for, whatever has become of them
	StandbysProbed     bool `json:"standbys_probed,omitempty"`     // standby probes are on for it

	Readiness []Readiness `json:"standby_probes,omitempty"` // of the standbys, with cluster.standby_probes

	Holders []Holder             `json:"holders"` // on all nodes, best first
	VIPs    []announce.VIPStatus `json:"vips"`

	Election  *Election    `json:"election,omitempty"`
	Paths     Paths        `json:"paths,omitempty"`
	Verified  Verification `json:"verified,omitempty"` // summary of all Paths, but no better than Evidence
	Handovers []Handover   `json:"handovers,omitempty"`
	Search    []Attempt    `json:"recovery,omitempty"` // while some node has failed an attempt, or is about to make one
	Tried     []TriedPlace `json:"tried,omitempty"`    // where signs of a fault have appeared lately, which limits further moves
	Clients   []Clients    `json:"clients,omitempty"`  // what the announcing nodes see of their clients, while probes are lost

	Shift *services.TrafficShift `json:"shift,omitempty"` // the shift or fail-back ramp in progress

	FailbackWaits []FailbackWait `json:"failback_waits,omitempty"` // the nodes whose fail-back would reset long-lived connections

	KeepConnections bool          `json:"keep_connections,omitempty"` // the file states keep_connections: true
	KeptBy          []string      `json:"kept_by,omitempty"`          // the nodes that would keep this node's connections in a move
	Connections     []Connections `json:"connections,omitempty"`      // of this node, and those that other nodes retain
}

// Odd reports whether the service is in an abnormal state that deserves an operator's attention.
func (s *Service) Odd() bool {
	impaired := !s.Remote && (s.Fitness != services.Ready || s.Degraded || s.Verdict == services.Hold)
	probesAreLost := s.Paths.Has(PathUnreachable) || len(s.Clients) > 0
	return impaired || probesAreLost || len(s.Holders) == 0 || s.Delivered().Fails()
}

// Reached reports whether a router has the holder's route. It is true if no router can be observed.
func (h Holder) Reached() bool { return h.Exported > 0 || h.Of == 0 }

// Neighbour is one BGP neighbour.
type Neighbour struct {
	bgp.NeighbourStatus

	Established bool   `json:"established"`
	Why         string `json:"why,omitempty"` // why there is no stable session
	BFD         *BFD   `json:"bfd,omitempty"` // nil unless configured
}

// BFD is the BFD session with a neighbour.
type BFD struct {
	State       string    `json:"state"` // of RFC 5880: up, init, down, admin-down
	Since       time.Time `json:"since,omitzero"`
	Why         string    `json:"why,omitempty"` // why it is not up
	Hops        string    `json:"hops"`          // single or multi
	IntervalMS  float64   `json:"interval_ms"`   // the negotiated transmit interval
	DetectionMS float64   `json:"detection_ms"`  // the detection time
	Diag        string    `json:"diag"`
	RemoteDiag  string    `json:"remote_diag"`
	Flaps       int       `json:"flaps"`   // sessions that were lost
	Refused     uint64    `json:"refused"` // packets that were discarded
}

// Link is a path that this node depends on.
type Link struct {
	Name     string       `json:"name"`
	Effect   string       `json:"effect"`             // alarm, standby, down
	Backends []string     `json:"backends,omitempty"` // backends of the services that depend on it; empty means all
	State    checks.State `json:"state"`
	Since    time.Time    `json:"since,omitzero"`
	Probes   []LinkProbe  `json:"probes"`
}

// LinkProbe is one address along a link.
type LinkProbe struct {
	Target string             `json:"target,omitempty"`
	State  checks.State       `json:"state"`
	Detail string             `json:"detail"`
	Window *checks.LinkStatus `json:"window,omitempty"`
}

// Condition is the state of a link, or of a node's load. An overloaded node is Down, and takes over no more services.
type Condition struct {
	State  checks.State `json:"state"`
	Since  time.Time    `json:"since,omitzero"`
	Detail string       `json:"detail"`
}

// Explanation is one service with everything that led to its verdict.
type Explanation struct {
	Node     string            `json:"node,omitempty"` // the node that explains
	Service  Service           `json:"service"`
	Decision services.Decision `json:"decision"`
	Pool     string            `json:"pool"` // the pool's state as one sentence
	Checks   []checks.Status   `json:"checks"`
	Links    []Link            `json:"links"` // the links that the service depends on

	Parts []Explanation `json:"parts,omitempty"` // for a service in parts; the other fields then hold only its name

	Alarms []Alarm `json:"alarms,omitempty"` // the service's alarms, and the alarms that caused them

	Shadow bool `json:"shadow,omitempty"` // in shadow mode: the verdict is not carried out
}

// Started is the event that a daemon records at its start. It supersedes the state of all earlier runs.
const Started = "started"

// EventFailover is the kind of the event that a node records when it replaces a failed active node.
const EventFailover = "failover"

// Problem is the body of every response that is not 2xx.
type Problem struct {
	Error string    `json:"error"`
	Code  ErrorCode `json:"code,omitempty"`
}

// Alarm codes, in addition to those of cluster.ProblemCode. Monitoring matches on them. Each has a row in the
// package alarm, which says everything else about it.
const (
	AlarmAllDown        = "all-down"          // no node can serve a service, and one keeps its route
	AlarmNoHolder       = "no-holder"         // no router has a route of any node
	AlarmFewHolders     = "few-holders"       // fewer nodes announce a service than should
	AlarmNotActual      = "wanted-not-actual" // a VIP or route differs from its desired state for too long
	AlarmRouteRefused   = "route-refused"     // a router was sent a route, and does not use it
	AlarmRouteGone      = "route-gone"        // no router reflects the route of an announcing node
	AlarmLostAgain      = "lost-again"        // another program repeatedly removes a VIP or route
	AlarmReadbackOff    = "readback-off"      // routes are not read back from a routing daemon
	AlarmDegraded       = "degraded"          // a service is up, but degraded
	AlarmBlind          = "blind"             // this host is unable to run a check
	AlarmNeighbourDown  = "neighbour-down"
	AlarmNoHoldTimer    = "no-hold-timer"    // a router never drops the routes of a silent node
	AlarmNeighbourFlood = "neighbour-floods" // a router sends more than VIPs
	AlarmBFDDown        = "bfd-down"
	AlarmStranger       = "vip-stranger" // a router has a VIP from outside the cluster
	AlarmCovered        = "vip-covered"  // a router has a less specific prefix that covers a VIP
	AlarmSplit          = "vip-split"    // a router has a more specific prefix within a VIP
	AlarmLinkDown       = "link-down"
	AlarmLinkFull       = "link-full" // a link stays above the limit of its load check
	AlarmServerDown     = "server-down"
	AlarmLineUnstable   = "line-unstable" // the WAN link between two sites keeps failing
	AlarmOverloaded     = "overloaded"
	AlarmConfig         = "config"  // a reload was refused
	AlarmHost           = "host"    // a sysctl, a route or a listener is not as VIPs need it
	AlarmReports        = "reports" // the endpoint for reports is not open
	AlarmWeb            = "web"     // the HTTP listener is not open
	AlarmJournal        = "journal" // events cannot be written to disk
	AlarmNotify         = "notify"  // notifications cannot be delivered to a receiver
	AlarmNodeDead       = "node-dead"
	AlarmNodeAbsent     = "node-absent" // a node stays away without a drain
	AlarmIsolated       = "isolated"    // no other node is reachable

	AlarmDNSServerDown = "dns-server-down" // rhid dns is not connected, or cannot listen
	AlarmDNSStale      = "dns-stale"       // rhid dns does not use the latest answer table
	AlarmDNSClients    = "dns-clients"     // the client file is invalid
	AlarmDNSNameDown   = "dns-name-down"   // no site can serve a name

	AlarmDNSFamilyDown    = "dns-family-down"    // a name's only A or AAAA answers are drained or down
	AlarmDNSAddressDown   = "dns-address-down"   // the address of an answer has stopped answering the other sites' probes
	AlarmDNSNoWayOut      = "dns-no-way-out"     // a site's address probes are lost, and the fault may be its own
	AlarmDNSClientsDiffer = "dns-clients-differ" // live nodes have different client data

	AlarmGroupSplit = "group-split" // no site can serve all members of a colocated group
	AlarmGroupCheck = "group-check" // a group's check is down or degraded on this node

	AlarmUnreachable     = "vip-unreachable"  // a VIP is announced, and some node's probes do not reach the service
	AlarmHandoverBlocked = "handover-blocked" // a node keeps its route because its successor is not shown to be reachable

	AlarmSteppedDown    = "stepped-down"    // no probe reached a service at a node, which remains only a last resort
	AlarmMoveUndone     = "move-undone"     // a node has taken a service back from a successor that stepped down
	AlarmProbesFiltered = "probes-filtered" // probes are lost although the service works
	AlarmPortRefused    = "port-refused"    // a port of a service has only ever refused its service probes

	AlarmClientsFailing = "clients-failing"  // a node sees that its clients' connections fail
	AlarmProxyFull      = "proxy-full"       // connections fail because a listener's accept queue is full
	AlarmClientWatch    = "client-watch-off" // the kernel cannot show the clients' packets

	AlarmCannotServe   = "cannot-serve"   // a node is up and cannot serve a service of its takeover order
	AlarmNoStandby     = "no-standby"     // no node is left to take a service over
	AlarmDigestDiffers = "digest-differs" // the nodes' configurations differ for longer than a rolling reload takes
)
