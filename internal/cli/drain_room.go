package cli

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
)

// warnOfFullSuccessors says, before a drain is sent, that a successor's HAProxy has no room for the clients.
// At a terminal it asks for a confirmation if ask is set. A drain does not depend on the forecast, and goes on without one.
func warnOfFullSuccessors(cmd *cobra.Command, i control.Intent, ask bool) error {
	if i.Kind != "drain" || i.Clear {
		return nil
	}
	var warnings []string
	if outlook, err := client(cmd).Foresee(cmd.Context(), []string{i.Subject}); err == nil {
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
