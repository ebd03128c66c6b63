package control

import (
	"cmp"
	"slices"

	"rhid/internal/api/alarm"
)

// causeFinder indexes the alarms of a cluster.
type causeFinder struct {
	alarms []Alarm
	self   string
	byKey  map[alarmKey][]int // indexes into alarms

	// diagnosisRules caches alarm.DiagnosisRules. It is nil unless the finder works for doctor.
	diagnosisRules map[[2]string][]alarm.Rule
}

// alarmKey selects the alarms of one kind.
type alarmKey struct {
	kind  string // one of alarm.Kinds, such as a code
	scope string // "service NAME", "node NAME", or "" for all alarms of the kind
}

func newCauseFinder(alarms []Alarm, self string, kinds func(*Alarm) []string) *causeFinder {
	f := &causeFinder{alarms: alarms, self: self, byKey: map[alarmKey][]int{}}
	for i := range alarms {
		a := &alarms[i]
		for _, kind := range kinds(a) {
			for _, scope := range []string{"", "service " + a.Service, "node " + f.node(a)} {
				key := alarmKey{kind: kind, scope: scope}
				f.byKey[key] = append(f.byKey[key], i)
			}
		}
	}
	return f
}

// find returns the indexes of the alarms of a kind in a scope.
func (f *causeFinder) find(kind, scope string) []int {
	return f.byKey[alarmKey{kind: kind, scope: scope}]
}

// node returns the node that an alarm is about, or "".
func (f *causeFinder) node(a *Alarm) string {
	if Shared(a.Code) {
		return a.AffectedNode
	}
	return cmp.Or(a.AffectedNode, a.Node, f.self)
}

// LinkAlarms sets each alarm's Severity, Advice and Follows. self is the node whose own alarms have no Node.
func LinkAlarms(alarms []Alarm, self string) {
	f := newCauseFinder(alarms, self, func(a *Alarm) []string { return []string{a.Code} })
	for i, leader := range f.leaders() {
		alarms[i].describe()
		alarms[i].Follows = ""
		if leader != i {
			alarms[i].Follows = alarms[leader].ID()
		}
	}
}

// RootCauses does for doctor what LinkAlarms does for the alarms, and applies alarm.DiagnosisRules too. The symptoms are the alarms,
// and doctor's own findings in the form of alarms. It returns for each the index of its root cause, which may be its own.
func RootCauses(symptoms []Alarm, self string) []int {
	f := newCauseFinder(symptoms, self, func(a *Alarm) []string { return alarm.Kinds(a.Code, a.Cause) })
	f.diagnosisRules = map[[2]string][]alarm.Rule{}
	return f.leaders()
}

// leaders returns for each alarm the index of the one at the end of its chain of causes. In a circle of causes, each alarm leads.
func (f *causeFinder) leaders() []int {
	causes := make([]int, len(f.alarms))
	for i := range f.alarms {
		causes[i] = f.cause(&f.alarms[i])
	}
	f.joinProxyFaults(causes)
	leaders := make([]int, len(f.alarms))
	for i := range leaders {
		leader := i
		for steps := 0; causes[leader] >= 0 && steps < len(causes); steps++ {
			leader = causes[leader]
		}
		leaders[i] = i
		if causes[leader] < 0 {
			leaders[i] = leader
		}
	}
	return leaders
}

// joinProxyFaults makes one fault of the alarms that a dead HAProxy raises for each of its services. Of those that have no
// other cause, the one of the first service by name leads, so that all nodes choose the same.
func (f *causeFinder) joinProxyFaults(causes []int) {
	byNode := map[string][]int{}
	for _, i := range f.find(AlarmCannotServe, "") {
		if a := &f.alarms[i]; a.Cause == alarm.CauseProxyDown && causes[i] < 0 && !a.Drill {
			byNode[a.AffectedNode] = append(byNode[a.AffectedNode], i)
		}
	}
	for _, members := range byNode {
		leader := slices.MinFunc(members, func(i, j int) int { return cmp.Compare(f.alarms[i].Service, f.alarms[j].Service) })
		for _, i := range members {
			if i != leader {
				causes[i] = leader
			}
		}
	}
}

// cause returns the index of an alarm's direct cause, or -1. An alarm of a drill is never the cause of a real alarm.
func (f *causeFinder) cause(a *Alarm) int {
	if f.diagnosisRules != nil {
		if i := f.causeByRules(a, f.diagnosisRulesOf(a)); i >= 0 || a.Cause.IsSeenOnHost() {
			return i
		}
	}
	if i := f.lostAddressCause(a); i >= 0 {
		return i
	}
	stall := f.stallCause(a) // A stall explains an isolation, and otherwise only what no other alarm does.
	if i, decided := f.isolationCause(a); decided && stall < 0 {
		return i
	}
	if i := f.causeByRules(a, a.Row().Follows); i >= 0 {
		return i
	}
	return stall
}

func (f *causeFinder) diagnosisRulesOf(a *Alarm) []alarm.Rule {
	key := [2]string{a.Code, string(a.Cause)}
	rules, known := f.diagnosisRules[key]
	if !known {
		rules = alarm.DiagnosisRules(a.Code, a.Cause)
		f.diagnosisRules[key] = rules
	}
	return rules
}

