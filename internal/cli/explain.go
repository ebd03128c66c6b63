package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
	"rhid/services"
)

func newExplainCmd() *cobra.Command {
	var dnsClient string
	cmd := withSocketFlag(withOutputFlag(&cobra.Command{
		Use:   "explain SERVICE|name:NAME",
		Short: "Explain the state of a service and of each of its nodes, or how a DNS name is answered",
		Long: `Says which node serves a service, why, and what to do about its alarms. The other
nodes follow, in the order in which they would take over. -o wide adds the health
checks, the results of all probes, the recovery attempts and this node's routes.

For name:NAME, it says which addresses the DNS name is answered with, and gives the
state of each site. -o wide adds each address's ISP, link and weight.`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeArgument(explainSubjects),
		RunE: func(cmd *cobra.Command, args []string) error {
			if name, isName := strings.CutPrefix(args[0], namePrefix); isName {
				return explainName(cmd, name, dnsClient)
			}
			if cmd.Flags().Changed("client") {
				return usagef("--client applies to DNS names; write name:%s", args[0])
			}
			e, err := client(cmd).Explain(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return show(cmd, e, false, func(p page) { printExplanation(p, e, time.Now()) })
		},
	}))
	cmd.Flags().StringVar(&dnsClient, "client", "", "show the answer for this client, or for this resolver if it sends no client subnet")
	must(cmd.RegisterFlagCompletionFunc("client", cobra.NoFileCompletions))
	addJSONFlag(cmd)
	return cmd
}

// shownEvidence records the evidence that has been printed, so that a cause shared by an alarm, a node and a health
// check appears once.
type shownEvidence []string

func (s shownEvidence) has(evidence string) bool {
	return slices.ContainsFunc(s, func(have string) bool { return strings.Contains(have, evidence) })
}

func printExplanation(w page, e control.Explanation, now time.Time) {
	if e.Shadow {
		w.say(shadowNotice)
	}
	for _, p := range e.Parts {
		printExplanation(w, p, now)
		fmt.Fprintln(w)
	}
	if len(e.Parts) > 0 {
		return
	}
	printAnswer(w, &e, now)
	if w.wide() {
		printExplanationTables(w, &e, now)
	} else {
		printBriefing(w, &e, now)
	}
}

// rankOfRoute returns the rank that a node's route really has, or "-" if it has none. The election's rank may differ, as in a handover.
// Only self, the node that answers, knows of a route whose withdrawal it has postponed.
func rankOfRoute(s *control.Service, node, self string) string {
	if i := slices.IndexFunc(s.Holders, func(h control.Holder) bool { return h.Node == node }); i >= 0 {
		return fmt.Sprint(s.Holders[i].Rank)
	}
	if node == self && len(s.VIPs) > 0 && s.VIPs[0].Action == announce.Announce {
		return fmt.Sprint(s.VIPs[0].Attrs.Rank)
	}
	return "-"
}

// printExplanationTables prints all that this node knows about a service.
func printExplanationTables(w page, e *control.Explanation, now time.Time) {
	s := e.Service
	if e.Pool != "" {
		w.say("health here: %s", e.Pool)
	}
	fmt.Fprintln(w)
	tableOf(w, "NODE ROLE ORDER RANK WHY", e.Decision.Candidates, func(c services.Candidate) []string {
		why := string(c.Reason.Code) + prefixed(": ", c.Reason.Evidence) + prefixed("; eligible when ", c.Remedy)
		role := candidateRole(&s, &c)
		if role == report.RoleStopped {
			why = string(c.Reason.Code) + "; " + stoppedNote
		}
		return []string{c.Node, roleText(role), fmt.Sprint(c.Place + 1), rankOfRoute(&s, c.Node, e.Node), why}
	})
	fmt.Fprintln(w)
	tableOf(w, "CHECK STATE SINCE FAILED/RUN TOOK WHY", e.Checks, func(c checks.Status) []string {
		return []string{
			c.ID, stateWithFlags(c.State, c.Degraded, c.Maintenance), age(c.Since, now), fmt.Sprintf("%d/%d", c.Fails, c.Runs),
			c.Last.Took.Rounded(), c.Why,
		}
	})
	fmt.Fprintln(w)
	printLinks(w, e.Links, now)
	printEvidence(w, &s)
	printStandbys(w, statusOfExplained(e), true)
	printPaths(w, []control.Service{s}, true)
	printClients(w, []control.Service{s}, true)
	printAttempts(w, &s, now)
	printTriedPlaces(w, &s, now)
	printHandovers(w, []control.Service{s}, true, now)
	printConnections(w, []control.Service{s}, true)
	printRoutes(w, control.Status{Services: []control.Service{s}}, true, now)
}

// statusOfExplained returns what an explanation tells about the standbys, in the form in which rhid status counts them.
func statusOfExplained(e *control.Explanation) *control.Status {
	status := &control.Status{Services: []control.Service{e.Service}, Alarms: e.Alarms, Cluster: &control.Cluster{}}
	status.OutOfService = report.OutOfService(&e.Service, e.Decision.Candidates)
	for i := range e.Decision.Candidates {
		c := &e.Decision.Candidates[i]
		node := control.Node{Name: c.Node, Liveness: string(cluster.Alive)}
		if candidateRole(&e.Service, c) == report.RoleStopped {
			node.Liveness = string(cluster.Left)
		} else if c.Reason.Code == services.CodeNodeAbsent {
			node.Liveness = string(cluster.Dead)
		}
		status.Cluster.Nodes = append(status.Cluster.Nodes, node)
	}
	return status
}

// describeState returns a sentence that says whether clients are served, and by which nodes.
func describeState(s *control.Service) string {
	text := s.Name + " is " + cmp.Or(string(s.State), "of an unknown state") + prefixed(": ", s.Summary)
	switch len(s.Holders) {
	case 0:
		return text
	case 1:
		return text + "; " + holderNames(s.Holders) + " is active"
	default:
		return text + "; " + holderNames(s.Holders) + " are active"
	}
}
