package cli

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/dns/policy"
)

// printConnections shows the connection counts of the services with keep_connections.
func printConnections(p page, all []control.Service, list bool) {
	var rows [][]string
	retained := 0
	for i := range all {
		for _, c := range all[i].Connections {
			state := "active"
			if c.Retained {
				state, retained = "retained", retained+c.Count
			}
			if c.Stale {
				state += "; rhid is down there, so the count is out of date"
			}
			rows = append(rows, []string{strconv.Itoa(c.Count), all[i].Name, c.Node, state})
		}
	}
	if len(rows) == 0 {
		return
	}
	if list || len(rows) <= many {
		table(p, "CONNECTIONS SERVICE NODE STATE", rows)
	} else {
		p.say("connections retained on previous nodes: %d (rhid status paths)", retained)
	}
	fmt.Fprintln(p)
}

// remainingConnections describes the connections that the subject of a drain retains. With
// unconfirmed it includes the nodes that count none, but may still get some while routes converge.
func remainingConnections(status *control.Status, drained string, unconfirmed bool) []string {
	subject := newScope(status, drained)
	var lines []string
	for i := range status.Services {
		s := &status.Services[i]
		for _, c := range s.Connections {
			switch {
			case !c.Retained || !subject.hasService(s.Name) || !subject.hasNode(c.Node):
			case c.Stale:
				lines = append(lines, fmt.Sprintf("%s: connections may remain on %s, where rhid is down and cannot count them", s.Name, c.Node))
			case c.Count == 1:
				lines = append(lines, fmt.Sprintf("%s: 1 connection remains on %s", s.Name, c.Node))
			case c.Count > 0 || unconfirmed:
				lines = append(lines, fmt.Sprintf("%s: %d connections remain on %s", s.Name, c.Count, c.Node))
			}
		}
	}
	return lines
}

// finishDrain follows the move of the routes. It waits up to limit for retained connections, and says what may be stopped.
func (w *waiter) finishDrain(cmd *cobra.Command, limit time.Duration) error {
	if limit > 0 {
		reporter := progress{out: cmd.ErrOrStderr()}
		err := until(cmd, limit, w.subject+": not safe to stop", func() ([]string, error) {
			pending, err := w.poll(cmd.Context())
			pending = append(pending, remainingConnections(&w.status, w.subject, true)...)
			reporter.report(pending, time.Now())
			return pending, err
		})
		if err != nil {
			return err
		}
	}
	out, remaining := cmd.OutOrStdout(), remainingConnections(&w.status, w.subject, false)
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
			drained = drained || site.State == policy.Drained
		}
	}
	if !drained {
		return ""
	}
	return fmt.Sprintf(" once cached DNS answers have expired (TTL %ds)", longest)
}
