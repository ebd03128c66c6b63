package doctor

import (
	"cmp"
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/readiness"
)

// reportUntestedStandbys reports the standbys that only a drill can prove. A blocked one is reported by its alarm.
// If no standby of a service is tested, the operator lacks that protection, which is a warning. A service without ports has a
// finding of its own.
func reportUntestedStandbys(r *report, status *control.Status) {
	isTestedOrAboutToBe := func(standby control.Readiness) bool {
		return standby.State != control.StandbyUntested || standby.Reason == string(readiness.Pending)
	}
	for i := range status.Services {
		s := &status.Services[i]
		isProtected := slices.ContainsFunc(s.Readiness, isTestedOrAboutToBe)
		for _, standby := range s.Readiness {
			correction := cmp.Or(untestedCorrections[cluster.StandbyFinding(standby.Reason)], proveByDrill)
			var finding *Finding
			switch {
			case standby.State != control.StandbyUntested:
				continue
			case isProtected, standby.Reason == string(readiness.NoPorts):
				finding = r.add(control.SeverityInfo, "standby-untested", correction, "%s is untested as a standby of %s: %s",
					standby.Node, s.Name, standby.Detail)
			default:
				finding = r.warn("standby-untested", correction, "standby probes test no standby of %s; at %s: %s",
					s.Name, standby.Node, standby.Detail)
			}
			finding.Node = standby.Node
			finding.Service = s.Name
		}
	}
}

const proveByDrill = "rhid status standbys # a drill proves what these probes cannot"

// untestedCorrections has the corrections for the reasons that an operator can remove.
var untestedCorrections = map[cluster.StandbyFinding]string{
	readiness.Off:     "rhid status nodes # see that the standby's file turns off neither standby_probes nor path_probes",
	readiness.NoPorts: "rhid rollout rhid.yaml --dry-run # after adding ports or udp_ports to the service",
	readiness.AddressType: "iptables -I ufw-not-local -d VIPS -j RETURN # on each node, and in /etc/ufw/before.rules; " +
		"without ufw, set vip.bind: always if no program on a standby is a client of the VIP",
	readiness.RoutingRule: "ip rule # on the standby: give the rule that matches the other nodes' addresses a priority above 900",
	readiness.NotRouted:   "sysctl -a -r rp_filter # on the standby: a strict reverse-path filter is one possible cause",
	readiness.Lost:        "nft list ruleset netdev # on the standby: look for an ingress filter, or for port isolation in the switch",
	readiness.BindsLater:  "rhid rollout rhid.yaml --dry-run # after setting vip.bind: always, if no standby is a client of the VIP",
	readiness.Unavailable: "journalctl -u rhid --grep 'standby probes' # on the standby",
	cluster.StandbyDrops:  "rhid status standbys # if an allow list drops the standby probes, add the nodes' uplink addresses to it",
}
