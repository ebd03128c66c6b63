package rollout

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/sys/prose"
)

func (r *Rollout) preview(plan *Plan) (err error) {
	actions := map[role]string{roleRemove: "drain and stop", roleCopy: "copy; it is stopped", roleStart: "install and start"}
	for _, n := range r.nodes {
		action := actions[n.Role]
		if n.Role == roleUpdate {
			if action, err = r.previewUpdate(n, plan); err != nil {
				return fmt.Errorf("node %s: %w", n.Node, err)
			}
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
	r.protectRemovals(plan)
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

// hasFiles reports whether a node already has all its files, so that none would be written.
func (r *Rollout) hasFiles(n *node) bool {
	differs := func(f file) bool {
		if i := slices.IndexFunc(n.host.Files, func(have file) bool { return have.Path == f.Path }); i >= 0 {
			return !bytes.Equal(n.host.Files[i].Content, f.Content)
		}
		return n.host.Fingerprints[f.Path].Sum != r.sum(f.Content)
	}
	return n.Files != nil && n.transfers == nil && !slices.ContainsFunc(n.Files, differs)
}

func (r *Rollout) previewUpdate(n *node, plan *Plan) (action string, err error) {
	answer, err := n.agent.call(request{Op: opPreview, Text: config.Text(n.cfg)})
	pending := n.newSecrets() // the daemon may refuse the preview until it has these files
	if n.host.Fingerprints == nil {
		pending = n.sharedSecrets()
	}
	if err != nil && !mayLackFiles(err, pending) {
		return "", err
	}
	if err != nil {
		answer.Outlook = nil
	}
	if len(plan.Outlook.Changes) == 0 && answer.Outlook != nil {
		plan.Outlook = *answer.Outlook
	}
	previous := r.previousOf(n)
	running := parseRunning(previous)
	plan.addRemovals(n, answer.Outlook, running)
	if running != nil {
		if err := compare(running, n, plan); err != nil {
			return "", err
		}
	}
	changes := n.host.Status.Config.Digest != n.Digest
	switch {
	case n.Drain && n.isLegacyAgent:
		return "", errors.New("--replace-secrets needs this version's package there")
	case answer.Restart || n.Restart:
		if changes && (previous == nil || r.NoCopy) {
			plan.warn("the previous file of " + n.Node + " is gone, so its restart cannot be rolled back")
		}
		return describeRestart(n), nil
	case n.Drain:
		return "drain, reload, wait for its routers to get the new secret, undrain", nil
	case changes || n.Reload || !r.hasFiles(n):
		return "reload", nil
	}
	return actionNone, nil
}

func describeRestart(n *node) string {
	self := findNode(n.host.Status, n.Node)
	if self == nil {
		return "restart; its VIPs are interrupted"
	}
	reset := slices.DeleteFunc(slices.Clone(self.Announcing), func(name string) bool {
		return !slices.ContainsFunc(n.host.Status.Services, func(s control.Service) bool { return s.Name == name && len(s.Paths) > 0 })
	})
	if len(reset) == 0 {
		return "drain, restart, undrain"
	}
	return "drain, restart, undrain; this ends the established connections of " + shortList(reset) +
		", and without keep_connections a fail-back ends them again"
}

func shortList(names []string) string { return prose.List(names, 5) }

// parseRunning returns the configuration that a node runs. It returns nil if no host has the files any more, or if
// a later version wrote them.
func parseRunning(previous *hostState) *config.Config {
	if previous == nil {
		return nil
	}
	cfg, err := config.Parse(previous.Path, []byte(previous.Text), nil)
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
