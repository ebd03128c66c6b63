package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/dns/policy"
	"rhid/internal/operate/doctor"
	"rhid/services"
)

// printConnections shows the connection counts of the services that keep their connections. Unless the file asks for that, the overview
// shows only those that remain on a previous node.
func printConnections(p page, all []control.Service, list bool) {
	var rows [][]string
	retained := 0
	atLeast := ""
	for i := range all {
		for _, c := range all[i].Connections {
			if !list && !c.Retained && !all[i].KeepConnections {
				continue
			}
			state := "active"
			if c.Retained {
				state = "retained"
				retained += c.Count
			}
			if c.Stale {
				state += "; rhid is down there, so the count is out of date"
			}
			if c.Incomplete {
				state += "; the count was cut short, so there may be more"
				if c.Retained {
					atLeast = "at least "
				}
			}
			rows = append(rows, []string{strconv.Itoa(c.Count), all[i].Name, c.Node, state})
		}
	}
	summary := fmt.Sprintf("connections retained on previous nodes: %s%d (rhid status paths)", atLeast, retained)
	tableOrSummary(p, "CONNECTIONS SERVICE NODE STATE", rows, list, summary)
}

// printFailbackWaits says which fail-backs wait for long-lived connections. It names only the first node of each service, because that
// one would take it.
func printFailbackWaits(p page, all []control.Service) {
	var waiting []*control.Service
	total := 0
	for i := range all {
		if s := &all[i]; len(s.FailbackWaits) > 0 {
			waiting = append(waiting, s)
			total += s.FailbackWaits[0].Connections
		}
	}
	if len(waiting) == 0 {
		return
	}
	if len(waiting) > maxListedRows {
		p.say("the fail-back of %d services waits for %s to close; rhid failback resets them", len(waiting), longLived(total))
	} else {
		for _, s := range waiting {
			first := s.FailbackWaits[0]
			p.say("%s: the fail-back to %s waits for %s to close; rhid failback %s resets them",
				s.Name, first.Node, longLived(first.Connections), doctor.Quote(s.Name))
		}
	}
	fmt.Fprintln(p)
}

func longLived(connections int) string { return count(connections, "long-lived connection") }

// warnOfResets says, before a drain is sent, how many established connections it will reset. The argument withdraws says that the drain
// leaves its service no node. In any other drain, the last node that can serve goes on serving.
func warnOfResets(cmd *cobra.Command, outlook *services.Outlook, withdraws bool) {
	for i := range outlook.Services {
		effect := &outlook.Services[i]
		why := "they are not kept in a move to " + strings.Join(effect.After, ", ")
		switch {
		case withdraws:
			why = "the service is withdrawn"
		case effect.Lost:
			continue
		}
		for _, node := range slices.Sorted(maps.Keys(effect.ResetByDrain)) {
			cmd.PrintErrf("warning: %s: the drain will reset %s on %s, because %s\n",
				effect.Service, count(effect.ResetByDrain[node], "connection"), node, why)
		}
	}
}

// remainingConnections describes the connections that the subject of a drain retains. With
// unconfirmed it includes the nodes that count none, but may still get some while routes converge.
func remainingConnections(status *control.Status, drained string, unconfirmed bool) []string {
	subject := newScope(status, drained)
	var lines []string
	for i := range status.Services {
		s := &status.Services[i]
		for _, c := range s.Connections {
			if !c.Retained || !subject.hasService(s.Name) || !subject.hasNode(c.Node) {
				continue
			}
			switch {
			case c.Stale:
				lines = append(lines, fmt.Sprintf("%s: connections may remain on %s, where rhid is down and cannot count them", s.Name, c.Node))
			case c.Incomplete:
				lines = append(lines, fmt.Sprintf("%s: %d or more connections remain on %s, which could not count all", s.Name, c.Count, c.Node))
			case c.Count == 1:
				lines = append(lines, fmt.Sprintf("%s: 1 connection remains on %s", s.Name, c.Node))
			case c.Count > 0 || unconfirmed:
				lines = append(lines, fmt.Sprintf("%s: %d connections remain on %s", s.Name, c.Count, c.Node))
			}
		}
	}
	return lines
}

// forwardingFaults describes the forwarding alarms between the previous and the present active nodes
// of the services with keep_connections that have moved.
func (w *waiter) forwardingFaults() (faults []string) {
	previous := map[string][]control.Holder{}
	involved := map[string]bool{}
	for i := range w.before.Services {
		if s := &w.before.Services[i]; s.KeepConnections {
			previous[s.Name] = s.Holders
		}
	}
	for i := range w.affected {
		s := &w.affected[i]
		hasMoved := len(previous[s.Name]) > 0 && len(s.Holders) > 0 && holderNames(s.Holders) != holderNames(previous[s.Name])
		if hasMoved {
			for _, holder := range slices.Concat(previous[s.Name], s.Holders) {
				involved[holder.Node] = true
			}
		}
	}
	for _, a := range slices.Concat(w.before.Alarms, w.status.Alarms) {
		fault := a.What + ": " + a.Detail
		betweenInvolved := involved[a.What] && involved[cmp.Or(a.Node, w.status.Node)]
		if a.Code == control.AlarmForwarding && betweenInvolved && !slices.Contains(faults, fault) {
			faults = append(faults, fault)
		}
	}
	return faults
}

// warnOfForwardingFaults warns that a move may lose established connections.
func warnOfForwardingFaults(cmd *cobra.Command, status *control.Status) {
	for _, a := range status.Alarms {
		if a.Code == control.AlarmForwarding {
			cmd.PrintErrf("warning: forwarding on %s: %s: %s\n", cmp.Or(a.Node, status.Node), a.What, a.Detail)
		}
	}
}

// finishDrain runs after the routes have moved. It waits up to limit for retained connections, and prints whether it is
// safe to stop.
func (w *waiter) finishDrain(cmd *cobra.Command, limit time.Duration) error {
	if faults := w.forwardingFaults(); faults != nil {
		return fmt.Errorf("%s: the routes have moved, but established connections are not kept: %s", w.subject, firstAndCount(faults))
	}
	if limit > 0 {
		reporter := progress{out: cmd.ErrOrStderr()}
		err := pollUntil(cmd, limit, w.subject+": not safe to stop", func() ([]string, error) {
			pending, err := w.poll(cmd.Context())
			pending = append(pending, remainingConnections(&w.status, w.subject, true)...)
			reporter.report(pending, w.describeServing, time.Now())
			return pending, err
		})
		if err != nil {
			return err
		}
	}
	out := cmd.OutOrStdout()
	remaining := remainingConnections(&w.status, w.subject, false)
	if len(remaining) == 0 {
		fmt.Fprintf(out, "%s: safe to stop%s\n", w.subject, cachedAnswersCaveat(w.status.DNS))
		return nil
	}
	fmt.Fprintf(out, "%s: routes moved; stopping the load balancer or the host ends these connections (see --wait-connections)\n", w.subject)
	for _, line := range remaining {
		fmt.Fprintln(out, line)
	}
	return nil
}

// cachedAnswersCaveat qualifies "safe to stop" while resolvers may still send clients to a drained site.
func cachedAnswersCaveat(dns *control.DNS) string {
	if dns == nil {
		return ""
	}
	var longest uint32
	drained := false
	for _, name := range dns.Names {
		longest = max(longest, name.TTL)
		for _, site := range name.Sites {
			if site.State == policy.Drained {
				drained = true
			}
		}
	}
	if !drained {
		return ""
	}
	return fmt.Sprintf(" once cached DNS answers have expired (TTL %ds)", longest)
}
