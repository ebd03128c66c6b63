package cli

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/services"
)

// warnOfDrainEffects says, before a drain is sent, how many connections it will reset, and whether a successor's HAProxy has no room for
// the clients. In the latter case it asks for a confirmation at a terminal if ask is set. A drain does not depend on the forecast, and
// goes on without one.
func warnOfDrainEffects(cmd *cobra.Command, status *control.Status, i control.Intent, ask bool) error {
	if i.Kind != "drain" || i.Clear {
		return nil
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
	if warnings != nil && ask && atTerminal(cmd) && !confirm(cmd, "A full HAProxy would lock out new clients.") {
		return errors.New("cancelled: nothing was drained")
	}
	return nil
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
