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

type causeRule struct {
	relation relation
	codes    string // of the causes, the most likely first
}

// causeRules lists what an alarm can follow from, in the order in which it is tried. A critical alarm follows only
// another critical one, so that a receiver of critical alarms always hears of an outage.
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
	byKey  map[[2]string][]int // by code, and by service or node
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
	f := causeFinder{alarms: alarms, self: self, byKey: map[[2]string][]int{}}
	for i := range alarms {
		a := &alarms[i]
		for _, scope := range []string{"", "service " + a.Service, "node " + f.node(a)} {
			f.byKey[[2]string{a.Code, scope}] = append(f.byKey[[2]string{a.Code, scope}], i)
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
		alarms[i].Severity, alarms[i].Follows = Severity(alarms[i].Code), ""
		if leader != i && causes[leader] < 0 {
			alarms[i].Follows = alarms[leader].ID()
		}
	}
}

// cause returns the index of an alarm's direct cause, or -1. A drill explains no real alarm.
func (f *causeFinder) cause(a *Alarm) int {
	if i, decided := f.isolationCause(a); decided {
		return i
	}
	for _, rule := range causeRules(a.Code) {
		scope := map[relation]string{
			sameNode: "node " + f.node(a), sameRouter: "node " + f.node(a),
			sameService: "service " + a.Service, sameServiceAndNode: "service " + a.Service,
		}[rule.relation]
		for code := range strings.FieldsSeq(rule.codes) {
			for _, i := range f.byKey[[2]string{code, scope}] {
				if cause := &f.alarms[i]; (a.Drill || !cause.Drill) && f.related(rule.relation, a, cause) {
					return i
				}
			}
		}
	}
	return -1
}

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

// isolationCause decides between "my peers are dead" and "I am cut off". The survivor of a pair is merely alone.
func (f *causeFinder) isolationCause(a *Alarm) (cause int, decided bool) {
	isolated, dead := f.byKey[[2]string{AlarmIsolated, ""}], f.byKey[[2]string{AlarmNodeDead, ""}]
	switch {
	case len(isolated) == 0:
	case a.Code == AlarmIsolated && !f.isCutOff(a) && len(dead) > 0:
		return dead[0], true
	case a.Code == AlarmNodeDead || (a.Code == AlarmNeighbourDown && f.node(a) == f.node(&f.alarms[isolated[0]])):
		if f.isCutOff(&f.alarms[isolated[0]]) {
			return isolated[0], true
		}
	}
	return -1, false
}

func (f *causeFinder) isCutOff(isolated *Alarm) bool {
	return len(f.byKey[[2]string{AlarmNodeDead, ""}]) > 1 || len(f.byKey[[2]string{AlarmNeighbourDown, "node " + f.node(isolated)}]) > 0
}