// causeByRules returns the index of the first other alarm that the rules allow as the cause of a, or -1.
func (f *causeFinder) causeByRules(a *Alarm, rules []alarm.Rule) int {
	for _, rule := range rules {
		scope := f.scope(rule.Relation, a)
		for _, kind := range rule.Codes {
			for _, i := range f.find(kind, scope) {
				if cause := &f.alarms[i]; cause != a && (a.Drill || !cause.Drill) && f.related(rule.Relation, a, cause) {
					return i
				}
			}
		}
	}
	return -1
}

// scope returns the scope in which to look for the cause of an alarm.
func (f *causeFinder) scope(r alarm.Relation, a *Alarm) string {
	switch r {
	case alarm.SameNode, alarm.SameRouter:
		return "node " + f.node(a)
	case alarm.SameService, alarm.SameServiceAndNode:
		return "service " + a.Service
	case alarm.AskedNode:
		return "node " + f.self
	default:
		return ""
	}
}

// related reports whether an alarm and a possible cause from its scope have the relation r.
func (f *causeFinder) related(r alarm.Relation, a, cause *Alarm) bool {
	switch r {
	case alarm.SameServiceAndNode:
		return f.node(a) == f.node(cause)
	case alarm.SameRouter:
		return a.Router == cause.Router
	case alarm.InvolvedNode:
		return cause.AffectedNode == a.AffectedNode || slices.Contains(a.InvolvedNodes, cause.AffectedNode)
	case alarm.SameNode:
		return cause.Code != AlarmIsolated || f.isCutOff(cause)
	default:
		return true
	}
}

// HostNodeAddress is the What of the host alarm, and the code of doctor's finding, for a host that lacks its node's address.
const HostNodeAddress = "node-address"

// lostAddressCause returns the alarm that a host has lost its address, if a is about a peer or a router that the host
// cannot reach. Otherwise it returns -1.
func (f *causeFinder) lostAddressCause(a *Alarm) int {
	switch a.Code {
	case AlarmIsolated, AlarmNodeDead, AlarmNeighbourDown, AlarmBFDDown, AlarmForwarding, "udp-lost", "said-dead":
		scope := "node " + cmp.Or(a.Node, f.self)
		for _, i := range slices.Concat(f.find(AlarmHost, scope), f.find(HostNodeAddress, scope)) {
			if f.alarms[i].What == HostNodeAddress || f.alarms[i].Code == HostNodeAddress {
				return i
			}
		}
	}
	return -1
}

// stallCause returns the alarm that a host stalls, if a is about that host's lost packets or sessions, and is not older than
// the stalls. Otherwise it returns -1.
func (f *causeFinder) stallCause(a *Alarm) int {
	switch a.Code {
	case AlarmIsolated, AlarmNodeDead, AlarmNeighbourDown, AlarmBFDDown, AlarmRouteGone, AlarmSteppedDown, AlarmProbesFiltered,
		"udp-lost", "said-dead":
		for _, i := range f.find(AlarmOverloaded, "node "+cmp.Or(f.node(a), f.self)) {
			stall := &f.alarms[i]
			isOlder := !a.Since.IsZero() && a.Since.Before(stall.Since)
			if stall.Cause == alarm.CauseStalled && !isOlder {
				return i
			}
		}
	}
	return -1
}

// isolationCause decides whether the alarm "isolated" is a cause or an effect. If the node is cut off, its isolation
// explains the dead peers and its lost BGP sessions. Otherwise it has survived its only peer or the other sites, whose loss is the cause.
func (f *causeFinder) isolationCause(a *Alarm) (cause int, decided bool) {
	isolated := f.find(AlarmIsolated, "")
	if len(isolated) == 0 {
		return -1, false
	}
	if a.Code == AlarmIsolated && !f.isCutOff(a) {
		if gone := slices.Concat(f.find(AlarmNodeDead, ""), f.find(FindingNodeAbsent, "")); len(gone) > 0 {
			return gone[0], true
		}
	}
	isolation := &f.alarms[isolated[0]]
	lostOwnSession := a.Code == AlarmNeighbourDown && f.node(a) == f.node(isolation)
	if (a.Code == AlarmNodeDead || lostOwnSession) && f.isCutOff(isolation) {
		return isolated[0], true
	}
	return -1, false
}

// isCutOff reports whether an isolated node has lost more than a single peer: several peers, or also a BGP neighbour.
// Peers that are lost with their whole site show no fault at this node.
func (f *causeFinder) isCutOff(isolated *Alarm) bool {
	dead := f.find(AlarmNodeDead, "")
	isLostAlone := func(i int) bool { return f.alarms[i].Cause != alarm.CauseSiteLost }
	return (len(dead) > 1 && slices.ContainsFunc(dead, isLostAlone)) || len(f.find(AlarmNeighbourDown, "node "+f.node(isolated))) > 0
}

// HostOtherProgram is the code of doctor's finding, and begins the What of the host alarm, for a VIP that another program has on a LAN.
const HostOtherProgram = "other-program"
