package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rhid/announce"
	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/prose"
	"rhid/services"
)

func newStatusCmd() *cobra.Command {
	var watch bool
	var wait time.Duration
	var wanted serversWanted
	cmd := withSocketFlag(withOutputFlag(&cobra.Command{
		Use:   "status [services|servers|standbys|routes|paths|neighbours|nodes|names]",
		Short: "Show the services, alarms, nodes, routes and sessions",
		Long: `Shows the state of each service: up, degraded (served, but without a standby or not
everywhere), down or unverified. The faults come first, each with the alarms that it
causes and with advice. Healthy rows are summarised if they would fill the screen. To see
all rows, name a section. The exit status is 1 when any node has an alarm.

-o wide has more columns. THIS-NODE is the role of the node that you asked, and
TAKEN-OVER counts the services that a node announces without being their main node.

-o nagios makes the command a monitoring plugin. Its exit status is then 0 (OK),
1 (WARNING) for an alarm, 2 (CRITICAL) for one that pages, or 3 (UNKNOWN).

"paths" shows which node each site's path probes reach for each VIP, and the
unfinished handovers. A service is "unverified" while neither a probe nor a client shows
that each of its ports works; its note says what is missing.

"servers" asks every node for the backend servers of its HAProxy, and counts their
connections. The exit status is 1 if a server is down, or if a node has no statistics.
With --wait, the command waits until every node shows that the servers in --empty have
no connection and accept no new one, and that the servers in --up pass their checks.
Specify each server by its name, its address or a subnet.

"standbys" shows whether each standby would accept clients.
Run it with --wait as the last step of a change. It then waits until every standby has
been tested again, and exits 1 unless each of them could take over. It ignores alarms.

"names" shows the DNS server, and the state of each site for each steered name.

In shadow mode, "services" compares each election with the real active node.`,
		Args:      cobra.MatchAll(cobra.MaximumNArgs(1), cobra.OnlyValidArgs),
		ValidArgs: []string{"services", "servers", "standbys", "routes", "paths", "neighbours", "nodes", "names"},
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flag("output").Value.String() == outputNagios {
				return runStatusAsPlugin(cmd, args)
			}
			if slices.Contains(args, "servers") || wanted.isSet() {
				return runStatusServers(cmd, args, wait, &wanted)
			}
			if cmd.Flags().Changed("wait") {
				if !slices.Contains(args, "standbys") || watch || newPage(cmd).json || wait <= standbyRetestTime {
					return usagef("--wait is for rhid status standbys without --watch or JSON, and must be longer than %s", standbyRetestTime)
				}
				return awaitStandbys(cmd, wait, standbyRetestTime)
			}
			c := client(cmd)
			if watch {
				return watchStatus(cmd, c, newPage(cmd), args)
			}
			s, err := c.Status(cmd.Context())
			if err != nil {
				return err
			}
			return show(cmd, s, len(s.Alarms) > 0, func(p page) { printStatus(p, s, args, time.Now()) })
		},
	}, outputNagios))
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second, until interrupted; with -o json, print one object each time")
	cmd.Flags().DurationVar(&wait, "wait", 0, "with standbys or servers: wait this long until they are ready, or exit with status 1")
	cmd.Flags().StringArrayVar(&wanted.empty, "empty", nil, "with servers and --wait: wait until this `server` has no connections")
	cmd.Flags().StringArrayVar(&wanted.up, "up", nil, "with servers and --wait: wait until this `server` is up at every node")
	addJSONFlag(cmd)
	return cmd
}

// watchStatus prints the status every second, and keeps trying while the daemon is unreachable.
func watchStatus(cmd *cobra.Command, c *controlhttp.Client, p page, args []string) error {
	tick := time.Tick(time.Second)
	for {
		s, err := c.Status(cmd.Context())
		wipeScreen(cmd.OutOrStdout())
		switch {
		case err != nil && p.json: // standard output must stay a stream of JSON objects
			cmd.PrintErrln("rhid:", err)
		case err != nil:
			fmt.Fprintln(p, "rhid:", err)
		case p.json:
			if err := printJSON(p, s); err != nil {
				return err
			}
		default:
			printStatus(p, s, args, time.Now())
		}
		select {
		case <-tick:
		case <-cmd.Context().Done():
			return nil
		}
	}
}

// maxListedRows is the number of rows of one kind above which they are summarised instead of listed.
const maxListedRows = 12

