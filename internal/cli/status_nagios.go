package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/monitoring/audit/notify"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/prose"
)

// This file implements rhid status -o nagios, by the convention of the monitoring plugins.

const (
	outputNagios = "nagios"

	// pluginTimeout is well below the 10 s after which check_nrpe gives up, and reports CRITICAL.
	pluginTimeout = 5 * time.Second

	maxPluginCauseBytes = 300
	maxPluginLineBytes  = 600  // With the performance data, the first line still fits the 1024 bytes of an old NRPE.
	maxPluginBytes      = 4000 // Nagios reads at least 4 KB.
)

// pluginState is a plugin's result, and its exit status.
type pluginState int

const (
	pluginOK pluginState = iota
	pluginWarning
	pluginCritical
	pluginUnknown
)

func (s pluginState) String() string {
	return [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[s]
}

// pluginResult is what a plugin prints. Only performance may be trusted to have no special character.
type pluginResult struct {
	state       pluginState
	summary     string
	performance string
	details     string // the long output
}

// unknownResult is the result of a plugin that has learnt nothing about the clients.
func unknownResult(why error) pluginResult {
	return pluginResult{state: pluginUnknown, summary: why.Error()}
}

// write writes the result, and returns its exit status.
func (r pluginResult) write(w io.Writer) int {
	const omission = "There is more: see rhid status.\n"
	var out strings.Builder
	fmt.Fprintf(&out, "RHID %s: %s%s\n", r.state, pluginText(r.summary, maxPluginLineBytes), prefixed(" | ", r.performance))
	for line := range strings.Lines(r.details) {
		text := pluginText(line, maxPluginLineBytes)
		if text == "" {
			continue
		}
		if strings.HasPrefix(line, " ") {
			text = "  " + text
		}
		if out.Len()+len(text)+len(omission) >= maxPluginBytes {
			out.WriteString(omission)
			break
		}
		out.WriteString(text + "\n")
	}
	fmt.Fprint(w, out.String())
	return int(r.state)
}

// pluginText makes one line of at most limit bytes. A bar would begin performance data, and Nagios shows \n as a line break.
func pluginText(text string, limit int) string {
	text = strings.NewReplacer("|", "/", `\n`, " ").Replace(text)
	// Control characters are escaped here and not by the screen, because their escapes count towards the limit.
	text = escapeControls([]byte(strings.Join(strings.Fields(text), " ")))
	if len(text) <= limit {
		return text
	}
	const ellipsis = "..."
	return strings.ToValidUTF8(text[:limit-len(ellipsis)], "") + ellipsis
}

// asksForNagios reports whether a command line that has been refused has -o nagios. Its exit status must then be UNKNOWN, because
// that of wrong usage means CRITICAL. The flag is looked up again, since cobra stops at the first mistake.
func asksForNagios(cmd *cobra.Command, args []string) bool {
	if output := cmd.Flag("output"); cmd.HasParent() && (output == nil || output.DefValue != outputs()[0]) {
		return false // Here -o is no format.
	}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.BoolP("watch", "w", false, "")
	output := flags.StringP("output", "o", "", "")
	flags.Parse(args) //nolint:errcheck,gosec // the flags before a mistake are set all the same
	return *output == outputNagios
}

func runStatusAsPlugin(cmd *cobra.Command, args []string) error {
	if len(args) > 0 || slices.ContainsFunc([]string{"watch", "wait", "empty", "up", "json"}, cmd.Flags().Changed) {
		return usagef("-o nagios judges the whole status once: give it no section, and no flag but --socket")
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), pluginTimeout)
	defer cancel()
	status, err := client(cmd).Status(ctx)
	socket := cmd.Flag("socket").Value.String()
	var result pluginResult
	switch {
	case err == nil:
		result = judgeStatus(&status, time.Now())
	case errors.Is(err, fs.ErrPermission): // The usual advice would let the agent move services.
		result = unknownResult(fmt.Errorf("this user may not open %s: pass control.monitor_socket as --socket, "+
			"and make the user a member of control.monitor_group", socket))
	case ctx.Err() != nil:
		result = unknownResult(fmt.Errorf("the daemon hangs: no answer on %s within %s; see systemctl status rhid", socket, pluginTimeout))
	case errors.Is(err, controlhttp.ErrUnreachable):
		result = unknownResult(fmt.Errorf("the daemon is stopped, or does not listen on %s; see systemctl status rhid", socket))
		result.details = singleLine(err.Error())
	default:
		result = unknownResult(err)
	}
	if code := result.write(cmd.OutOrStdout()); code != 0 {
		return &exitError{code, nil}
	}
	return nil
}

