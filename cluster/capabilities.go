package cluster

import "slices"

// CapabilityNodeTag means that the node tags its BGP routes by its name and recognises
// the tags of others, so that node ids may change while it runs.
const CapabilityNodeTag = "node-tag"

// CapabilityPathProbes means that the node sends and answers path probes. It depends on
// the configuration, so Capabilities does not list it.
const CapabilityPathProbes = "path-probes"

// CapabilityStateDeltas means that the node applies and relays deltas of other nodes' states.
const CapabilityStateDeltas = "state-deltas"

// CapabilityDrills means that the node takes part in drills, and answers requests for their reports.
const CapabilityDrills = "drills"

// CapabilityAlarms means that the node answers requests for its alarms, and writes its own cannot-serve alarm to its journal.
const CapabilityAlarms = "alarms"

// CapabilityTrafficShift means that the node takes part in traffic shifts and fail-back ramps.
const CapabilityTrafficShift = "traffic-shift"

// CapabilityGroups means that the node honours operator overrides of groups, and pins that name a site.
const CapabilityGroups = "groups"

// CapabilityForgetPaths means that the node forgets State.ProbedSites on an operator's request.
const CapabilityForgetPaths = "forget-paths"

// CapabilityServiceProbes means that the node confirms a loss before it reports one, and follows
// the rules of services.State.Supersedes and of a move that is undone.
const CapabilityServiceProbes = "service-probes"

// CapabilityDNSLatency means that the node answers requests for its measurements of resolver latency.
const CapabilityDNSLatency = "dns-latency"

// CapabilityJournalPush means that the node sends its new journal records to its peers, or asks them to fetch them.
const CapabilityJournalPush = "journal-push"

// CapabilityGroupWait means that the node's election honours services.State.JustFailed and Recovering.
const CapabilityGroupWait = "group-wait"

// CapabilityStandbyOrder means that the node's election honours services.State.Blocked and Restarted.
const CapabilityStandbyOrder = "standby-order"

// CapabilityProxyRestarts means that the node's election honours services.State.BrieflyAway.
const CapabilityProxyRestarts = "proxy-restarts"

// CapabilityServerAlarms means that the node raises an alarm for a server behind its proxy that stays down.
const CapabilityServerAlarms = "server-alarms"

// CapabilityKeptLSAs means that the node reads back from FRR, and has it keep its flushed LSAs as long as all nodes do.
// It depends on the configuration, so Capabilities does not list it.
const CapabilityKeptLSAs = "kept-lsas"

const maxCapabilities = 256

// Capabilities returns this version's capabilities, for State.Capabilities. The names are part of the
// gossip protocol and never change.
func Capabilities() []string {
	return []string{
		CapabilityNodeTag, CapabilityStateDeltas, CapabilityAlarms, CapabilityTrafficShift, CapabilityKeepConnections,
		CapabilityGroups, CapabilityDrills, CapabilityForgetPaths, CapabilityServiceProbes, CapabilityDNSLatency, CapabilityJournalPush,
		CapabilityGroupWait, CapabilityDNSAliases, CapabilityStandbyOrder, CapabilityProxyRestarts, CapabilityServerAlarms,
	}
}

// Has reports whether the node advertises a capability. A nil State has none.
func (s *State) Has(capability string) bool {
	return s != nil && slices.Contains(s.Capabilities, capability)
}

// NodesLacking names the nodes that do not advertise a capability, in configured order.
// A node that is down is judged by its last state, and left out if none is known.
func (v *View) NodesLacking(capability string) []string {
	var names []string
	for _, n := range v.Nodes {
		if (n.State != nil || n.Liveness == Alive) && !n.State.Has(capability) {
			names = append(names, n.Name)
		}
	}
	return names
}
