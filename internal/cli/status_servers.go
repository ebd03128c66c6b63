package cli

import (
	"cmp"
	"errors"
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

// splitAtCommas keeps an empty entry, which a flag of the type StringSlice would drop.
func splitAtCommas(values []string) (entries []string) {
	for _, value := range values {
		entries = append(entries, strings.Split(value, ",")...)
	}
	return entries
}

func runStatusServers(cmd *cobra.Command, args []string, wait time.Duration, flags *serversWanted) error {
	wanted := &serversWanted{empty: splitAtCommas(flags.empty), up: splitAtCommas(flags.up)}
	switch {
	case slices.Contains(slices.Concat(wanted.empty, wanted.up), ""):
		return usagef("--empty or --up has an empty value, as from a variable that is not set; give a server's name, its address or a subnet")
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
	failsService := func(s control.Server) bool { return s.Services != nil && slices.ContainsFunc(s.Nodes, isDown) }
	hasFault := servers.Unanswered != nil || slices.ContainsFunc(servers.Servers, failsService)
	return show(cmd, servers, hasFault, func(p page) { printServers(p, &servers) })
}

func printServers(p page, servers *control.Servers) {
	var rows [][]string
	for i := range servers.Servers {
		s := &servers.Servers[i]
		connections := strconv.Itoa(s.Connections)
		if isUncounted(s) {
			connections = "unknown"
		}
		rows = append(rows, []string{
			listOrDash(s.Services), cmp.Or(s.Name, "-"), cmp.Or(s.Address, "-"), serverRole(s), connections, serverState(p, s),
		})
	}
	tableIfAny(p, "SERVICE SERVER ADDRESS ACTIVE-IN CONNECTIONS STATE", rows)
	if rows == nil && servers.Unanswered == nil {
		p.say("no health check of the type haproxy has found a server")
	}
	for _, s := range servers.Servers {
		if s.Unlisted > 0 {
			p.say("backend %s has %s: rhid lists only the first 4,096 of a backend", s.Backend, count(s.Unlisted, "more server"))
		}
	}
	for _, text := range describeUnanswered(servers) {
		p.say("%s", text)
	}
}

// isUncounted reports whether a server's connections are not known. The kernel counts them by the server's address, which is missing
// if a check reads the statistics page, or if DNS has none.
func isUncounted(s *control.Server) bool { return s.Address == "" }

func describeUnanswered(servers *control.Servers) (texts []string) {
	silent := slices.Clone(servers.Unanswered)
	for _, failure := range servers.Failures {
		texts = append(texts, "the servers of "+failure.Node+" are not known: "+failure.Why)
		silent = slices.DeleteFunc(silent, func(node string) bool { return node == failure.Node })
	}
	if len(silent) > 0 {
		texts = append(texts, "the servers of "+prose.List(silent, maxListedRows)+" are not known: rhid does not answer there")
	}
	return texts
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
		isKnown := slices.ContainsFunc(servers.Servers, func(s control.Server) bool { return s.Name != "" && s.IsCalled(name) })
		mayBeRemoved := control.IsAddress(name) && !slices.Contains(w.up, name)
		if !isKnown && !mayBeRemoved && servers.Unanswered == nil {
			return nil, &exitError{exitUsage, fmt.Errorf("no server is called %q; rhid status servers lists them. "+
				"For one that HAProxy's file no longer has, give its address", name)}
		}
	}
	if err := w.checkAddressesAreKnown(servers); err != nil {
		return nil, err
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
	return append(pending, describeUnanswered(servers)...), nil
}

// checkAddressesAreKnown fails if the answer depends on a server whose address rhid does not have. No wait would change that.
func (w *serversWanted) checkAddressesAreKnown(servers *control.Servers) error {
	const cure = "let a haproxy check read HAProxy's socket"
	byAddress := slices.ContainsFunc(slices.Concat(w.empty, w.up), control.IsAddress)
	hasReading := slices.ContainsFunc(servers.Servers, func(s control.Server) bool { return s.Name != "" })
	if byAddress && !hasReading && servers.Unanswered == nil {
		return errors.New("it is not known which servers get new connections, because no node lists any; " + cure)
	}
	for i := range servers.Servers {
		switch s := &servers.Servers[i]; {
		case isUncounted(s) && slices.ContainsFunc(w.empty, s.IsCalled):
			return fmt.Errorf("the connections to %s are not known, because rhid does not have its address; %s, or give the address",
				s.Title(), cure)
		case isUncounted(s) && byAddress && nodesWhere(s, takesNewConnections) != "":
			return fmt.Errorf("it is not known whether %s is meant, because rhid does not have its address; %s", s.Title(), cure)
		case s.Unlisted > 0 && byAddress:
			return fmt.Errorf("it is not known which servers of %s are meant, because rhid lists only the first 4,096", s.Backend)
		}
	}
	return nil
}

func takesNewConnections(at *control.ServerAt) bool {
	return at.State == checks.ServerUp || at.State == checks.ServerUnchecked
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
	if nodes := nodesWhere(s, takesNewConnections); nodes != "" {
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
