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
		plan.Steps = append(plan.Steps, Step{n.Node, action})
	}
	r.protectRemovals(plan)
	return nil
}

// hasFiles reports that no file of a node would be written.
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
	pending := n.newSecrets() // it cannot preview without them
	if n.host.Fingerprints == nil {
		pending = n.sharedSecrets()
	}
	if err != nil && !isForLackOf(err, pending) {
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
	case n.Drain && n.old:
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

// parseRunning returns nil if no host has the files, or a later version wrote them.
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

// compare adds the differences if the daemon has not told them, and refuses those that would split the cluster.
func compare(old *config.Config, n *node, plan *Plan) error {
	changes := n.host.Status.Config.Digest != n.Digest
	if plan.Old == nil || changes {
		plan.Old = old
	}
	if len(plan.Outlook.Changes) == 0 && changes {
		plan.Outlook.Changes = config.Diff(old, n.cfg)
	}
	was := &old.Cluster
	will := &n.cfg.Cluster
	if n.host.Status.Cluster != nil && (was.Name != will.Name || was.Port != will.Port || (was.KeyFile == "") != (will.KeyFile == "")) {
		return errors.New("nodes that differ in cluster.name, cluster.port or encryption cannot see each other; stop all, then roll out")
	}
	return nil
}
