package cli

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"rhid/internal/operate/rollout"
	"rhid/internal/sys/prose"
	"rhid/services"
)

// reviewPlan prints a plan, the most serious changes first, and returns an error if it must not be carried out.
func reviewPlan(cmd *cobra.Command, plan *rollout.Plan, routers routerChanges, dry bool) error {
	p := newPage(cmd)
	if dry {
		p.say("%s", summarisePlan(plan, routers))
		fmt.Fprintln(p)
	}
	printRemovals(p, plan.Losses)
	if dry || p.wide() {
		routers.printAll(p)
	} else {
		routers.printDue(p)
	}
	if plan.Old == nil && len(plan.Outlook.Changes) > 0 {
		p.say("No node still has the running file, so rhid cannot tell whether the routers need a change; see rhid config router.")
		fmt.Fprintln(p)
	}
	moves := slices.ContainsFunc(plan.Outlook.Services, func(e services.Effect) bool { return e.Moves })
	if len(plan.Outlook.Changes) > 0 || moves {
		printOutlook(p, plan.Outlook)
	}
	for i, step := range plan.Steps {
		p.say("%d. %s: %s", i+1, step.Node, step.Action)
	}
	if !plan.Changes() {
		fmt.Fprintln(p, "no node changes")
	}
	for _, warning := range plan.Warnings {
		cmd.PrintErrln("warning:", warning)
	}
	for i := range plan.Outlook.Services {
		if effect := &plan.Outlook.Services[i]; effect.Lost && !effect.Removed {
			return fmt.Errorf("no node would be left to announce %s", effect.Service)
		}
	}
	if len(plan.Losses) == 0 || dry {
		return nil
	}
	return confirm(cmd, "removes "+firstAndCount(plan.Losses))
}

// summarisePlan returns the first line of a dry run.
func summarisePlan(plan *rollout.Plan, routers routerChanges) string {
	var moving []string
	for i := range plan.Outlook.Services {
		if effect := &plan.Outlook.Services[i]; effect.Moves && !effect.Removed {
			moving = append(moving, effect.Service)
		}
	}
	text := fmt.Sprintf("dry run: %d of %s would change", plan.ChangedNodes(), count(len(plan.Steps), "node"))
	if len(plan.Losses) > 0 {
		text += ", with " + count(len(plan.Losses), "removal")
	}
	text += "; " + cmp.Or(prose.List(moving, 5), "no service") + " would move"
	if len(routers) > 0 {
		text += "; the routing changes too"
	}
	return text
}

func printRemovals(p page, removals []string) {
	for _, removal := range removals {
		p.say("REMOVES %s", removal)
	}
	if len(removals) > 0 {
		fmt.Fprintln(p)
	}
}
