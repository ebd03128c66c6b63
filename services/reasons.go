package services

import "cmp"

// Code is the typed reason of a verdict or a fitness. Alarms match on it.
type Code string

// The codes.
const (
	CodeChosen      Code = "chosen"         // elected
	CodeBetterNode  Code = "better-node"    // enough other nodes rank higher
	CodeNotInOrder  Code = "not-in-order"   // the service's order does not name this node
	CodeNodeAbsent  Code = "node-absent"    // the node is down or unreachable
	CodeRouteGone   Code = "route-gone"     // the node is up, but the routers lost its route
	CodeRouteSeen   Code = "route-seen"     // heartbeat lost, but the routers still have its route
	CodeHealthy     Code = "healthy"        // health checks pass
	CodeNotChecked  Code = "not-checked"    // no health check result yet
	CodeCheckDown   Code = "check-down"     // the service's check is down
	CodePoolDown    Code = "pool-down"      // too few servers of the pool are up
	CodeLinkDown    Code = "link-down"      // a link of the node is down
	CodeOverloaded  Code = "overloaded"     // the node's load is too high
	CodeMaintenance Code = "maintenance"    // a maintenance file exists
	CodeDegraded    Code = "degraded"       // up but degraded, and configured to yield to other nodes
	CodeFailback    Code = "failback-hold"  // recovered, but still in hold-down
	CodeDamped      Code = "damped"         // suppressed by flap damping
	CodeDrained     Code = "drained"        // drained by an operator
	CodeStopping    Code = "stopping"       // the daemon of the node is being stopped
	CodeNoRouter    Code = "no-router"      // too few router sessions
	CodeNotExported Code = "not-exported"   // elected, but did not advertise within handover_timeout
	CodeNotTaken    Code = "route-refused"  // the routers do not use its route
	CodePinned      Code = "pinned"         // pinned by an operator
	CodeHandover    Code = "handover"       // announces until the elected nodes' routes are exported
	CodeSettling    Code = "settling"       // waiting for the state of all nodes
	CodeNoQuorum    Code = "no-quorum"      // no majority of nodes is reachable
	CodeRefused     Code = "gossip-refused" // peers do not accept this node as a member
	CodeKeptDown    Code = "kept-down"      // no node can serve, so the last active node keeps announcing
	CodeBrake       Code = "brake"          // cluster-wide failure, and max_withdrawals is reached
	CodeDrill       Code = "drill"          // healthy, but a drill simulates its failure

	CodeColocated  Code = "colocated"   // the service's group is in another site
	CodeGroupCheck Code = "group-check" // the check of one of its groups is down or degraded

	CodeCutOff          Code = "cut-off"          // its path probes do not reach the active node, so it is no target for a planned move
	CodeBackup          Code = "backup"           // announces at the worst rank because the active node is unreachable from it
	CodeHandoverBlocked Code = "handover-blocked" // announces at the worst rank because the successor is not shown to be reachable

	CodeSteppedDown Code = "stepped-down" // no node reached the service there, so it is only a last resort
	CodeMoveUndone  Code = "move-undone"  // it has taken the service back from a successor that stepped down
	CodeNoListener  Code = "no-listener"  // nothing listens on one of the service's ports, so it is only a last resort

	CodeBlocked Code = "standby-blocked" // standby probes show that it would not accept clients, so the other standbys come first
)

// remedies describe what would clear a condition.
var remedies = map[Code]string{
	CodeNodeAbsent:  "the node rejoins the cluster",
	CodeRouteGone:   "a router sends its route again",
	CodeRouteSeen:   "the node rejoins the cluster, or the routers lose its route",
	CodeNotChecked:  "its health checks return a result",
	CodeCheckDown:   "its health checks pass",
	CodePoolDown:    "its health checks pass",
	CodeGroupCheck:  "its health checks pass",
	CodeLinkDown:    "the link comes up",
	CodeOverloaded:  "the load of the node falls",
	CodeMaintenance: "the maintenance file is removed",
	CodeDegraded:    "the degraded health check recovers",
	CodeFailback:    "failback.delay passes (auto), or rhid failback",
	CodeDrill:       "the drill ends, or rhid drill stop",
	CodeDamped:      "the penalty decays",
	CodeDrained:     "rhid undrain",
	CodeStopping:    "the daemon is started again",
	CodeNotInOrder:  "it is added to the service's order",
	CodeRefused:     "every other node lists this one and trusts its key",
	CodeCutOff:      "its path probes reach the active node",
	CodeSteppedDown: "you run rhid failback, standby probes pass its firewall again, " +
		"or its listener, health check, router session or link recovers",
	CodeNoListener:  "a program listens on the port",
	CodeBlocked:     "a standby probe passes its firewall, and a program listens on the port",
	CodeNoRouter:    "a router session is re-established",
	CodeNotExported: "its route is advertised, or the next retry is due",
	CodeNotTaken:    "the routers accept its route on the next retry",
}

// Reason explains a verdict or a fitness with a machine-readable code and one sentence of evidence.
type Reason struct {
	Code     Code   `json:"code"`
	Evidence string `json:"evidence"`
	// Brief is the finding that has led to Code, without the background that Evidence adds, such as a passing health check
	// or the active nodes. It is empty if Evidence has no background.
	Brief string `json:"brief,omitempty"`
}

// Briefly returns the finding that has led to the code. Evidence without background is returned whole.
func (r Reason) Briefly() string { return cmp.Or(r.Brief, r.Evidence) }

// and adds background to the evidence.
func (r Reason) and(background string) Reason {
	if background != "" {
		r.Brief = r.Briefly()
		r.Evidence += "; " + background
	}
	return r
}

// replacing returns the reason with an earlier one as its background. Health checks that pass explain nothing, and are left out.
func (r Reason) replacing(earlier Reason) Reason {
	switch earlier.Code { //nolint:exhaustive // The evidence of the other codes names a fault.
	case CodeHealthy:
		return r
	case CodeFailback, CodeDamped:
		return r.and(earlier.Briefly())
	default:
		return r.and(earlier.Evidence)
	}
}

// waitReason returns why a node has to wait, although its health checks pass.
func waitReason(code Code, health Reason, finding string) Reason {
	return Reason{Code: code, Evidence: health.Evidence + "; " + finding, Brief: finding}
}