// judgeStatus is CRITICAL for what pages, and WARNING for every other alarm or failure.
func judgeStatus(s *control.Status, now time.Time) pluginResult {
	faults := slices.DeleteFunc(control.Faults(s.Alarms, s.Node), func(f control.Fault) bool { return string(f.Worst) == control.Info })
	paging := slices.DeleteFunc(slices.Clone(faults), func(f control.Fault) bool { return !hasPage(&f, now) })
	drained := slices.DeleteFunc(slices.Clone(s.Services), func(s control.Service) bool { return !report.IsDrained(&s) })
	wanted := slices.DeleteFunc(slices.Clone(s.Services), func(s control.Service) bool { return report.IsDrained(&s) })
	failing := slices.IndexFunc(wanted, func(s control.Service) bool { return s.Delivery.Fails() })
	r := pluginResult{performance: performanceData(s, wanted, len(faults), len(paging)), details: pluginDetails(s, wanted, now)}
	var cause string
	switch {
	case len(paging) > 0:
		r.state = pluginCritical
		cause = describeLatest(paging, now)
	case len(faults) > 0:
		r.state = pluginWarning
		cause = describeLatest(faults, now)
	case s.State != "running":
		r.state = pluginUnknown
		cause = "the daemon is " + s.State
	case failing >= 0: // Its alarm still waits for a failover.
		r.state = pluginWarning
		cause = describeState(&wanted[failing])
	}
	var parts []string
	if s.Shadow != nil {
		parts = append(parts, "shadow mode")
	}
	if len(wanted) > 0 || len(drained) == 0 {
		parts = append(parts, summariseServices(wanted))
	}
	if len(drained) > 0 {
		parts = append(parts, count(len(drained), "service")+" drained")
	}
	if len(faults) > 1 {
		parts = append(parts, count(len(faults), "alarm"))
	}
	r.summary = prose.Join("; ", pluginText(cause, maxPluginCauseBytes), strings.Join(parts, "; "))
	return r
}

// hasPage reports whether any alarm of a fault pages. The leading one need not, as with dead servers.
func hasPage(f *control.Fault, now time.Time) bool {
	isPage := func(a control.Alarm) bool { return notify.IsPage(&a, now) }
	groups := slices.Concat([]control.AlarmGroup{f.AlarmGroup}, f.Repeats, f.Followers)
	return slices.ContainsFunc(groups, func(g control.AlarmGroup) bool { return slices.ContainsFunc(g.Members, isPage) })
}

// describeLatest describes the latest of the worst faults, so that a standing warning does not hide a new one.
func describeLatest(faults []control.Fault, now time.Time) string {
	f := slices.MaxFunc(faults, func(a, b control.Fault) int { return cmp.Or(a.Worst.Rank()-b.Worst.Rank(), a.Since.Compare(b.Since)) })
	return alarmSubject(&f.AlarmGroup, now) + ": " + f.Details()
}

// performanceData has the same labels for every cluster and state, as the graphing tools need. wanted omits the drained services.
func performanceData(s *control.Status, wanted []control.Service, alarms, pages int) string {
	var items []string
	add := func(label string, value, most int) {
		items = append(items, fmt.Sprintf("%s=%d;;;0;%d", label, value, most))
	}
	states := map[control.ServiceState]int{}
	for i := range wanted {
		states[wanted[i].State]++
	}
	for _, state := range slices.Backward(statesWorstFirst()) {
		add(string(state), states[state], len(s.Services))
	}
	add("drained", len(s.Services)-len(wanted), len(s.Services))
	if s.Cluster == nil {
		add("nodes_up", 1, 1)
	} else {
		add("nodes_up", len(liveNodes(s.Cluster)), len(s.Cluster.Nodes))
	}
	return fmt.Sprintf("%s alarms=%d;;;0 pages=%d;;;0", strings.Join(items, " "), alarms, pages)
}

// pluginDetails lists the services that are not up, the alarms with their advice, and the overrides.
func pluginDetails(s *control.Status, wanted []control.Service, now time.Time) string {
	const mostServices = 5 // The alarms must keep their room.
	var text strings.Builder
	p := page{Writer: &text, columns: math.MaxInt} // as brief as the table, but not wrapped
	listed := 0
	for _, state := range []control.ServiceState{control.StateDown, control.StateDegraded, control.StateUnverified} {
		for i := range wanted {
			if wanted[i].State != state {
				continue
			}
			if listed++; listed <= mostServices {
				p.say("%s", pluginText(describeState(&wanted[i]), maxPluginCauseBytes))
			}
		}
	}
	if listed > mostServices {
		p.say("%d more are not up: rhid status services", listed-mostServices)
	}
	printNotices(p, *s, now)
	printStandbys(p, s, false)
	printLongHoldDowns(p, s)
	return text.String()
}
