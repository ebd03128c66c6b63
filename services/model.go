package services

// Node is a configured cluster member.
type Node struct {
	Name     string
	Site     string
	Capacity int // services it may announce besides its main one; 0 is no limit
}

// Service holds the election settings of one service.
type Service struct {
	Name       string
	PartOf     string   // name of the configured service, if this is one of its parts
	Order      []string // takeover order: node names, the main node first; never empty
	Announcers int      // how many nodes announce at once; 0 is all
	PerSite    bool     // Announcers applies per site, not per cluster
	Priority   int      // higher priorities are assigned first
	Sticky     bool     // failback never: a ready active node is not preempted
	KeepDown   bool     // all_down keep: the last active node keeps announcing when no node can serve
	Always     bool     // all_down announce: with KeepDown, a failed node also starts to announce if no node does
	Exclusive  bool     // one node passes its check at a time, and the application promotes another if that fails
	Shiftable  bool     // its traffic can be divided between two nodes by percent
	Groups     []Group  // the groups that it is a member of; at most one is colocated

	Preferences map[string]int // by node, while all its checks pass; nil if Order alone decides
}

// Is reports whether name matches the service or its parent (PartOf).
func (s Service) Is(name string) bool {
	return name != "" && (s.Name == name || s.PartOf == name)
}

// State is a node's reported state for one service, plus local observations of it.
type State struct {
	Fitness    Fitness `json:"fitness,omitempty"`
	Reason             // explains Fitness
	Announcing bool    `json:"announcing,omitempty"` // its verdict is Announce or Hold
	Rank       int     `json:"rank,omitempty"`       // rank of its advertised route
	Penalty    int     `json:"penalty,omitempty"`    // what failing checks take from its preference

	// Term is a per-service logical clock: a node that starts to announce takes the highest known term plus
	// one. The lower term therefore became active first, regardless of wall clocks. It survives withdrawal and
	// restart.
	Term    uint64     `json:"term,omitempty"`
	Young   bool       `json:"young,omitempty"`   // just started, and active only because it came up first
	Keeps   bool       `json:"keeps,omitempty"`   // keeps announcing although no node can serve
	Defers  bool       `json:"defers,omitempty"`  // defers failover: the active node's heartbeat is lost, but its route remains
	Resumes bool       `json:"resumes,omitempty"` // restarted, and was active when it stopped
	Soon    bool       `json:"soon,omitempty"`    // in a hold-down that expires by itself
	Depends Dependency `json:"depends,omitempty"` // failure domain of the failed checks, if Out

	Displaced  bool `json:"displaced,omitempty"`  // it was active until the drill in progress failed it
	Connecting bool `json:"connecting,omitempty"` // it has had no router session since it started
	Settling   bool `json:"settling,omitempty"`   // it has just started, and does not know yet whether its hold-down applies
	Unproven   bool `json:"unproven,omitempty"`   // its last attempt to advertise a colocated service failed
	Retrying   bool `json:"retrying,omitempty"`   // its last attempt timed out, and no router has received its route since

	// JustFailed and Recovering are set only for a colocated service. They keep the healthy members of its group from following it.
	JustFailed bool `json:"just_failed,omitempty"` // it was active when a fault struck, and other nodes may be about to find the same fault
	Recovering bool `json:"recovering,omitempty"`  // it had a fault within the fail-back delay, or is damped

	// Blocked and Restarted are set only while every live node's election honours them.
	Blocked   bool `json:"blocked,omitempty"`   // it is a standby, and standby probes show that it would not accept clients
	Restarted bool `json:"restarted,omitempty"` // it is in its first hold-down, which ends by itself, and has had no fault

	// BrieflyAway means that the node is in a hold-down only because its daemon or its proxy has restarted. It is set only while every
	// live node's election honours it.
	BrieflyAway bool `json:"briefly_away,omitempty"`

	// AwaitsConnections is the number of long-lived connections for which the node's fail-back waits, because it would reset them.
	AwaitsConnections int `json:"awaits_connections,omitempty"`

	// OnBackups means that the node's proxy has only backup servers left, so that any node with active servers is preferred.
	// With one election in each site, it lasts through the hold-down that follows.
	OnBackups bool `json:"on_backups,omitempty"`

	// LacksProxy and OffersProxy are set only while the node is Out. A node without a router sets neither, so the last route neither
	// leaves such a node for lack of a proxy, nor goes to it.
	LacksProxy  bool `json:"lacks_proxy,omitempty"`  // its proxy has exited, or no longer answers
	OffersProxy bool `json:"offers_proxy,omitempty"` // its proxy runs, and only its health checks keep it from announcing

	Tentative     bool   `json:"tentative,omitempty"`       // elected, but at a worse rank while a silent node may still serve
	FailedPartly  bool   `json:"failed_partly,omitempty"`   // it has stepped down, but some of its VIPs worked
	Takeover      uint32 `json:"takeover,omitempty"`        // the level of its takeover attributes; 0 without them
	TookOverFrom  string `json:"took_over_from,omitempty"`  // the silent node whose route it has displaced
	PausedInTerm  uint64 `json:"paused_in_term,omitempty"`  // it was active, and knew this term, when it paused or lost contact
	HandsOver     bool   `json:"hands_over,omitempty"`      // it was active, and will return if its successor steps down
	TakesBackFrom string `json:"takes_back_from,omitempty"` // the successor that stepped down; this outranks operator overrides

	// KeepsClients means that only a graceful restart of its daemon, which may be under way, has interrupted
	// the service. The hold-down or ramp that follows does not keep DNS clients away.
	KeepsClients bool `json:"keeps_clients,omitempty"`

	Share int           `json:"share,omitempty"` // percent of new connections that its route asks for; 0 without a shift
	Shift ShiftProgress `json:"shift,omitzero"`  // as the target of a shift or ramp

	Exported  bool    `json:"-"` // enough routers have its route
	Converged bool    `json:"-"` // exported for long enough that routing has converged
	Witness   Witness `json:"-"` // the routers' evidence about its route
	Overdue   bool    `json:"-"` // elected, but did not advertise within handover_timeout
	Waited    bool    `json:"-"` // Self only: it has been in Hold for drain_time
}

