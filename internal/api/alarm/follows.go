package alarm

import "slices"

// Relation says what an alarm must have in common with its cause.
type Relation uint8

// The relations.
const (
	SameNode Relation = iota
	SameService
	SameServiceAndNode
	SameRouter   // at the same node
	InvolvedNode // the cause is about the alarm's node, or about one of the other nodes that the alarm involves
	AskedNode    // the cause is about the node that reports, and distorts that node's view of the others
	AnyNode      // the cause may be about any node or service
)

// Rule names alarms that can be the cause of another alarm.
type Rule struct {
	Relation Relation
	Codes    []string // the most likely cause is first; DiagnosisRules also name causes, as Kinds spells them
}

// serviceOutage is the rule for an alarm that an outage of its service explains.
func serviceOutage() Rule {
	return Rule{SameService, []string{"no-holder", "all-down", "proxy-full", "clients-failing", "vip-unreachable"}}
}

// nodeFault is the rule for an alarm that a fault of its whole node explains.
func nodeFault() Rule {
	return Rule{SameNode, []string{"node-dead", "isolated", "link-down", "neighbour-down"}}
}

// causesOfUnusableNode returns the rules for an alarm which says that one node is of no use to a service.
func causesOfUnusableNode() []Rule {
	return []Rule{
		nodeFault(),
		{SameNode, []string{"group-check"}},
		serviceOutage(),
		{SameServiceAndNode, []string{"route-refused", "stepped-down"}},
	}
}

// causesOfImpairedService returns the rules for an alarm about a service that the loss of any of its nodes may explain.
func causesOfImpairedService() []Rule {
	return []Rule{
		serviceOutage(),
		{InvolvedNode, []string{"node-dead", "node-absent"}},
		{SameService, []string{"stepped-down", "route-refused", "cannot-serve", "route-gone"}},
	}
}

// IsOutage reports whether the alarms of a code say that the clients of one service fail.
func IsOutage(code string) bool { return slices.Contains(serviceOutage().Codes, code) }

// CausesFailover reports whether the alarms of a code name a fault of one node for which its services move to another.
func CausesFailover(code string) bool {
	ofOneService := []string{"cannot-serve", "stepped-down", "route-gone", "route-refused", "degraded", "group-check"}
	return slices.Contains(ofOneService, code) || slices.Contains(nodeFault().Codes, code)
}
