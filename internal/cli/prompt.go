package cli

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// addYesFlag adds --yes to a command that calls confirm. What says what the flag permits.
func addYesFlag(cmd *cobra.Command, what string) {
	cmd.Flags().BoolP("yes", "y", false, "do not ask before "+what+"; needed for that without an interactive terminal")
}

func hasYesFlag(cmd *cobra.Command) bool {
	yes, err := cmd.Flags().GetBool("yes")
	return err == nil && yes
}

// confirm returns nil if the operator accepts a consequence, with --yes or by answering a question. Without a terminal nobody can
// answer, so it refuses. The consequence completes a sentence that begins with "this".
func confirm(cmd *cobra.Command, consequence string) error {
	switch {
	case hasYesFlag(cmd):
		return nil
	case !atTerminal(cmd):
		return fmt.Errorf("this %s; add --yes if that is meant", consequence)
	case !askToContinue(cmd, "This "+consequence+"."):
		return errors.New("cancelled")
	default:
		return nil
	}
}

// atTerminal reports whether both standard input and output are a terminal.
func atTerminal(cmd *cobra.Command) bool {
	out, ok := cmd.OutOrStdout().(*screen)
	return ok && isTerminal(out.w) && isTerminal(cmd.InOrStdin())
}

func askToContinue(cmd *cobra.Command, statement string) bool {
	fmt.Fprintf(cmd.OutOrStdout(), "%s\nContinue? [y/N] ", statement)
	if out, ok := cmd.OutOrStdout().(*screen); ok && out.flush() != nil {
		return false
	}
	answer, err := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
	return err == nil && slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer)))
}

func isTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
