package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/services"
)

// confirmOverride prints the warnings about an override. It needs a confirmation of one that would leave clients unserved.
func confirmOverride(cmd *cobra.Command, status *control.Status, i control.Intent) error {
	var consequences []string
	if subject := services.ParseSubject(i.Subject); i.Kind == "drain" && !i.Clear && subject.NamesServices() && !subject.OnNode {
		withdrawn := subject.Name
		if subject.Kind == services.SubjectGroup {
			withdrawn = "every service of group " + subject.Name
		}
		consequences = append(consequences,
			fmt.Sprintf("withdraws %s from all nodes, so that no client reaches it (to move it off one node, drain %s@NODE)", withdrawn, i.Subject))
	}
	if warnOfBlockedStandbys(cmd, status, i) {
		consequences = append(consequences, "moves clients to a node that would not accept them")
	}
	if warnOfDrainEffects(cmd, status, i) {
		consequences = append(consequences, "moves clients to a HAProxy that would be full, and lock out new ones")
	}
	if consequences == nil {
		return nil
	}
	if err := confirm(cmd, strings.Join(consequences, ", and ")); err != nil {
		return fmt.Errorf("%w\nnothing was changed", err)
	}
	return nil
}

// warnOfDrainEffects says, before a drain is sent, how many connections it will reset, and whether a successor's HAProxy has no room for
// the clients. It reports the latter. A drain does not depend on the forecast, and goes on without one.
func warnOfDrainEffects(cmd *cobra.Command, status *control.Status, i control.Intent) (lacksRoom bool) {
	if i.Kind != "drain" || i.Clear {
		return false
	}
	var warnings []string
	failures, withdraws := asFailures(status, i.Subject)
	if outlook, err := client(cmd).Foresee(cmd.Context(), failures); err == nil {
		warnOfResets(cmd, &outlook, withdraws)
		for at := range outlook.Services {
			warnings = append(warnings, outlook.Services[at].NoRoom...)
		}
	}
	slices.Sort(warnings)
	for _, warning := range slices.Compact(warnings) {
		cmd.PrintErrln("warning:", warning)
	}
	return warnings != nil
}

// asFailures returns the failures that have the same effect as a drain, and whether the drain withdraws services from all nodes.
func asFailures(status *control.Status, drained string) (failures []string, withdraws bool) {
	if subject := services.ParseSubject(drained); !subject.NamesServices() || subject.OnNode {
		return []string{drained}, false
	}
	for _, node := range clusterOf(status).Nodes {
		failures = append(failures, drained+"@"+node.Name)
	}
	return failures, true
}
