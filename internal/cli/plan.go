package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"rhid/internal/config"
	"rhid/internal/dns/steering"
	"rhid/internal/operate/doctor"
	"rhid/services"
)

func newPlanCmd() *cobra.Command {
	var fail []string
	var each, file string
	cmd := withSocketFlag(withOutputFlag(&cobra.Command{
		Use:   "plan (--fail WHAT ... | --each node|site)",
		Short: "Show what failures would do, from the live cluster or from a file alone",
		Long: `Show what failures would do. WHAT is node:NAME, site:NAME, service:NAME@NODE,
group:NAME@NODE, or group:NAME for a group where it is active now;
several fail together. --each goes through all nodes or sites, one after the
other. With --config the plan is made from the file alone, with every node healthy;
otherwise from the state of the cluster as the daemon knows it. For each service that
would move, the plan estimates how long clients would wait. It also names the faults
that a move between the service's nodes would not fix.

The exit status is 1 if a service or a DNS name would be lost, or a node would be
over its capacity. It is also 1 if a service would move to a standby that standby
probes have found blocked, or whose HAProxy has no room for the service's present
connections. Only the live cluster shows these two faults.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if (len(fail) == 0) == (each == "") {
				return usagef("specify exactly one of --fail and --each")
			}
			foresee, nodes, err := newForecast(cmd, file)
			if err != nil {
				return err
			}
			cases, err := planCases(fail, each, nodes)
			if err != nil {
				return err
			}
			return showPlans(cmd, cases, foresee)
		},
	}))
	cmd.Flags().StringArrayVar(&fail, "fail", nil, "what fails; may be repeated")
	cmd.Flags().StringVar(&each, "each", "", "node or site: simulate the failure of each in turn")
	cmd.Flags().StringVarP(&file, "config", "c", "", "plan from this file instead of the live cluster")
	addJSONFlag(cmd)
	return cmd
}

// forecast predicts the effect of failures that happen together.
type forecast func(failures []string) (services.Outlook, error)

// newForecast returns a prediction function and the cluster's nodes: from the file if one is given, else from the daemon.
func newForecast(cmd *cobra.Command, file string) (forecast, []services.Node, error) {
	if file == "" {
		c := client(cmd)
		s, err := c.Status(cmd.Context())
		if err != nil {
			return nil, nil, err
		}
		var nodes []services.Node
		if s.Cluster == nil { // a single node reports no members
			nodes = append(nodes, services.Node{Name: s.Node})
		}
		for _, n := range clusterOf(&s).Nodes {
			nodes = append(nodes, services.Node{Name: n.Name, Site: n.Site})
		}
		return func(f []string) (services.Outlook, error) { return c.Foresee(cmd.Context(), f) }, nodes, nil
	}
	cfg, err := config.LoadAlone(file, hostName()) // a plan needs no secrets, and this host need not be a node
	if err != nil {
		return nil, nil, err
	}
	in := services.AllHealthy(cfg.DecisionNodes(), cfg.DecisionServices())
	in.Quorum = cfg.Cluster.NeedsQuorum()
	return func(f []string) (services.Outlook, error) { return foreseeIn(cfg, in, f) }, in.Nodes, nil
}

func foreseeIn(cfg *config.Config, in services.Inputs, names []string) (services.Outlook, error) {
	var failures []services.Failure
	for _, text := range names {
		f, err := services.ParseFailure(text, in)
		if err != nil {
			return services.Outlook{}, usageError{err}
		}
		failures = append(failures, f)
	}
	before := services.SteadyState(in)
	after := services.Simulate(in, failures...)
	outlook := services.Compare(names, before, after)
	cfg.AddOutageEstimates(&outlook, nil)
	doctor.Unwatched{}.CorrectEstimates(&outlook) // No node has been asked.
	for _, effect := range outlook.Services {
		if effect.Recovery != nil && effect.Recovery.SilentHost.ByProbes {
			effect.Recovery.SilentHost.DetectedBy += ", if the routers forward them"
		}
	}
	var err error
	outlook.Names, err = steering.Forecast(cfg, before, after, nil)
	return outlook, err
}

func planCases(fail []string, each string, nodes []services.Node) ([][]string, error) {
	if each == "" {
		return [][]string{fail}, nil
	}
	if each != "node" && each != "site" {
		return nil, usagef("--each %s: must be node or site", each)
	}
	var out [][]string
	seen := map[string]bool{"": true}
	for _, n := range nodes {
		name := n.Name
		if each == "site" {
			name = n.Site
		}
		if !seen[name] {
			seen[name] = true
			out = append(out, []string{each + ":" + name})
		}
	}
	if out == nil {
		return nil, usagef("--each site: no node has a site, or the daemon is a single node, which reports none; use --each node")
	}
	return out, nil
}

func showPlans(cmd *cobra.Command, cases [][]string, foresee forecast) error {
	var all []services.Outlook
	var harmful []string
	for _, c := range cases {
		o, err := foresee(c)
		if err != nil {
			return err
		}
		all = append(all, o)
		losesName := slices.ContainsFunc(o.Names, func(e services.NameEffect) bool { return e.Lost })
		losesService := slices.ContainsFunc(o.Services, func(e services.Effect) bool { return e.Lost || e.Blocked != nil || e.NoRoom != nil })
		if len(o.Full) > 0 || losesName || losesService {
			harmful = append(harmful, strings.Join(c, " and "))
		}
	}
	return show(cmd, all, len(harmful) > 0, func(p page) {
		if len(all) > 1 && !p.wide() {
			printEachOutlook(p, all, harmful)
			return
		}
		for _, o := range all {
			printOutlook(p, o)
		}
	})
}

// printEachOutlook prints the verdict on several failures, then what each would change, and last the expected outages of all.
func printEachOutlook(p page, all []services.Outlook, harmful []string) {
	if len(harmful) == 0 {
		p.say("None of these %d failures would lose a service.", len(all))
	} else {
		p.say("%d of these %d failures would lose a service or a name, or exceed a node's capacity: %s",
			len(harmful), len(all), strings.Join(harmful, ", "))
	}
	fmt.Fprintln(p)
	var effects []services.Effect
	var network *services.NetworkOutages
	for _, o := range all {
		effects = append(effects, o.Services...)
		if o.Network != nil && (network == nil || o.Network.StalledRouterMS > 0) {
			network = o.Network
		}
		printOutlook(p, keepChanges(o))
	}
	printOutageEstimates(p, effects)
	printNetworkOutages(p, network, effects)
}

// keepChanges returns an outlook without the expected outages, and without the services and names that it does not affect.
func keepChanges(o services.Outlook) services.Outlook {
	o.Names = slices.DeleteFunc(slices.Clone(o.Names), func(e services.NameEffect) bool {
		return !e.Moves && !e.Lost && len(e.Stranded) == 0
	})
	o.Services = slices.DeleteFunc(slices.Clone(o.Services), func(e services.Effect) bool { return describeEffect(&e) == "" })
	for i := range o.Services {
		o.Services[i].Recovery = nil
	}
	o.Network = nil
	return o
}

// describeEffect says what would happen to a service, or returns "" if nothing would.
func describeEffect(e *services.Effect) string {
	switch {
	case e.Removed:
		return "is no longer configured"
	case e.Lost && e.NoQuorum:
		return "LOST: no majority is left, and partition: quorum forbids a takeover"
	case e.NoQuorum:
		return "no standby takes over: partition: quorum needs a majority"
	case e.Lost:
		return "LOST: no node is left to announce it"
	case e.Blocked != nil:
		return "BLOCKED: " + strings.Join(e.Blocked, "; ")
	case e.NoRoom != nil:
		return "NO ROOM: " + strings.Join(e.NoRoom, "; ")
	case e.Moves && slices.Equal(e.Before, e.After):
		return "moves for its node's drain, and returns if its fail-back policy allows"
	case e.Moves && e.OneSite:
		return "moves, and only one site is left that can serve it"
	case e.Moves:
		return "moves"
	case e.OneSite:
		return "stays, and only one site is left that can serve it"
	default:
		return ""
	}
}

func printOutlook(w page, o services.Outlook) {
	if len(o.Fail) > 0 {
		fmt.Fprintf(w, "if %s failed:\n", strings.Join(o.Fail, " and "))
	}
	if !w.wide() && o.Changed != nil {
		o.Changes = append(joinEqualChanges(o.Changed), o.Failing...)
	}
	for _, c := range o.Changes {
		w.say("%s", c)
	}
	var rows [][]string
	for _, e := range o.Services {
		if note := describeEffect(&e); note != "" || len(o.Fail) > 0 { // a reload leaves most services unchanged
			rows = append(rows, []string{e.Service, listOrDash(e.Before), listOrDash(e.After), cmp.Or(note, "stays")})
		}
	}
	tableIfAny(w, "SERVICE NOW THEN EFFECT", rows)
	if len(rows) == 0 && len(o.Fail) > 0 {
		fmt.Fprintln(w, "no service moves")
	} else if len(rows)+len(o.Changes)+len(o.Full) == 0 {
		fmt.Fprintln(w, "no service moves, and nothing changes on this host")
	}
	printOutageEstimates(w, o.Services)
	printNetworkOutages(w, o.Network, o.Services)
	printNameEffects(w, o.Names)
	printStrandedFamilies(w, o.Names)
	for i := range o.Groups {
		printPlacement(w, &o.Groups[i])
	}
	for _, f := range o.Full {
		fmt.Fprintf(w, "OVER CAPACITY %s\n", f)
	}
	fmt.Fprintln(w)
}

func printStrandedFamilies(w page, effects []services.NameEffect) {
	for _, e := range effects {
		for _, family := range e.Stranded {
			w.say("%s: %s clients cannot move: the only %[2]s answers are in %s, and are drained or down",
				e.Name, family.Type, strings.Join(family.Sites, ", "))
		}
	}
}

func listOrDash(names []string) string { return cmp.Or(strings.Join(names, ", "), "-") }
