package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/sys/async"
	"rhid/internal/sys/prose"
)

// serversWanted is what `rhid status servers --wait` waits for. Each entry is a name, an address or a subnet.
type serversWanted struct{ empty, up []string }

func (w *serversWanted) isSet() bool { return w.empty != nil || w.up != nil }

func runStatusServers(cmd *cobra.Command, args []string, wait time.Duration, wanted *serversWanted) error {
	switch {
	case !slices.Contains(args, "servers"):
		return usagef("--empty and --up are for rhid status servers")
	case cmd.Flags().Changed("watch"):
		return usagef("rhid status servers has no --watch; use --wait with --empty or --up")
	case !wanted.isSet() && !cmd.Flags().Changed("wait"):
		return showServers(cmd)
	case !wanted.isSet() || wait <= 0 || newPage(cmd).json:
		return usagef("to wait for servers, give --wait together with --empty or --up, and no JSON")
	default:
		return awaitServers(cmd, wait, wanted)
	}
}

func showServers(cmd *cobra.Command) error {
	servers, err := client(cmd).Servers(cmd.Context(), nil)
	if err != nil {
		return err
	}
	isDown := func(at control.ServerAt) bool { return at.State == checks.ServerDown }
	hasFault := slices.ContainsFunc(servers.Servers, func(s control.Server) bool { return slices.ContainsFunc(s.Nodes, isDown) })
	return show(cmd, servers, hasFault, func(p page) { printServers(p, &servers) })
}

func printServers(p page, servers *control.Servers) {
	var rows [][]string
	for i := range servers.Servers {
		s := &servers.Servers[i]
		rows = append(rows, []string{
			listOrDash(s.Services), cmp.Or(s.Name, "-"), cmp.Or(s.Address, "-"), serverRole(s), strconv.Itoa(s.Connections), serverState(p, s),
		})
	}
	tableIfAny(p, "SERVICE SERVER ADDRESS ACTIVE-IN CONNECTIONS STATE", rows)
	if rows == nil {
		p.say("no health check of the type haproxy has found a server")
	}
	for _, s := range servers.Servers {
		if s.Unlisted > 0 {
			p.say("backend %s has %s: rhid lists only the first 4,096 of a backend", s.Backend, count(s.Unlisted, "more server"))
		}
	}
	if servers.Unanswered != nil {
		p.say("%s", describeUnanswered(servers.Unanswered))
	}
}

func describeUnanswered(nodes []string) string {
	return "the connections of " + prose.List(nodes, maxListedRows) + " are not known: rhid does not answer there"
}

// serverRole says where a server is active. The other nodes have it as a backup.
func serverRole(s *control.Server) string {
	places, everywhere := s.ActiveIn()
	switch {
	case s.Name == "":
		return "-"
	case places == nil:
		return "backup"
	case everywhere && s.Nodes[0].Site == "":
		return "all"
	default:
		return strings.Join(places, ",")
	}
}

// serverState names the nodes only where they disagree. The wide output adds why a check fails, and each node's connections.
func serverState(p page, s *control.Server) string {
	views := s.Views()
	var parts []string
	for _, view := range views {
		text := string(view.State)
		if len(views) > 1 {
			text += " at " + strings.Join(view.Nodes, ", ")
		}
		if view.Why != "" && p.wide() {
			text += " (" + view.Why + ")"
		}
		parts = append(parts, text)
	}
	for _, at := range s.Nodes {
		if p.wide() && at.Connections > 0 {
			parts = append(parts, fmt.Sprintf("%d from %s", at.Connections, at.Node))
		}
	}
	return strings.Join(parts, "; ")
}

// awaitServers waits until the servers are as wanted.
func awaitServers(cmd *cobra.Command, limit time.Duration, wanted *serversWanted) error {
	c := client(cmd)
	addresses := slices.DeleteFunc(slices.Clone(wanted.empty), func(text string) bool { return !control.IsAddress(text) })
	reporter := progress{out: cmd.ErrOrStderr()}
	err := pollUntil(cmd, limit, "the servers are not as wanted", func() ([]string, error) {
		servers, err := c.Servers(cmd.Context(), addresses)
		if err != nil {
			return nil, err
		}
		pending, err := wanted.unmet(&servers)
		reporter.report(pending, func() string { return "" }, time.Now())
		if pending != nil { // Each request makes every node list its sockets.
			async.Sleep(cmd.Context(), time.Second-pollInterval)
		}
		return pending, err
	})
	if err != nil {
		return err
	}
	if wanted.empty != nil {
		newPage(cmd).say("empty: no node has a connection to %s, or makes a new one", strings.Join(wanted.empty, ", "))
	}
	if wanted.up != nil {
		newPage(cmd).say("up: %s passes the checks of every node", strings.Join(wanted.up, ", "))
	}
	return nil
}

// unmet describes the servers that are not as wanted yet.
func (w *serversWanted) unmet(servers *control.Servers) (pending []string, _ error) {
	for _, name := range slices.Concat(w.empty, w.up) {
		isKnown := slices.ContainsFunc(servers.Servers, func(s control.Server) bool { return s.IsCalled(name) })
		mayBeRemoved := control.IsAddress(name) && !slices.Contains(w.up, name)
		if !isKnown && !mayBeRemoved {
			return nil, &exitError{exitUsage, fmt.Errorf("no server is called %q; rhid status servers lists them. "+
				"For one that HAProxy's file no longer has, give its address", name)}
		}
	}
	for i := range servers.Servers {
		s := &servers.Servers[i]
		if slices.ContainsFunc(w.empty, s.IsCalled) {
			pending = append(pending, whyNotEmpty(s)...)
		}
		if slices.ContainsFunc(w.up, s.IsCalled) {
			pending = append(pending, whyNotUp(s)...)
		}
	}
	if servers.Unanswered != nil {
		pending = append(pending, describeUnanswered(servers.Unanswered))
	}
	return pending, nil
}

func nodesWhere(s *control.Server, matches func(*control.ServerAt) bool) string {
	var nodes []string
	for i := range s.Nodes {
		if matches(&s.Nodes[i]) {
			nodes = append(nodes, s.Nodes[i].Node)
		}
	}
	return strings.Join(nodes, ", ")
}

func whyNotEmpty(s *control.Server) (reasons []string) {
	isUsed := func(at *control.ServerAt) bool {
		return at.State == checks.ServerUp || at.State == checks.ServerUnchecked
	}
	if nodes := nodesWhere(s, isUsed); nodes != "" {
		reasons = append(reasons, fmt.Sprintf("%s may get new connections from %s; give it weight 0 in HAProxy's files", s.Title(), nodes))
	}
	if nodes := nodesWhere(s, func(at *control.ServerAt) bool { return at.Connections > 0 }); nodes != "" {
		reasons = append(reasons, fmt.Sprintf("%s has %s, from %s", s.Title(), count(s.Connections, "connection"), nodes))
	}
	return reasons
}

// whyNotUp accepts a draining server that passes its checks, so that it can be tested before it gets clients.
func whyNotUp(s *control.Server) []string {
	fails := func(at *control.ServerAt) bool {
		return at.State != checks.ServerUp && (at.State != checks.ServerDraining || at.Why != "")
	}
	if nodes := nodesWhere(s, fails); nodes != "" && s.Name != "" {
		return []string{s.Title() + " does not pass the checks of " + nodes}
	}
	return nil
}