// FailsChecks reports whether the node is Out because of the service's own health checks.
func (s *State) FailsChecks() bool {
	return s.Fitness == Out && (s.Code == CodeCheckDown || s.Code == CodePoolDown)
}

// View is the locally known state of one node.
type View struct {
	Alive    bool
	Fresh    bool             // started within the settle timeout
	Lost     bool             // heartbeat lost without a graceful leave; a State.Witness that sees its route defers the failover
	Services map[string]State // by service name; a missing entry is Unknown

	Outdated bool // it is down, and another node of its site has reported since
}

// Inputs is all that a decision depends on.
type Inputs struct {
	Self      string          // the local node
	Nodes     []Node          // all configured nodes
	Services  []Service       // all configured services
	Views     map[string]View // by node name; a missing node is down
	Certainty Certainty
	Quorum    bool              // partition quorum: a minority takes over nothing new
	Refused   string            // why peers reject this node; empty if they accept it
	Routed    map[string]string // where the routers lead, by service; never Self
	Unsynced  bool              // running peers reject this node, and what they announce or have drained is unknown
	Covered   map[string]bool   // services whose clients DNS sends to other sites, so that drained nodes are no last resort
	Intents   []Intent
	Budget    int // withdrawals left to Self under max_withdrawals; negative is unlimited
}

// Candidate is a node that may announce a service, with its election result.
type Candidate struct {
	Node    string  `json:"node"`
	Site    string  `json:"site,omitempty"`
	Place   int     `json:"place"` // in the takeover order, 0 is the main node
	Alive   bool    `json:"alive"`
	Fitness Fitness `json:"fitness"` // after failure detection and operator overrides
	Chosen  bool    `json:"chosen"`  // it is elected
	Rank    int     `json:"rank"`    // among the announcers; meaningful when Chosen
	Holds   bool    `json:"holds"`   // it announces now, at any rank
	Reason  Reason  `json:"reason"`
	Remedy  string  `json:"remedy,omitempty"`  // what would improve its fitness
	Returns bool    `json:"returns,omitempty"` // it will preempt after its hold-down or first health checks
	Share   int     `json:"share,omitempty"`   // percent of new connections during a shift or ramp
	InLine  bool    `json:"in_line,omitempty"` // it is ready, and only its turn has not come

	state         State
	preference    int    // see Service.preference
	staysOnTie    bool   // it is active, so it wins against a node of equal preference
	overrideClock uint64 // logical time of the pin or freeze that favours it; 0 if none
	frozen        bool   // a freeze keeps it active
	stopping      bool   // its daemon is stopping, so it ranks below other drained nodes
	drained       bool   // drained by an operator, with no later pin or freeze in effect
	offSite       bool   // outside the site of its colocated group
	restarted     bool   // its daemon started within the settle timeout
	takesBack     bool   // it undoes a move that has failed
	atCapacity    bool   // it has no capacity left for this service
	comesLast     bool   // it is blocked, so it loses against a node of equal fitness
	isUnneeded    bool   // it is blocked or on backup servers, and a better node is fit
	incumbent     bool   // it is active, and wins against a node of equal fitness
}

// Usable reports whether the node could announce the service.
func (c Candidate) Usable() bool { return c.Fitness >= Stuck }

// IsDrained reports whether an operator drains the node, also where its Fitness is lower for another reason.
func (c Candidate) IsDrained() bool { return c.drained }

// Decision is the election result and local verdict for one service.
type Decision struct {
	Service    string      `json:"service"`
	Verdict    Verdict     `json:"verdict"`
	Rank       int         `json:"rank"` // meaningful when Verdict is Announce or Hold
	Reason     Reason      `json:"reason"`
	Degraded   bool        `json:"degraded,omitempty"`   // announced though down
	Draining   bool        `json:"draining,omitempty"`   // able to serve, but yielding because it is drained
	Everywhere bool        `json:"everywhere,omitempty"` // no node can serve
	Wanted     int         `json:"wanted"`               // desired number of active nodes, excluding drained ones
	Counts     bool        `json:"-"`                    // withdrawing now counts towards max_withdrawals
	Candidates []Candidate `json:"candidates"`           // best first; with PerSite site by site

	Shift *TrafficShift `json:"shift,omitempty"` // the shift or fail-back ramp in progress
	Share int           `json:"share,omitempty"` // this node's percent of new connections during it

	Placement *Placement `json:"placement,omitempty"` // of its colocated group
}

// Plan is the decision for every configured service, in configured order.
type Plan struct {
	Decisions []Decision
}

// Candidate returns a node's entry, or the zero value if the node is no candidate.
func (d Decision) Candidate(node string) Candidate {
	if i := candidateIndex(d.Candidates, node); i >= 0 {
		return d.Candidates[i]
	}
	return Candidate{}
}
