package cli

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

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
	out, ok := cmd.OutOrStdout().(*screen)
	if !ok || !isTerminal(out.w) || !isTerminal(cmd.InOrStdin()) {
		return nil
	}
	fmt.Fprintf(out, "This withdraws %s from all nodes: no client will reach it.\n", service)
	fmt.Fprintf(out, "To move it off one node, drain %s@NODE.\nContinue? [y/N] ", subject)
	if err := out.end(); err != nil {
		return err
	}
	answer, err := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
	if err != nil || !slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer))) {
		return errors.New("cancelled: nothing was drained")
	}
	return nil
}

func isTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetTermios(int(file.Fd()), unix.TCGETS)
	return err == nil
}