func printStatus(p page, s control.Status, parts []string, now time.Time) {
	all := len(parts) == 0
	show := func(part string) bool { return all || slices.Contains(parts, part) }
	if s.Shadow != nil {
		p.say(shadowNotice)
	}
	if all {
		printHead(p, &s, now)
		printNotices(p, s, now)
	}
	if s.Shadow != nil && show("services") {
		printShadow(p, s.Shadow, !all, now)
	}
	if show("services") {
		printServices(p, s, !all)
		printFailbackWaits(p, s.Services)
	}
	if show("services") {
		printGroups(p, s.Groups)
	}
	if show("names") {
		printNames(p, s.DNS, !all, now)
	}
	if show("nodes") && s.Cluster != nil {
		printCluster(p, s, now)
	}
	if show("nodes") {
		printLinks(p, s.Links, now)
		printOverload(p, s, now)
	}
	if s.Shadow != nil { // it has no paths, routes or sessions
		return
	}
	printNetwork(p, s, parts, now)
}

// printNetwork prints the parts of the status that say whether traffic can reach the nodes.
func printNetwork(p page, s control.Status, parts []string, now time.Time) {
	all := len(parts) == 0
	show := func(part string) bool { return all || slices.Contains(parts, part) }
	if show("standbys") {
		printStandbys(p, &s, !all)
	}
	if show("services") {
		printLongHoldDowns(p, &s)
	}
	if !all && show("standbys") && !slices.ContainsFunc(s.Services, func(s control.Service) bool { return isProbed(&s) }) {
		p.say("no standby is tested: the file has none, or cluster.standby_probes is off")
	}
	if show("paths") {
		printPaths(p, s.Services, !all)
		printClients(p, s.Services, !all)
		printHandovers(p, s.Services, !all, now)
		printConnections(p, s.Services, !all)
	}
	if show("routes") {
		printRoutes(p, s, !all, now)
	}
	if show("neighbours") && len(s.Neighbours) > 0 {
		printNeighbours(p, s, !all, now)
	}
}

// printHead prints a one-line summary of the cluster.
func printHead(p page, s *control.Status, now time.Time) {
	head := s.Node + ": " + summariseServices(s.Services)
	if c := s.Cluster; c != nil {
		head += fmt.Sprintf("; %d of %d nodes are up", len(liveNodes(c)), len(c.Nodes))
	}
	if leading := len(control.Faults(s.Alarms, s.Node)); leading > 0 {
		head += "; " + count(leading, "alarm")
	}
	if s.State != "running" || p.wide() {
		head += fmt.Sprintf("; the daemon is %s, started %s ago", s.State, age(s.Started, now))
	}
	if p.wide() && s.Cluster != nil {
		head += fmt.Sprintf("; cluster %s, %s", s.Cluster.Name, s.Cluster.Certainty)
	}
	if p.wide() {
		head += fmt.Sprintf("; rhid %s, configuration %s", s.Version, shortDigest(s.Config.Digest))
	}
	p.say("%s", head)
	fmt.Fprintln(p)
}

func statesWorstFirst() []control.ServiceState {
	return []control.ServiceState{control.StateDown, control.StateDegraded, control.StateUnverified, control.StateUp}
}

// summariseServices counts the services in the worst state. It omits the other states, to fit in a line.
func summariseServices(all []control.Service) string {
	for _, state := range statesWorstFirst() {
		n := len(slices.DeleteFunc(slices.Clone(all), func(s control.Service) bool { return s.State != state }))
		switch {
		case n == 1 && len(all) == 1:
			return "the service is " + string(state)
		case n == 1:
			return fmt.Sprintf("1 of %d services is %s", len(all), state)
		case n > 0:
			return fmt.Sprintf("%d of %d services are %s", n, len(all), state)
		}
	}
	return count(len(all), "service") // There are none, or only those that a reload has removed.
}

// printNotices lists the alarms and the operator's overrides.
func printNotices(p page, s control.Status, now time.Time) {
	var text strings.Builder
	notices := page{Writer: &text, columns: p.columns}
	printDifferences(notices, s)
	printAlarms(notices, s.Alarms, s.Node, now)
	if at := s.Config.RollbackAt; !at.IsZero() {
		notices.say("UNCONFIRMED RELOAD: rolls back at %s without rhid confirm", at.Local().Format("01-02 15:04:05 -0700"))
	}
	for _, i := range clusterOf(&s).Intents {
		notices.say("OVERRIDE %s", intentText(&i))
	}
	if text.Len() > 0 {
		fmt.Fprintln(p, text.String())
	}
}

