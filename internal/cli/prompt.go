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

	"rhid/services"
)

// confirmServiceDrain asks before a drain withdraws a service or group from all nodes.
// It does not ask unless both standard input and output are a terminal.
func confirmServiceDrain(cmd *cobra.Command, subject string) error {
	s := services.ParseSubject(subject)
	if !s.NamesServices() || s.OnNode {
		return nil
	}
	service := s.Name
	if s.Kind == services.SubjectGroup {
		service = "every service of group " + s.Name
	}
	question := fmt.Sprintf("This withdraws %s from all nodes: no client will reach it.\nTo move it off one node, drain %s@NODE.",
		service, subject)
	if atTerminal(cmd) && !confirm(cmd, question) {
		return errors.New("cancelled: nothing was drained")
	}
	return nil
}

// atTerminal reports whether both standard input and output are a terminal.
func atTerminal(cmd *cobra.Command) bool {
	out, ok := cmd.OutOrStdout().(*screen)
	return ok && isTerminal(out.w) && isTerminal(cmd.InOrStdin())
}

func confirm(cmd *cobra.Command, statement string) bool {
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
