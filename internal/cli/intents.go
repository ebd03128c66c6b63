package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/services"
)

// overrideFlags holds the flags of every command that sets or clears an operator override.
type overrideFlags struct {
	why  string
	last time.Duration
	wait time.Duration

	waitConnections time.Duration // of drain
	yieldsToFreeze  bool          // it is a fail-back with --scheduled
}

// command makes cmd submit the override that intent builds from its arguments. names supplies the completions, and is
// nil for a command without arguments. A lasting override stays in force until it is cleared, and gets the flag --for.
func (a *overrideFlags) command(
	cmd *cobra.Command, lasting bool, names func(*control.Status) []string, intent func(args []string) (control.Intent, error),
) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		i, err := intent(args)
		if err != nil {
			return err
		}
		return withReport(cmd, func(report *CommandReport) error { return a.send(cmd, i, report) })
	}
	if names != nil {
		cmd.ValidArgsFunction = completeArgument(names)
	}
	cmd.Flags().StringVar(&a.why, "why", "", "reason, shown in the audit journal and the status")
	cmd.Flags().DurationVar(&a.wait, "wait", 0, "wait this long for completion; exit with status 1 on failure or timeout")
	if lasting {
		cmd.Flags().DurationVar(&a.last, "for", 0, "duration of the override; until cleared by default")
	}
	return withOutputFlag(withSocketFlag(cmd))
}

func (a *overrideFlags) send(cmd *cobra.Command, i control.Intent, report *CommandReport) error {
	i.Why = a.why
	i.For = checks.Millis(a.last)
	a.wait = cmp.Or(a.wait, a.waitConnections)
	c := client(cmd)
	before, err := c.Status(cmd.Context())
	if a.yieldsToFreeze {
		if reason := overrideInForce(&before, "freeze"); err != nil || reason != "" {
			return reportSkip(cmd, reason, err)
		}
	}
	if i.Clear || a.wait != 0 { // Any other override needs the status only for a warning, and must not fail without it.
		if err != nil {
			return err
		}
		warnOfForwardingFaults(cmd, &before)
	}
	if refusal := confirmOverride(cmd, &before, i); refusal != nil {
		return errors.Join(err, refusal) // A daemon that does not answer decides the exit status.
	}
	began := time.Now()
	if err := c.Intend(cmd.Context(), i); err != nil {
		return err
	}
	if i.Clear {
		err = printCleared(cmd, c, &before, i)
	} else {
		err = printSet(cmd, c, i)
	}
	if err != nil {
		return err
	}
	w := waiter{
		client: c, before: &before, subject: i.Subject, target: i.Arg,
		drain: i.Kind == "drain" && !i.Clear, undrain: i.Kind == "drain" && i.Clear,
		shift: i.Kind == control.KindShift, failback: i.Kind == "failback",
	}
	if a.wait == 0 {
		report.Obstacles = w.warnOfObstacles(cmd)
		w.warnOfSkippedNodes(cmd)
		return nil
	}
	report.Result, err = a.awaitEffect(cmd, &w)
	report.Obstacles = w.obstacles()
	report.Outages = outagesSince(cmd, c, &before, began)
	if subject := newScope(&before, i.Subject); i.Kind == "drain" && subject.nodes == nil { // The operator has chosen that outage.
		report.Outages = slices.DeleteFunc(report.Outages, func(o control.ServiceOutage) bool { return subject.hasService(o.Service) })
	}
	return err
}

// awaitEffect waits for an override, prints the active nodes, and returns the command's last line.
func (a *overrideFlags) awaitEffect(cmd *cobra.Command, w *waiter) (string, error) {
	failure := ": not done"
	if w.drain {
		failure = ": not safe to stop"
	}
	result, err := w.wait(cmd, a.wait, w.subject+failure)
	w.warnOfSkippedNodes(cmd)
	if err == nil && w.drain {
		err = w.finishDrain(cmd, a.waitConnections)
	}
	if err != nil {
		return "", err
	}
	for _, s := range w.affected {
		fmt.Fprintf(cmd.OutOrStdout(), "%s: announced by %s\n", s.Name, cmp.Or(strings.Trim(holderNames(s.Holders), "-"), "nobody"))
	}
	return result.String(), nil
}

