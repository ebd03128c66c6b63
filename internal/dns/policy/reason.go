package policy

// Reason is the rule that decided an answer. Its values are below ReasonCount, so they can index counters.
type Reason uint8

// The reasons; Describe explains each.
const (
	ReasonOnly Reason = iota
	ReasonRegion
	ReasonISP
	ReasonRegionISP
	ReasonWeight
	ReasonActive
	ReasonLinkDown
	ReasonSiteDown
	ReasonHoldDown
	ReasonDrained
	ReasonShed
	ReasonTrickle
	ReasonPinned
	ReasonShift
	ReasonBackup
	ReasonNoBackup
	ReasonAllDown
	ReasonOutOfContact
	ReasonLatency
	ReasonUnreachable
	ReasonCount
)

var reasons = [ReasonCount]struct{ code, text string }{
	ReasonOnly:      {"only", "the only answer in use"},
	ReasonRegion:    {"region", "the nearest site for the client's region"},
	ReasonISP:       {"isp", "the client's ISP"},
	ReasonRegionISP: {"region-isp", "the nearest site with the client's ISP"},
	ReasonLatency:   {"latency", "the shortest round trip to the resolver"},
	ReasonWeight:    {"weight", "chosen by weight for the client's network"},
	ReasonActive:    {"active", "the active site"},
	ReasonLinkDown:  {"link-down", "the client's usual link is down"},
	ReasonSiteDown:  {"site-down", "the client's usual site is down"},
	ReasonHoldDown:  {"hold-down", "the client's usual site, link or address is in hold-down"},
	ReasonDrained:   {"drained", "the client's usual site or link is drained"},
	ReasonShed:      {"shed", "the client's usual site or link sheds a share of its clients"},
	ReasonTrickle:   {"trickle", "in the trickle that keeps the standby path in use"},
	ReasonPinned:    {"pinned", "an operator override selects the site"},
	ReasonShift:     {"shift", "a traffic shift selects the site"},
	ReasonBackup:    {"backup", "a different site from the main name's"},
	ReasonNoBackup:  {"no-backup", "the main name's site, because no other is available"},
	ReasonAllDown:   {"all-down", "every answer is down, so one is given regardless"},

	ReasonOutOfContact: {"out-of-contact", "no site is known to serve, so one that is out of contact is given"},
	ReasonUnreachable:  {"unreachable", "the client's usual address has stopped answering the other sites' probes"},
}

// String returns the stable code for JSON and metrics.
func (r Reason) String() string { return reasons[r].code }

// Describe returns a phrase for people.
func (r Reason) Describe() string { return reasons[r].text }
