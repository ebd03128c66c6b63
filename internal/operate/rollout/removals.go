package rollout

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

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
	if r.before == nil {
		r.addRemovalsOfStoppedNodes(plan)
	}
	for _, n := range r.nodes {
		n.Confirmed = r.Yes || len(plan.Losses) > 0
	}
}

// addRemovalsOfStoppedNodes compares the file with those of an earlier rollout. It is for a cluster in which no daemon runs.
func (r *Rollout) addRemovalsOfStoppedNodes(plan *Plan) {
	for _, n := range r.nodes {
		if len(n.host.Revisions) == 0 || n.host.Digest == "" {
			continue
		}
		if old := parseRunning(n.host); old != nil {
			plan.Losses = withoutRepeats(slices.Concat(plan.Losses, config.Removals(old, n.cfg)))
		}
	}
}

// confirmNextStart lets the daemon's next start carry out the removals of the node's present files, which the plan has
// already put to the operator. A node without a state directory has never run, so it has nothing to lose.
func (s *step) confirmNextStart(undoableUntil time.Time) error {
	cfg, err := config.LoadAlone(s.agent.host.Path, s.Node)
	if err != nil {
		return err
	}
	if _, err := os.Stat(cfg.Cluster.StateDir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	s.confirmation = cfg.ConfirmationPath()
	return s.files.disk.put(file{Path: s.confirmation, Content: cfg.EncodeConfirmation(undoableUntil), ownMode: 0o644})
}

// withdrawConfirmation deletes the step's confirmation, which a daemon that has failed to start has left behind.
func (s *step) withdrawConfirmation() error {
	if s.confirmation == "" {
		return nil
	}
	return s.files.disk.unlink(s.confirmation)
}
