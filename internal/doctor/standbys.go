package doctor

import (
	"slices"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

// suggestStandbyProbes is no warning, because an operator may not want rhid's rules in the kernel.
func suggestStandbyProbes(r *report, cfg *config.Config) {
	isTestable := func(s config.Service) bool { return len(s.Order) > 1 && len(s.Ports)+len(s.UDPPorts) > 0 }
	if !cfg.Cluster.StandbyProbes && slices.ContainsFunc(cfg.Parts(), isTestable) {
		r.add(control.SeverityInfo, "standby-untested", "rhid rollout rhid.yaml # after adding standby_probes: true under cluster",
			"cluster.standby_probes is not set, so a standby's wrong firewall is first noticed when it takes over")
	}
}

// reportUntestedStandbys notes the standbys that only a drill can prove. A blocked one is reported by its alarm.
func reportUntestedStandbys(r *report, status *control.Status) {
	for i := range status.Services {
		s := &status.Services[i]
		for _, standby := range s.Readiness {
			if standby.State == control.StandbyUntested {
				r.add(control.SeverityInfo, "standby-untested", "rhid status standbys # a drill proves what these probes cannot",
					"%s is untested as a standby of %s: %s", standby.Node, s.Name, standby.Detail)
			}
		}
	}
}
