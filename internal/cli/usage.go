package cli

import (
	"io"
	"strings"

	"github.com/spf13/cobra"
)

// switchValues is what pflag prints behind each flag that needs no value.
const switchValues = "[=true|false]"

// plainSwitches shows such flags as users type them. Spaces take the place of the values, to keep the columns.
func plainSwitches(usage string) string {
	return strings.ReplaceAll(usage, switchValues, strings.Repeat(" ", len(switchValues)))
}

// printUsage prints cobra's usage text with plain switches.
func printUsage(cmd *cobra.Command) error {
	printStandardUsage := new(cobra.Command).UsageFunc()
	out := cmd.OutOrStderr()
	var usage strings.Builder
	cmd.SetOut(&usage)
	defer cmd.SetOut(out)
	if err := printStandardUsage(cmd); err != nil {
		return err
	}
	_, err := io.WriteString(out, plainSwitches(usage.String()))
	return err
}