func shortDigest(digest string) string { return digest[:min(12, len(digest))] }

// printServices prints a line for each service, the worst first. Unless list is set, many healthy services are only counted.
func printServices(p page, s control.Status, list bool) {
	all := slices.Clone(s.Services)
	slices.SortStableFunc(all, func(a, b control.Service) int {
		return slices.Index(statesWorstFirst(), a.State) - slices.Index(statesWorstFirst(), b.State)
	})
	var odd, rows [][]string
	unverified := 0
	for i := range all {
		svc := &all[i]
		row := serviceRow(p, &s, svc)
		if svc.State == control.StateUnverified {
			unverified++
		}
		lacksEvidence := svc.State == control.StateUnverified && unverified <= maxListedRows && s.Shadow == nil
		isExplained := svc.State == control.StateUp && len(odd) >= maxListedRows // The alarms above have the cause.
		if (svc.Odd() && !isExplained) || svc.State == control.StateDown || svc.State == control.StateDegraded || lacksEvidence {
			odd = append(odd, row)
		} else {
			rows = append(rows, row)
		}
	}
	n := len(rows)
	if !list && n > maxListedRows {
		rows = nil
	}
	header := "SERVICE STATE ACTIVE NOTE"
	if p.wide() {
		header = "SERVICE STATE ACTIVE THIS-NODE NOTE"
	}
	announced := "are announced"
	if s.Shadow != nil {
		header = "SERVICE STATE WOULD-ANNOUNCE WOULD-HERE NOTE"
		announced = "would be announced"
	}
	tableIfAny(p, header, append(odd, rows...))
	if len(rows) < n {
		if len(odd) < maxListedRows {
			announced += ", with no fault on this node"
		}
		p.say("%d of %d services %s: rhid status services", n, len(s.Services), announced)
	}
	fmt.Fprintln(p)
}

// serviceRow returns a service's cells. This node's role has no column by default, because it would be read as the role
// of the active node beside it.
func serviceRow(p page, s *control.Status, svc *control.Service) []string {
	row := []string{svc.Name, cmp.Or(string(svc.State), "-"), holderNames(svc.Holders)}
	switch {
	case p.wide():
		return append(row, roleHere(s, svc), prose.Join("; ", svc.Summary, string(svc.Reason.Code)+": "+svc.Reason.Evidence))
	case s.Shadow != nil:
		return append(row, roleHere(s, svc), svc.Summary)
	default:
		return append(row, cmp.Or(svc.Summary, describeUnusualRole(s, svc)))
	}
}

// describeUnusualRole returns a note on this node's role, or "" if it is active or a standby. A hold-down matters only to a service that
// will return to this node.
func describeUnusualRole(s *control.Status, svc *control.Service) string {
	node := s.Node
	switch role := ownRole(s, svc); role {
	case control.RoleFailed:
		return node + " cannot serve it"
	case control.RoleDrained, control.RoleHandingOver, report.RoleStopping, report.RoleMaintenance:
		return node + " is " + roleText(role)
	case control.RoleHeldDown:
		if svc.Election == nil || svc.Election.Returning[node] != "" {
			return node + " is " + string(role)
		}
	case control.RoleActive, control.RoleStandby:
	}
	return ""
}

// roleHere returns this node's role in a service, or its verdict if the daemon is too old to report roles.
func roleHere(s *control.Status, svc *control.Service) string {
	if svc.Remote {
		return "-"
	}
	return cmp.Or(roleText(ownRole(s, svc)), svc.Verdict.String())
}

// ownRole returns the role of the node that has answered.
func ownRole(s *control.Status, svc *control.Service) control.Role {
	reason := svc.Reason.Code
	if svc.Maintenance {
		reason = services.CodeMaintenance
	}
	return report.RefineRole(svc.Roles[s.Node], reason)
}

// stateWithFlags appends the degraded and maintenance flags to a state.
func stateWithFlags(state fmt.Stringer, degraded, maintenance bool) string {
	text := state.String()
	if degraded {
		text += ",degraded"
	}
	if maintenance {
		text += ",maintenance"
	}
	return text
}

