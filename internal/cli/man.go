package cli

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
)

// newManCmd returns the command that generates rhid(8) for the packages.
func newManCmd(version string) *cobra.Command {
	return &cobra.Command{
		Use:    "man",
		Short:  "Print the manual page of all commands",
		Args:   cobra.NoArgs,
		Hidden: true,
		Run:    func(cmd *cobra.Command, _ []string) { manPage(cmd.OutOrStdout(), cmd.Root(), version) },
	}
}

// roff escapes text for a manual page, where a line that starts with . or ' is a request.
func roff(text string) string {
	escape := strings.NewReplacer(`\`, `\e`, "-", `\-`, "\n.", "\n\\&.", "\n'", "\n\\&'")
	return strings.TrimPrefix(escape.Replace("\n"+strings.Trim(text, "\n")), "\n")
}

func manPage(w io.Writer, root *cobra.Command, version string) {
	fmt.Fprintf(w, `.TH RHID 8 "" "rhid %s" "System Administration"
.SH NAME
rhid \- %s
.SH SYNOPSIS
.B rhid
COMMAND [FLAGS]
.SH COMMANDS
`, roff(version), roff(root.Short))
	manCommands(w, root)
	fmt.Fprint(w, ".SH EXIT STATUS\n0 yes; 1 no or failed; 2 wrong usage or configuration; 3 the daemon does not answer.\n"+
		".SH FILES\n/etc/rhid/rhid.yaml, /run/rhid/rhid.sock, /usr/share/doc/rhid/docs\n")
}

func manCommands(w io.Writer, parent *cobra.Command) {
	for _, sub := range parent.Commands() {
		if !sub.IsAvailableCommand() {
			continue
		}
		if sub.Runnable() {
			about := cmp.Or(sub.Long, sub.Short+".")
			fmt.Fprintf(w, ".SS %s\n%s\n", roff(strings.TrimSuffix(sub.UseLine(), " [flags]")), strings.ReplaceAll(roff(about), "\n\n", "\n.PP\n"))
			if flags := plainSwitches(sub.NonInheritedFlags().FlagUsagesWrapped(76)); flags != "" {
				fmt.Fprintf(w, ".PP\n.nf\n%s\n.fi\n", roff(strings.TrimRight(flags, "\n")))
			}
		}
		manCommands(w, sub)
	}
}
