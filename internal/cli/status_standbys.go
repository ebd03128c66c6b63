package cli

import (
	"fmt"

	"rhid/internal/api/control"
)

// printStandbys shows what the standby probes have found. Unless list is set, it only counts the standbys, because each
// blocked one has its alarm.
func printStandbys(p page, all []control.Service, list bool) {
	var rows [][]string
	counts := map[control.ReadinessState]int{}
	for i := range all {
		for _, r := range all[i].Readiness {
			if r.State == control.StandbyReady && all[i].Roles[r.Node] == control.RoleFailed {
				continue // Its ports are open, but it could not take over.
			}
			counts[r.State]++
			rows = append(rows, []string{all[i].Name, r.Node, string(r.State), r.Detail})
		}
	}
	switch ready := counts[control.StandbyReady]; {
	case rows == nil:
	case list:
		tableOrSummary(p, "SERVICE STANDBY READINESS WHY", rows, true, "")
	case ready == len(rows):
		p.say("standbys: %d of %d ready", ready, len(rows))
		fmt.Fprintln(p)
	default:
		p.say("standbys: %d ready, %d blocked, %d untested; see rhid status standbys",
			ready, counts[control.StandbyBlocked], counts[control.StandbyUntested])
		fmt.Fprintln(p)
	}
}
