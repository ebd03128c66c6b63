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

// roff escapes text for a manual page.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`).Replace(strings.Trim(text, "\n"))
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") || strings.HasPrefix(line, "'") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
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
	var each func(*cobra.Command)
	each = func(c *cobra.Command) {
		for _, sub := range c.Commands() {
			if !sub.IsAvailableCommand() {
				continue
			}
			if sub.Runnable() {
				about := sub.Long
				about = cmp.Or(about, sub.Short+".")
				fmt.Fprintf(w, ".SS %s\n%s\n", roff(strings.TrimSuffix(sub.UseLine(), " [flags]")), strings.ReplaceAll(roff(about), "\n\n", "\n.PP\n"))
				if flags := sub.NonInheritedFlags().FlagUsagesWrapped(76); flags != "" {
					fmt.Fprintf(w, ".PP\n.nf\n%s\n.fi\n", roff(strings.TrimRight(flags, "\n")))
				}
			}
			each(sub)
		}
	}
	each(root)
	fmt.Fprint(w, ".SH EXIT STATUS\n0 yes; 1 no or failed; 2 wrong usage or configuration; 3 the daemon does not answer.\n"+
		".SH FILES\n/etc/rhid/rhid.yaml, /run/rhid/rhid.sock, /usr/share/doc/rhid/docs\n")
}
