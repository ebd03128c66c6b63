package control

import (
	"cmp"
	"slices"
	"strings"
)

// ID names an alarm among those of one status.
func (a *Alarm) ID() string {
	if a.Node == "" {
		return a.Code + " " + a.What
	}
	return a.Code + " " + a.What + " on " + a.Node
}

// relation says what an alarm must have in common with its cause.
type relation uint8

const (
	sameNode relation = iota
	sameService
	sameServiceAndNode
	sameRouter
	namesItsNode // the alarm's detail lists the cause's node
)

// causeRule names the alarms that can be the cause of another alarm.
type causeRule struct {
	relation relation
	codes    string // the codes of the causes, separated by spaces, the most likely first
}

// causeRules lists the possible causes of an alarm, in the order in which they are tried. Only a critical alarm can be
// the cause of a critical alarm, so that a receiver of critical alarms always hears of an outage.
func causeRules(code string) []causeRule {
	const outage = "no-holder all-down proxy-full clients-failing vip-unreachable"
	const nodeFault = "node-dead isolated link-down neighbour-down"
	switch code {
	case AlarmAllDown, AlarmProxyFull, AlarmClientsFailing, AlarmUnreachable:
		worse, _, _ := strings.Cut(outage, " "+code)
		return []causeRule{{sameService, worse}}
	case AlarmNeighbourDown:
		return []causeRule{{sameNode, "link-down"}}
	case AlarmBFDDown, AlarmNoHoldTimer:
		return []causeRule{{sameRouter, "neighbour-down"}}
	case "said-dead", "udp-lost", "mtu":
		return []causeRule{{sameNode, "node-dead"}}
	case AlarmNotActual, AlarmRouteRefused:
		return []causeRule{{sameNode, nodeFault}}
	case AlarmSteppedDown:
		return []causeRule{{sameService, outage}, {sameNode, nodeFault}, {sameServiceAndNode, "route-refused"}}
	case AlarmCannotServe, AlarmRouteGone:
		return []causeRule{
			{sameNode, nodeFault + " group-check"}, {sameService, outage}, {sameServiceAndNode, "route-refused stepped-down"},
		}
	case AlarmNoStandby, AlarmFewHolders, AlarmHandoverBlocked, AlarmMoveUndone, AlarmProbesFiltered, AlarmPortRefused:
		return []causeRule{
			{sameService, outage}, {namesItsNode, "node-dead"}, {sameService, "stepped-down route-refused cannot-serve route-gone"},
		}
	case AlarmForwarding:
		return []causeRule{{namesItsNode, "node-dead"}}
	default:
		return nil
	}
}

// causeFinder indexes the alarms of a cluster.
type causeFinder struct {
	alarms []Alarm
	self   string
	byKey  map[alarmKey][]int // indexes into alarms
}

// alarmKey selects the alarms of one code.
type alarmKey struct {
	code  string
	scope string // "service NAME", "node NAME", or "" for all alarms of the code
}

// find returns the indexes of the alarms with a code in a scope.
func (f *causeFinder) find(code, scope string) []int {
	return f.byKey[alarmKey{code: code, scope: scope}]
}

// node returns the node that an alarm is about, or "".
func (f *causeFinder) node(a *Alarm) string {
	if _, node, found := strings.Cut(a.What, "@"); found && a.Service != "" {
		return node
	}
	switch a.Code {
	case AlarmNodeDead, "said-dead", "udp-lost", "mtu":
		return a.What
	}
	if Shared(a.Code) {
		return ""
	}
	return cmp.Or(a.Node, f.self)
}

// LinkAlarms sets each alarm's Severity and Follows. self is the node whose own alarms have no Node.
func LinkAlarms(alarms []Alarm, self string) {
	f := causeFinder{alarms: alarms, self: self, byKey: map[alarmKey][]int{}}
	for i := range alarms {
		a := &alarms[i]
		for _, scope := range []string{"", "service " + a.Service, "node " + f.node(a)} {
			key := alarmKey{code: a.Code, scope: scope}
			f.byKey[key] = append(f.byKey[key], i)
		}
	}
	causes := make([]int, len(alarms))
	for i := range alarms {
		causes[i] = f.cause(&alarms[i])
	}
	for i := range alarms {
		leader := i
		for steps := 0; causes[leader] >= 0 && steps < len(alarms); steps++ {
			leader = causes[leader]
		}
		alarms[i].Severity = Severity(alarms[i].Code)
		alarms[i].Follows = ""
		if leader != i && causes[leader] < 0 {
			alarms[i].Follows = alarms[leader].ID()
		}
	}
}

// cause returns the index of an alarm's direct cause, or -1. An alarm of a drill is never the cause of a real alarm.
func (f *causeFinder) cause(a *Alarm) int {
	if i, decided := f.isolationCause(a); decided {
		return i
	}
	for _, rule := range causeRules(a.Code) {
		scope := f.scope(rule.relation, a)
		for code := range strings.FieldsSeq(rule.codes) {
			for _, i := range f.find(code, scope) {
				if cause := &f.alarms[i]; (a.Drill || !cause.Drill) && f.related(rule.relation, a, cause) {
					return i
				}
			}
		}
	}
	return -1
}

// scope returns the scope in which to look for the cause of an alarm.
func (f *causeFinder) scope(r relation, a *Alarm) string {
	switch r {
	case sameNode, sameRouter:
		return "node " + f.node(a)
	case sameService, sameServiceAndNode:
		return "service " + a.Service
	default:
		return ""
	}
}

// related reports whether an alarm and a possible cause from its scope have the relation r.
func (f *causeFinder) related(r relation, a, cause *Alarm) bool {
	switch r {
	case sameServiceAndNode:
		return f.node(a) == f.node(cause)
	case sameRouter:
		return a.What == cause.What
	case namesItsNode:
		words := strings.FieldsFunc(a.What+" "+a.Detail, func(c rune) bool { return strings.ContainsRune(" ,:;()@", c) })
		return slices.Contains(words, cause.What)
	case sameNode:
		return cause.Code != AlarmIsolated || f.isCutOff(cause)
	default:
		return true
	}
}

// isolationCause decides whether the alarm "isolated" is a cause or an effect. If the node is cut off, its isolation
// explains the dead peers and its lost BGP sessions. Otherwise the node has survived its only peer, whose death is the cause.
func (f *causeFinder) isolationCause(a *Alarm) (cause int, decided bool) {
	isolated := f.find(AlarmIsolated, "")
	if len(isolated) == 0 {
		return -1, false
	}
	if dead := f.find(AlarmNodeDead, ""); a.Code == AlarmIsolated && !f.isCutOff(a) && len(dead) > 0 {
		return dead[0], true
	}
	isolation := &f.alarms[isolated[0]]
	lostOwnSession := a.Code == AlarmNeighbourDown && f.node(a) == f.node(isolation)
	if (a.Code == AlarmNodeDead || lostOwnSession) && f.isCutOff(isolation) {
		return isolated[0], true
	}
	return -1, false
}

// isCutOff reports whether an isolated node has lost more than a single peer: several peers, or also a BGP neighbour.
func (f *causeFinder) isCutOff(isolated *Alarm) bool {
	return len(f.find(AlarmNodeDead, "")) > 1 || len(f.find(AlarmNeighbourDown, "node "+f.node(isolated))) > 0
}
