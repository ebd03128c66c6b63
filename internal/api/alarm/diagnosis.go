package alarm

import "slices"

// This file extends the table of what follows from what to the findings of `rhid doctor`.
//
// Its rules name kinds of faults. A kind is a code, "CODE/CAUSE", "CODE/" for a code without a cause, or "*/CAUSE" for any code.
// A finding of doctor's own checks that has no cause has its severity in that place.

// The kinds that doctor concludes from several alarms.
const (
	// ShutOut is a node that runs, but cannot gossip with the others, because its key, cluster name or protocol differs.
	ShutOut = "shut-out"
	// SiteRouters is a site whose nodes have all lost a router, and hear no other site.
	SiteRouters = "site-routers"
)

// Kinds returns the kinds that match a code and a cause.
func Kinds(code string, cause Cause) []string {
	kinds := []string{code, code + "/" + string(cause)}
	if cause != "" {
		kinds = append(kinds, "*/"+string(cause))
	}
	return kinds
}

// DiagnosisRules returns the rules by which doctor looks for the cause of an alarm or a finding, before it tries those of the row.
// Unlike those, they may put a critical alarm under a warning, because no pager depends on doctor.
func DiagnosisRules(code string, cause Cause) (rules []Rule) {
	kinds := Kinds(code, cause)
	for _, entry := range allConsequences() {
		if slices.ContainsFunc(entry.effects, func(kind string) bool { return slices.Contains(kinds, kind) }) {
			rules = append(rules, entry.rules...)
		}
	}
	return rules
}

// IsSeenOnHost reports whether a cause is a fault that a node has seen on its own host. Doctor does not apply the row's rules
// to such an alarm, because neither an outage nor a lost router explains it.
func (c Cause) IsSeenOnHost() bool {
	return c == CauseProxyDown || c == CauseLossyLink || c == CauseConntrackFull
}

// consequence gives the possible causes of some kinds of faults.
type consequence struct {
	effects []string
	rules   []Rule
}

func explain(effects []string, rules ...Rule) consequence { return consequence{effects, rules} }

func anyOf(kinds ...string) []string { return kinds }

// allConsequences returns the table in the order in which it is tried.
func allConsequences() []consequence {
	return slices.Concat(hostConsequences(), routingConsequences(), clusterConsequences(), serviceConsequences())
}

func hostConsequences() []consequence {
	losesPackets := anyOf("*/conntrack-full", "*/lossy-link")
	all := []consequence{
		explain(anyOf("no-listener", "anyip-listener", "standby-untested", "standby-blocked", "stepped-down", "degraded"),
			Rule{SameNode, anyOf("cannot-serve/proxy-down")}),
		explain(anyOf("no-holder/proxy-down", "all-down/proxy-down"), Rule{SameService, anyOf("cannot-serve/proxy-down")}),
		explain(anyOf("no-listener"), Rule{SameService, anyOf("no-holder/checks-fail", "all-down", "clients-failing/no-listener")}),
		explain(anyOf("cannot-serve/", "stepped-down", "standby-blocked/no-listener"), Rule{SameServiceAndNode, anyOf("no-listener/problem")}),
		explain(anyOf("port-refused", "vip-unreachable/no-listener"), Rule{SameService, anyOf("no-listener/problem")}),
		explain(anyOf("stepped-down/", "clients-failing/no-return"), Rule{SameNode, anyOf("return-route/problem", "vrf/problem")}),
		explain(anyOf("udp-source"), Rule{SameService, anyOf("clients-failing/wrong-source")}),
		explain(anyOf("forwarding/reverse-path"), Rule{SameNode, anyOf("reverse-path")}),
		explain(anyOf("clock"), Rule{SameNode, anyOf("clock-off")}),
		explain(anyOf("digest-differs"), Rule{SameNode, anyOf("config/")}),

		explain(anyOf("*/conntrack-full"), Rule{SameNode, anyOf("conntrack")}),
		explain(anyOf("vip-unreachable/conntrack-full"),
			Rule{AnyNode, anyOf("clients-failing/conntrack-full", "stepped-down/conntrack-full", "conntrack")}),
		explain(anyOf("neighbour-down", "bfd-down", "ospf-adjacency/no-adjacency", "ospf-adjacency/warning", "ospf-timers", "udp-lost", "mtu",
			"said-dead", "forwarding/tunnel-silent", "unchecked/no-answer", "blind", "degraded", "cannot-serve/", "route-gone", "stepped-down/",
			"stepped-down/host-firewall", "standby-blocked/host-firewall"), Rule{SameNode, losesPackets}),
		explain(anyOf("unchecked/no-answer"),
			Rule{AskedNode, losesPackets}, Rule{SameNode, anyOf("overloaded/stalled", "udp-lost", "mtu", "said-dead", "version-differs")}),
		explain(anyOf("probes-filtered", "unverified", "not-served", "standby-untested"), Rule{AnyNode, losesPackets}),
	}
	// One fault of a host has one alarm for the services that the node announces, and another for those that it stands by for.
	for _, cause := range []Cause{CauseConntrackFull, CauseLossyLink, CauseHostFirewall, CauseNoListener} {
		of := func(code string) string { return code + "/" + string(cause) }
		all = append(all,
			explain(anyOf(of("stepped-down"), of("standby-blocked")), Rule{SameNode, anyOf(of("clients-failing"))}),
			explain(anyOf(of("standby-blocked")), Rule{SameNode, anyOf(of("stepped-down"))}))
	}
	return all
}