// isClearedBy reports whether request i clears the override have.
func isClearedBy(have, i control.Intent, parts map[string][]string) bool {
	clearedWithPin := have.Kind == control.KindShift && i.Kind == "pin"
	if have.Kind != i.Kind && !clearedWithPin {
		return false
	}
	whole := services.ParseSubject(i.Subject)
	part := services.ParseSubject(have.Subject)
	isPart := whole.Kind == services.SubjectService && part.Kind == whole.Kind && slices.Contains(parts[whole.Name], part.Name)
	return part == whole || (isPart && part.Node == whole.Node)
}

// inForce describes the current overrides that i would clear.
func inForce(s *control.Status, i control.Intent) []string {
	var all []string
	for _, have := range clusterOf(s).Intents {
		if isClearedBy(have, i, s.Parts) {
			all = append(all, intentText(&have))
		}
	}
	return all
}

// printCleared waits until the daemon has dropped the overrides, and prints them. Having nothing to clear is an error:
// the subject may be misspelt, or the override may exist only on the other side of a partition.
func printCleared(cmd *cobra.Command, c *controlhttp.Client, before *control.Status, i control.Intent) error {
	all := inForce(before, i)
	if len(all) == 0 {
		return fmt.Errorf("nothing to clear: no %s of %s is in force; rhid status shows what is", i.Kind, i.Subject)
	}
	err := pollUntil(cmd, 5*time.Second, "still in force", func() ([]string, error) {
		s, err := c.Status(cmd.Context())
		return inForce(&s, i), err
	})
	if err != nil {
		return err
	}
	fmt.Fprintln(cmd.OutOrStdout(), "cleared:", strings.Join(all, "\ncleared: "))
	return nil
}

// printSet waits until the daemon has applied the override, normally for milliseconds, and prints it.
func printSet(cmd *cobra.Command, c *controlhttp.Client, i control.Intent) error {
	var applied string
	err := pollUntil(cmd, 5*time.Second, i.Kind+" "+i.Subject+": not in force", func() ([]string, error) {
		s, err := c.Status(cmd.Context())
		if err != nil || s.Cluster == nil {
			return nil, err
		}
		for _, have := range s.Cluster.Intents {
			if have.Kind == i.Kind && have.Subject == i.Subject && have.Target() == i.Target() {
				applied = intentText(&have)
				return nil, nil
			}
		}
		return []string{"the daemon has not applied it yet"}, nil
	})
	if err != nil {
		return err
	}
	fmt.Fprintln(cmd.OutOrStdout(), "in force:", applied)
	return nil
}

func validateSubject(text string) error {
	s := services.ParseSubject(text)
	known := s.NamesServices() || s.Kind == services.SubjectNode || s.Kind == services.SubjectSite
	if !known || s.Name == "" {
		return usagef("%q is none of node:NAME, site:NAME, service:NAME[@NODE] and group:NAME[@NODE]", text)
	}
	return nil
}

func newDrainCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "drain node:NAME | site:NAME | service:NAME[@NODE] | group:NAME[@NODE]",
		Short: "Hand services over to other nodes",
		Long: `Hand services over to other nodes. A drained node still serves if clients can
reach no other healthy node, or if a later rhid switch names it. Draining a
service or group without naming a node withdraws it from all nodes.

With --wait, the command exits with status 0 as soon as it is safe to stop what
was drained. It exits with status 1 if that is still not safe when the time is up.

New connections keep working where another node can serve. In a move within one
LAN, established connections stay on the drained node: --wait says how many
remain, and --wait-connections waits until they have closed. Where they cannot
be kept, the command first says how many it will reset.`,
		Args: cobra.ExactArgs(1),
	}
	addYesFlag(cmd, "a service is withdrawn, or goes to a blocked or full node")
	var a overrideFlags
	cmd.Flags().DurationVar(&a.waitConnections, "wait-connections", 0, "after the routes have moved, wait this long for connections to close")
	return a.command(cmd, true, subjects, func(args []string) (control.Intent, error) {
		if a.waitConnections < 0 {
			return control.Intent{}, usagef("--wait-connections %s is negative; give a time limit such as 30m", a.waitConnections)
		}
		return control.Intent{Kind: "drain", Subject: args[0]}, validateSubject(args[0])
	})
}

