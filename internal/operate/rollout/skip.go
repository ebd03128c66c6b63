package rollout

import (
	"fmt"
	"slices"
)

func (r *Rollout) isSkipped(n *node) bool { return slices.Contains(r.Skip, n.Node) }

// checkSkipped warns of each node that --skip names. It refuses to leave a node out if that would split the cluster,
// because nodes that cannot see each other all announce the same VIPs.
func (r *Rollout) checkSkipped(plan *Plan) error {
	for _, name := range r.Skip {
		entry, listed := r.cfg.Node(name)
		known := findNode(r.before, name)
		runs := known != nil && known.Liveness == alive
		switch {
		case known == nil && !listed:
			return fmt.Errorf("--skip: %s has no node %q", r.File, name)
		case runs && !listed:
			return fmt.Errorf("--skip: %s removes %s, which still runs, and would announce its VIPs alone once the others forget it; "+
				"leave out --skip %[2]s, so that the rollout stops it, or stop it yourself first", r.File, name)
		case runs:
			plan.StillRunning = append(plan.StillRunning, name)
			plan.warn(name + " is skipped although it runs; it keeps its configuration, and may contradict the others")
		default:
			plan.warn(name + " is skipped; the others raise an alarm until it is back and a rollout has reached it")
		}
		if r.before == nil {
			if err := r.checkStopped(name, entry.Address.String(), plan); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkStopped asks a skipped node whether it runs. That is needed when no other node runs and could tell. The rollout
// would then start a new cluster, which may have another gossip key, and whose nodes the skipped one does not trust.
// A node that does not answer is believed to be down, as the operator says.
func (r *Rollout) checkStopped(name, address string, plan *Plan) error {
	answer, err := r.SSH.callOnce(address, request{Op: opInspect, Salt: r.salt})
	if err != nil {
		plan.warn(fmt.Sprintf("%s cannot be asked whether it runs (%v); if it does, it may reject the nodes that start now, "+
			"and announce the same VIPs", name, err))
		return nil
	}
	if answer.Host.Status != nil {
		return fmt.Errorf("--skip: %s runs, and no node of this rollout does; a node can join a cluster only through a running one, "+
			"which gives it the gossip key and trusts it; leave out --skip %[1]s", name)
	}
	return nil
}
