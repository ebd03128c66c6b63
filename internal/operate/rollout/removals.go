package rollout

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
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

// withdrawRemovedServices drains the services that this node announces, and that the new file removes with all their VIPs.
// The nodes that have restarted cannot take them over, so the drain of this node would never end. The daemons clear
// these drains once the removal is final.
func (s *step) withdrawRemovedServices(ctx context.Context) error {
	_, status, err := s.agent.findDaemon(ctx)
	if err != nil {
		return err
	}
	self := findNode(status, s.Node)
	if status.Cluster == nil || self == nil {
		return nil
	}
	cfg, err := config.LoadAlone(s.agent.host.Path, s.Node)
	if err != nil {
		return err
	}
	for _, name := range removedServices(status, cfg) {
		if !slices.Contains(self.Announcing, name) {
			continue
		}
		drain := control.Intent{Kind: "drain", Subject: "service:" + name, Why: drainReason, For: checks.Millis(s.Limit)}
		if err := s.agent.client(ctx).Intend(ctx, drain); err != nil {
			return err
		}
		s.withdrawn = append(s.withdrawn, drain.Subject)
	}
	return nil
}

// removedServices returns the services of a status of which next has neither the name nor a VIP.
func removedServices(status *control.Status, next *config.Config) (removed []string) {
	names := map[string]bool{}
	vips := map[netip.Prefix]bool{}
	for i := range next.Services {
		names[next.Services[i].Name] = true
		for _, vip := range next.Services[i].VIPs {
			vips[vip] = true
		}
	}
	whole := wholeNames(status)
	for i := range status.Services {
		service := &status.Services[i]
		stays := names[cmp.Or(whole[service.Name], service.Name)]
		for _, paths := range service.Paths.ByVIP() {
			stays = stays || vips[paths[0].VIP]
		}
		if !stays {
			removed = append(removed, service.Name)
		}
	}
	return removed
}

// restoreRemovedServices undoes withdrawRemovedServices.
func (s *step) restoreRemovedServices(ctx context.Context) (err error) {
	for _, subject := range s.withdrawn {
		undrain := control.Intent{Kind: "drain", Subject: subject, Why: drainReason, Clear: true}
		err = errors.Join(err, s.agent.client(ctx).Intend(ctx, undrain))
	}
	return err
}
