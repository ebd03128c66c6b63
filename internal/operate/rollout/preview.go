package rollout

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"rhid/internal/config"
	"rhid/internal/sys/prose"
)

// preview completes each node's change, and describes it in the plan. A dry run and a rollout share it.
func (r *Rollout) preview(plan *Plan) error {
	actions := map[role]string{roleRemove: "drain and stop", roleCopy: "copy; it is stopped", roleStart: "install and start"}
	for _, n := range r.nodes {
		action := actions[n.Role]
		if n.Role == roleUpdate {
			if err := r.planUpdate(n, plan); err != nil {
				return fmt.Errorf("node %s: %w", n.Node, err)
			}
			action = describeUpdate(n)
		}
		if n.Role == roleCopy && r.hasFiles(n) {
			plan.warn(n.Node + " is stopped; systemctl start rhid there starts it")
			action = actionNone
		}
		if secrets := n.newSecrets(); secrets != nil && n.Role != roleStart {
			action += "; it gets " + strings.Join(secrets, ", ")
		}
		if r.distrusting(n, n.host.Status) != nil {
			action += "; its new identity key is trusted"
		}
		plan.Steps = append(plan.Steps, Step{Node: n.Node, Action: action})
	}
	r.markDrainedServices(plan)
	r.markConfirmed(plan)
	r.warnOfBlockedStandbys(plan)
	return nil
}

// warnOfBlockedStandbys names the standbys that would fail if a step of the rollout moved a service there.
// All nodes know the same about them, so one running node is enough.
func (r *Rollout) warnOfBlockedStandbys(plan *Plan) {
	running := slices.IndexFunc(r.nodes, func(n *node) bool { return n.Role == roleUpdate })
	if running < 0 {
		return
	}
	var blocked []string
	status := r.nodes[running].host.Status
	for i := range status.Services {
		blocked = append(blocked, status.Services[i].BlockedStandbys(func(string) bool { return true })...)
	}
	if blocked != nil {
		plan.warn("if a step moves a service, " + shortList(blocked))
	}
}

// hasFiles reports whether a node already has its files and no others, so that none would be written or removed.
func (r *Rollout) hasFiles(n *node) bool {
	differs := func(f file) bool {
		if i := slices.IndexFunc(n.host.Files, func(have file) bool { return have.Path == f.Path }); i >= 0 {
			return !bytes.Equal(n.host.Files[i].Content, f.Content)
		}
		if sum, known := n.host.Data[f.Path]; known {
			return sum != checksum(f.Content)
		}
		return n.host.Fingerprints[f.Path].Sum != r.sum(f.Content)
	}
	isRetired := func(old file) bool {
		return !slices.ContainsFunc(n.Files, func(f file) bool { return f.Path == old.Path })
	}
	return n.Files != nil && n.transfers == nil && !slices.ContainsFunc(n.Files, differs) && !slices.ContainsFunc(n.host.Files, isRetired)
}

// planUpdate decides whether a running node is restarted, reloaded or left alone. The agent carries out that decision.
func (r *Rollout) planUpdate(n *node, plan *Plan) error {
	answer, err := r.askForPreview(n, plan)
	if err != nil {
		return err
	}
	if len(plan.Outlook.Changes) == 0 && answer.Outlook != nil {
		plan.Outlook = *answer.Outlook
	}
	previous := r.previousOf(n)
	running := parseRunning(previous)
	plan.addRemovals(n, answer.Outlook, running)
	if running != nil {
		if err := compare(running, n, plan); err != nil {
			return err
		}
	}
	changes := n.host.Status.Config.Digest != n.Digest
	if answer.Restart {
		n.Restart = true
	}
	if changes || n.Drain || !r.hasFiles(n) {
		n.Reload = true
	}
	n.Planned = n.Restart || answer.Outlook != nil
	n.keepsTunnel = running == nil || running.Tunnel() == n.cfg.Tunnel()
	if answer.Outlook == nil && changes {
		plan.warn(n.Node + " cannot preview this change before it has the new files, so other services may move than the plan says")
	}
	if n.Restart && changes && (previous == nil || r.NoCopy) {
		plan.warn("the previous file of " + n.Node + " is gone, so its restart cannot be rolled back")
	}
	return nil
}