func routingConsequences() []consequence {
	return []consequence{
		explain(anyOf("neighbour-down", "bfd-down", "ospf-adjacency/no-adjacency", "ospf-timers", "node-dead"),
			Rule{AskedNode, anyOf(SiteRouters)}),
		explain(anyOf("no-holder/", "vip-unreachable/", "*/routers"), Rule{AskedNode, anyOf(SiteRouters)}),
		explain(anyOf("node-dead/site-lost"), Rule{AnyNode, anyOf("*/routers")}),
		explain(anyOf("ospf-adjacency/no-adjacency"), Rule{SameNode, anyOf("node-address", "ospf-link/problem", "isolated", "link-down")}),
		explain(anyOf("neighbour-down/no-adjacency"), Rule{SameNode, anyOf("ospf-adjacency/no-adjacency")}),
		explain(anyOf("neighbour-down/"), Rule{SameRouter, anyOf("ospf-adjacency/not-running", "ospf-adjacency/problem")}),
		explain(anyOf("isolated", "cannot-serve/", "wanted-not-actual"), Rule{SameNode, anyOf("ospf-adjacency/not-running")}),
		explain(anyOf("no-holder/", "vip-unreachable/"), Rule{AskedNode, anyOf("isolated/cut-off")}),
		explain(anyOf("vip-unreachable", "clients-failing/", "stepped-down/", "route-gone", "route-refused", "probes-filtered", "port-refused",
			"unverified", "not-served"), Rule{SameService, anyOf("vip-stranger")}),
	}
}

func clusterConsequences() []consequence {
	return []consequence{
		explain(anyOf("node-dead", "node-absent", "override"), Rule{SameNode, anyOf(ShutOut)}),
		explain(anyOf("node-dead", "node-absent", "isolated", "no-holder/", "no-holder/site-lost", "few-holders", "no-standby"),
			Rule{AskedNode, anyOf(ShutOut)}),
		// A node that is shut out may announce VIPs, and answers no path probe.
		explain(anyOf("vip-unreachable/", "vip-stranger", "route-gone", "route-refused", "stepped-down/", "probes-filtered", "handover-blocked",
			"not-served", "unverified", "standby-untested"), Rule{AnyNode, anyOf(ShutOut)}),
		explain(anyOf("no-holder/site-lost", "vip-unreachable/site-lost"), Rule{AnyNode, anyOf("node-dead/site-lost")}),
		explain(anyOf("override"), Rule{SameNode, anyOf("node-dead", "node-absent")}),
		explain(anyOf("unverified", "standby-untested"), Rule{AnyNode, anyOf("node-dead", "node-absent", "isolated")}),
		explain(anyOf("recovery-time/silent-host-without-probes"), Rule{AnyNode, anyOf("unverified/no-path-probes")}),
		explain(anyOf("unknown-node", "group-split", "forwarding/tunnel-silent", "traffic-not-shared"), Rule{AnyNode, anyOf("digest-differs")}),
	}
}

func serviceConsequences() []consequence {
	return []consequence{
		explain(anyOf("server-down"), Rule{SameNode, anyOf("*/routers", "*/conntrack-full", "*/lossy-link")},
			Rule{AskedNode, anyOf(SiteRouters)}),
		explain(anyOf("cannot-serve/"), nodeFault(), Rule{SameServiceAndNode, anyOf("server-down")}),
		explain(anyOf("degraded/on-backups"), Rule{SameServiceAndNode, anyOf("server-down")}),
		explain(anyOf("all-down", "no-holder/checks-fail"), Rule{SameService, anyOf("server-down")}),
		explain(anyOf("degraded", "unverified", "standby-untested"), serviceOutage()),
		explain(anyOf("unverified"), Rule{SameService, anyOf("probes-filtered", "route-refused", "route-gone", "stepped-down")}),
		explain(anyOf("not-served"), Rule{SameService, anyOf("stepped-down", "route-refused", "route-gone")}),
		explain(anyOf("few-holders", "no-standby", "handover-blocked", "move-undone"), append(causesOfImpairedService(),
			Rule{SameService, anyOf("degraded", "standby-blocked")}, Rule{InvolvedNode, anyOf("node-absent", "digest-differs")})...),
	}
}
