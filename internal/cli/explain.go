package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/services"
)

func newExplainCmd() *cobra.Command {
	var dnsClient string
	cmd := withSocketFlag(withOutputFlag(&cobra.Command{
		Use:               "explain SERVICE|name:NAME",
		Short:             "Explain the state of a service and of each of its nodes, or how a DNS name is answered",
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

// shownEvidence records the evidence that has been printed, so that a cause shared by an alarm, the pool and a
// candidate appears once. The rows of health checks always repeat their reason, because they have no code to show instead.
type shownEvidence []string

// once returns the evidence, or "" if it has been printed.
func (s *shownEvidence) once(evidence string) string {
	if evidence == "" || slices.ContainsFunc(*s, func(have string) bool { return strings.Contains(have, evidence) }) {
		return ""
	}
	*s = append(*s, evidence)
	return evidence
}

func printExplanation(w page, e control.Explanation, now time.Time) {
	if e.Shadow {
		w.say(shadowNotice)
	}
	for _, p := range e.Parts {
		printExplanation(w, p, now)
	}
	if len(e.Parts) > 0 {
		return
	}
	s := e.Service
	var above shownEvidence
	w.say("%s", describeState(&s))
	printAlarms(w, e.Alarms, "this node", now)
	for i := range e.Alarms {
		above.once(e.Alarms[i].Detail)
	}
	if s.Shift != nil {
		w.say("shift: %s", shiftText(s.Shift))
	}
	printPlacement(w, e.Decision.Placement)
	if health := above.once(e.Pool); health != "" {
		w.say("health here: %s", health)
	}
	fmt.Fprintln(w)
	tableOf(w, "NODE ROLE ORDER RANK WHY", e.Decision.Candidates, func(c services.Candidate) []string {
		rank := "-"
		if c.Chosen {
			rank = fmt.Sprint(c.Rank)
		}
		why := cmp.Or(above.once(c.Reason.Evidence), plainReason(c.Reason))
		if w.wide() {
			why = string(c.Reason.Code) + prefixed(": ", c.Reason.Evidence)
		}
		role := cmp.Or(string(s.Roles[c.Node]), c.Fitness.Describe())
		return []string{c.Node, role, fmt.Sprint(c.Place + 1), rank, why + prefixed("; eligible when ", c.Remedy)}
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
	printStandbys(w, []control.Service{s}, true)
	printPaths(w, []control.Service{s}, true)
	printClients(w, []control.Service{s}, true)
	printAttempts(w, &s, now)
	printHandovers(w, []control.Service{s}, true, now)
	printConnections(w, []control.Service{s}, true)
	printRoutes(w, control.Status{Services: []control.Service{s}}, true, now)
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

// plainReason returns a reason's code in words, for use when its evidence is missing or has already been printed.
func plainReason(r services.Reason) string {
	if r.Code == services.CodeBetterNode {
		return cmp.Or(r.Evidence, "healthy")
	}
	return strings.ReplaceAll(string(r.Code), "-", " ")
}