// askForPreview asks a node's daemon about the new configuration. The reply has no outlook if the daemon finds it
// invalid while some of the node's files are still to come.
func (r *Rollout) askForPreview(n *node, plan *Plan) (reply, error) {
	pending := n.newSecrets()
	q := &planRequest{AwaitsFiles: len(pending) > 0, NewVIPs: queryOfNewVIPs(parseRunning(r.previousOf(n)), n.cfg, n.Node)}
	isReloadedByHand := n.host.inForce() && !n.host.version().matches(n.host.lastRevision().version())
	if r.lacksOwnBase && (n == r.inForce() || isReloadedByHand) {
		q.Compare = r.files
	}
	answer, err := n.agent.call(request{Op: opPreview, Text: config.Text(n.cfg), Plan: q})
	if err != nil && !mayLackFiles(err, pending) {
		return answer, err
	}
	if err != nil {
		answer.Outlook = nil
	}
	r.noteUndoneRevisions(n.host, &answer, plan)
	return answer, judgeFiltered(n.Node, answer.Filtered, plan)
}

// describeUpdate puts the step of a running node into words.
func describeUpdate(n *node) string {
	const awaitRouters = "wait for its routers to get the new secret"
	switch {
	case n.Restart && n.host.Status.Cluster == nil:
		return "restart; its VIPs are interrupted"
	case n.Restart && n.Drain:
		return "drain, restart, " + awaitRouters + ", undrain" + describeResets(n)
	case n.Restart:
		return "drain, restart, undrain" + describeResets(n)
	case n.Drain && !n.Planned:
		return "drain, reload or restart as its daemon demands, " + awaitRouters + ", undrain" + describeResets(n)
	case n.Drain:
		return "drain, reload, " + awaitRouters + ", undrain" + describeResets(n)
	case !n.Reload:
		return actionNone
	case !n.Planned:
		return "reload, or drain and restart if its daemon demands that once it has the files"
	}
	return "reload"
}

// describeResets names the services whose connections a node's drain ends, or returns "".
func describeResets(n *node) string {
	self := findNode(n.host.Status, n.Node)
	if self == nil {
		return ""
	}
	whole := wholeNames(n.host.Status)
	var reset []string
	for i := range n.host.Status.Services {
		s := &n.host.Status.Services[i]
		next, _ := n.cfg.Service(cmp.Or(whole[s.Name], s.Name))
		stillKeeps := next.AsksToKeepConnections() || next.KeepsConnectionsByDefault()
		keepsConnections := (s.KeepConnections || len(s.KeptBy) > 0) && stillKeeps && n.keepsTunnel
		if slices.Contains(self.Announcing, s.Name) && len(s.Paths) > 0 && !keepsConnections {
			reset = append(reset, s.Name)
		}
	}
	if reset == nil {
		return ""
	}
	return "; this ends the established connections of " + shortList(reset)
}

// markDrainedServices notes that a service moves if a step drains its active node, even if it returns afterwards.
func (r *Rollout) markDrainedServices(plan *Plan) {
	for _, n := range r.nodes {
		if n.Role != roleUpdate || n.host.Status.Cluster == nil || (!n.Restart && !n.Drain) {
			continue
		}
		for i := range plan.Outlook.Services {
			if effect := &plan.Outlook.Services[i]; slices.Contains(effect.Before, n.Node) {
				effect.Moves = true
			}
		}
	}
}

func shortList(names []string) string { return prose.List(names, 5) }

// parseRunning returns the configuration that a node runs. It returns nil if no host has the files any more, or if
// a later version wrote them.
func parseRunning(previous *hostState) *config.Config {
	if previous == nil {
		return nil
	}
	cfg, err := config.ParseResolved(previous.Path, []byte(previous.resolvedText()), nil)
	if err != nil {
		return nil
	}
	return cfg
}

// compare adds the differences to the plan if the daemon has not reported them. It refuses a change that would split
// the cluster.
func compare(old *config.Config, n *node, plan *Plan) error {
	changes := n.host.Status.Config.Digest != n.Digest
	if plan.Old == nil || changes {
		plan.Old = old
	}
	if len(plan.Outlook.Changes) == 0 && changes {
		plan.Outlook.Changes = config.Diff(old, n.cfg)
		plan.Outlook.Changed = config.Changes(old, n.cfg)
	}
	before := &old.Cluster
	after := &n.cfg.Cluster
	changesEncryption := (before.KeyFile == "") != (after.KeyFile == "")
	splitsGossip := before.Name != after.Name || before.Port != after.Port || changesEncryption
	if n.host.Status.Cluster != nil && splitsGossip {
		return errors.New("nodes that differ in cluster.name, cluster.port or encryption cannot see each other; stop all, then roll out")
	}
	return nil
}