func newUndrainCmd() *cobra.Command {
	return new(overrideFlags).command(&cobra.Command{
		Use:   "undrain node:NAME | site:NAME | service:NAME[@NODE] | group:NAME[@NODE]",
		Short: "Clear a drain",
		Args:  cobra.ExactArgs(1),
	}, false, drained, func(args []string) (control.Intent, error) {
		return control.Intent{Kind: "drain", Subject: args[0], Clear: true}, validateSubject(args[0])
	})
}

func newSwitchCmd() *cobra.Command {
	var a overrideFlags
	var to string
	var auto bool
	var shift shiftFlags
	cmd := a.command(&cobra.Command{
		Use:   "switch SERVICE|group:NAME|site:NAME (--to NODE|site:NAME | --auto)",
		Short: "Pin services to a node or site, while that can serve them; --auto clears the pin",
		Args:  cobra.ExactArgs(1),
	}, true, switchSubjects, func(args []string) (control.Intent, error) {
		if (to == "") != auto {
			return control.Intent{}, usagef("specify exactly one of --to and --auto")
		}
		return shift.apply(control.Intent{Kind: "pin", Subject: qualifiedSubject(args[0]), Arg: to, Clear: auto})
	})
	cmd.Flags().StringVar(&to, "to", "", "node or site:NAME to make active")
	cmd.Flags().BoolVar(&auto, "auto", false, "return to the configured takeover order")
	addYesFlag(cmd, "a service goes to a blocked node")
	shift.register(cmd)
	must(cmd.RegisterFlagCompletionFunc("to", completeFlag(switchTargets)))
	return cmd
}

func newFreezeCmd() *cobra.Command {
	return new(overrideFlags).command(&cobra.Command{
		Use:   "freeze",
		Short: "Suspend preemption and fail-back; failover still happens",
		Long: `Keep each service on its active node while that node can serve. This suspends
all moves that are not failovers, such as fail-backs and the steps of a shift.
A failed node is still replaced. A later rhid drain, switch or failback also
moves services, because the later operator override wins.`,
		Args: cobra.NoArgs,
	}, true, nil, func([]string) (control.Intent, error) {
		return control.Intent{Kind: "freeze", Subject: "cluster"}, nil
	})
}

func newUnfreezeCmd() *cobra.Command {
	return new(overrideFlags).command(&cobra.Command{
		Use:   "unfreeze",
		Short: "Clear a freeze",
		Args:  cobra.NoArgs,
	}, false, nil, func([]string) (control.Intent, error) {
		return control.Intent{Kind: "freeze", Subject: "cluster", Clear: true}, nil
	})
}

func newFailbackCmd() *cobra.Command {
	var a overrideFlags
	cmd := a.command(&cobra.Command{
		Use:   "failback [SERVICE | group:NAME]",
		Short: "Fail back to healthy nodes without waiting; all services by default",
		Args:  cobra.MaximumNArgs(1),
	}, false, failbackSubjects, func(args []string) (control.Intent, error) {
		if len(args) == 1 {
			return control.Intent{Kind: "failback", Subject: qualifiedSubject(args[0])}, nil
		}
		return control.Intent{Kind: "failback", Subject: "cluster"}, nil
	})
	cmd.Flags().BoolVar(&a.yieldsToFreeze, "scheduled", false, "do nothing, and exit 0, during a freeze")
	return cmd
}

func newForgetPathsCmd() *cobra.Command {
	return new(overrideFlags).command(&cobra.Command{
		Use:   "forget-paths",
		Short: "Accept that a new firewall rule drops path probes",
		Long: "Make all nodes forget where path probes used to pass. Lost probes there no longer count as an outage,\n" +
			"and the backup routes that they caused are withdrawn. Check first that clients reach the active node.",
		Args: cobra.NoArgs,
	}, false, nil, func([]string) (control.Intent, error) {
		return control.Intent{Kind: "forget-paths", Subject: "cluster"}, nil
	})
}