func holderNames(all []control.Holder) string {
	names := make([]string, len(all))
	for i, h := range all {
		names[i] = h.Node
		if h.Share > 0 {
			names[i] += fmt.Sprintf(" %d%%", h.Share)
		}
		if !h.Reached() {
			names[i] += " (no router)"
		}
	}
	return listOrDash(names)
}

// printRoutes lists each VIP's address and routes on this node. Unless list is set, the VIPs that are in sync are only counted.
func printRoutes(p page, s control.Status, list bool, now time.Time) {
	var rows [][]string
	add := func(prefix, target string, st announce.RouteStatus) {
		if list || !st.Differs.IsZero() || st.Err != "" {
			rows = append(rows, routeRow(prefix, target, st, now))
		}
	}
	unlisted := 0
	for i := range s.Services {
		for _, v := range s.Services[i].VIPs {
			before := len(rows)
			add(v.Prefix.String(), announce.AddressTarget, v.Local)
			for _, name := range slices.Sorted(maps.Keys(v.Routes)) {
				add(v.Prefix.String(), name, v.Routes[name])
			}
			if len(rows) == before {
				unlisted++
			}
		}
	}
	tableIfAny(p, "PREFIX TARGET WANTED ACTUAL PLACES", rows)
	down := slices.ContainsFunc(s.Services, func(s control.Service) bool { return s.State == control.StateDown })
	switch {
	case unlisted == 0 || down: // during an outage, "in sync" would read as good news
	case len(rows) > 0:
		p.say("This node's other VIPs and routes are in sync: rhid status routes")
	default:
		p.say("This node's VIPs and routes are in sync: rhid status routes")
	}
	fmt.Fprintln(p)
}

func routeRow(prefix, target string, st announce.RouteStatus, now time.Time) []string {
	places := make([]string, 0, len(st.Places)+1)
	for _, p := range st.Places {
		text := p.Name + " " + p.State.String()
		if p.Why != "" {
			text += " (" + p.Why + ")"
		}
		places = append(places, text)
	}
	if st.Err != "" {
		places = append(places, fmt.Sprintf("failed %d times: %s", st.Attempts, st.Err))
	}
	actual := actualText(&st)
	if !st.Differs.IsZero() {
		actual += " for " + age(st.Differs, now)
	}
	return []string{prefix, target, yesNo(st.Wanted), actual, strings.Join(places, ", ")}
}

// actualText summarises where a route is present. A route that no router or interface has counts as absent, even if
// rhid has sent it.
func actualText(st *announce.RouteStatus) string {
	there := 0
	for _, p := range st.Places {
		if p.State != announce.Pending && p.State != announce.Sent && p.State != announce.Gone {
			there++
		}
	}
	switch {
	case there == 0 && (len(st.Places) > 0 || !st.Here):
		return "no"
	case there == len(st.Places):
		return "yes"
	default:
		return fmt.Sprintf("%d of %d", there, len(st.Places))
	}
}

// printNeighbours lists the routers. Healthy ones are only counted if there are many, unless list is set.
func printNeighbours(p page, s control.Status, list bool, now time.Time) {
	var rows [][]string
	header := "NEIGHBOUR STATE SINCE SENT NOTE"
	if p.wide() {
		header = "NEIGHBOUR STATE SINCE SENT ADDRESS ASN RECEIVED BFD NOTE"
	}
	for _, n := range s.Neighbours {
		note := prose.Join("; ", n.Why, prefixed("lacks ", strings.Join(n.Lacks, ", ")))
		if !list && len(s.Neighbours) > maxListedRows && n.State == "established" && note == "" {
			continue
		}
		row := []string{n.Name, n.State, age(n.Since, now), fmt.Sprint(n.Exported)}
		if p.wide() {
			row = append(row, n.Address, fmt.Sprint(n.ASN), fmt.Sprint(n.Received), bfdText(n.BFD))
		}
		rows = append(rows, append(row, note))
	}
	tableIfAny(p, header, rows)
	if n := len(s.Neighbours) - len(rows); n > 0 {
		p.say("%d of %d neighbours are established: rhid status neighbours", n, len(s.Neighbours))
	}
}

func bfdText(b *control.BFD) string {
	switch {
	case b == nil:
		return "-"
	case b.Why != "":
		return b.State + " (" + b.Why + ")"
	default:
		return fmt.Sprintf("%s %v/%v ms", b.State, b.IntervalMS, b.DetectionMS)
	}
}
