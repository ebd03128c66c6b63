package rollout

import (
	"slices"

	"rhid/internal/config"
	"rhid/services"
)

// addRemovals adds to the plan what a running node would lose. The daemon's preview is the best source. The running
// configuration is compared too, because there may be no preview.
func (p *Plan) addRemovals(n *node, previewed *services.Outlook, running *config.Config) {
	var removals []string
	if previewed != nil {
		removals = previewed.Removals
	}
	unknown := previewed == nil && n.host.Status.Config.Digest != n.Digest
	switch {
	case running != nil:
		running.ConfirmRemovals = n.host.Status.Config.ConfirmRemovals // The agent may be newer than the daemon, and have another default.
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

// markConfirmed tells the nodes that the operator has confirmed the rollout. A plan with losses runs only after that.
func (r *Rollout) markConfirmed(plan *Plan) {
	for _, n := range r.nodes {
		n.Confirmed = r.Yes || len(plan.Losses) > 0
	}
}
