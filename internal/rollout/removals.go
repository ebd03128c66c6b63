package rollout

import (
	"slices"

	"rhid/internal/config"
	"rhid/services"
)

// addRemovals adds to the plan what a running node would lose. Its daemon knows that best. One that is older
// or has not previewed the file, as before a restart, is compared by the files that it runs.
func (p *Plan) addRemovals(n *node, previewed *services.Outlook, running *config.Config) {
	var removals []string
	if previewed != nil {
		removals = previewed.Removals
	}
	unknown := previewed == nil && n.host.Status.Config.Digest != n.Digest
	switch {
	case running != nil:
		removals = slices.Concat(removals, config.Removals(running, n.cfg))
	case unknown && n.host.Status.Config.ConfirmRemovals:
		removals = []string{"whatever only the running configuration of " + n.Node + " has; its file is gone, so it cannot be compared"}
	}
	p.Losses = withoutRepeats(slices.Concat(p.Losses, removals))
}

func withoutRepeats(items []string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(items, func(item string) bool {
		repeated := seen[item]
		seen[item] = true
		return repeated
	})
}

// protectRemovals finds out whether any node runs with confirm_removals. The new file has no say in that.
// A plan with removals is then run only once the operator has confirmed it, which the steps tell the daemons.
func (r *Rollout) protectRemovals(plan *Plan) {
	plan.Protected = slices.ContainsFunc(r.nodes, func(n *node) bool {
		return n.host.Status != nil && n.host.Status.Config.ConfirmRemovals
	})
	for _, n := range r.nodes {
		n.Confirmed = plan.Protected && len(plan.Losses) > 0
	}
}
