package rollout

import (
	"cmp"
	"slices"
	"strings"

	"rhid/internal/config"
	"rhid/services"
)

// This file tells the operator what an unchanged file will mean once a node of 0.10.0 restarts with this release. The digests
// cannot show that, because they leave out the defaults. Delete the file in the release after 0.11.0.

// NewDefaults lists the values that change only because the file leaves their keys out.
type NewDefaults struct {
	Nodes   []string // These nodes still run with the former defaults.
	Changes []services.Change
}

// hasFormerDefaults reports whether a node's daemon is of 0.10.0. Its package, and so its agent, may be newer already.
func (n *node) hasFormerDefaults() bool { return strings.HasPrefix(n.host.Status.Version, "0.10.") }

// planNewDefaults adds to the plan what a restart with this release changes on a running node. It returns the new
// configuration as the node's present daemon would read it.
func (r *Rollout) planNewDefaults(n *node, plan *Plan) *config.Config {
	if !n.hasFormerDefaults() {
		return n.cfg
	}
	former, err := config.LoadWithFormerDefaults(r.File, n.Node)
	if err != nil {
		return n.cfg // The file relies on a new default. The daemon's preview then lists the new values as ordinary changes.
	}
	changes := config.Changes(former, n.cfg)
	usesKernel := slices.ContainsFunc(n.cfg.Services, func(s config.Service) bool { return s.HasVia(config.ViaKernel) })
	if usesKernel && n.cfg.Kernel.Readback.From == nil {
		changes = append(changes, services.Change{
			Kind: services.ChangeSetting, Path: []string{"kernel", "readback", "from"}, Effect: "[] -> the host's routing daemon",
		})
	}
	if changes != nil {
		plan.NewDefaults.Nodes = append(plan.NewDefaults.Nodes, n.Node)
	}
	for _, change := range changes { // Variables can make the nodes differ.
		isSame := func(known services.Change) bool { return slices.Equal(known.Path, change.Path) }
		if !slices.ContainsFunc(plan.NewDefaults.Changes, isSame) {
			plan.NewDefaults.Changes = append(plan.NewDefaults.Changes, change)
		}
	}
	return former
}

// addTextForLastRelease makes Text what a command of 0.10.0 takes the node's files to mean. That command compares Text with its own
// reading of the new file. With this release's defaults, it would refuse every rollout for turning confirm_removals off.
func (h *hostState) addTextForLastRelease(node string) {
	h.CurrentText = h.Text
	if former, err := config.LoadWithFormerDefaults(h.Path, node); err == nil {
		h.Text = config.Text(former)
	}
}

// resolvedText returns the node's configuration as its agent reads it.
func (h *hostState) resolvedText() string { return cmp.Or(h.CurrentText, h.Text) }
