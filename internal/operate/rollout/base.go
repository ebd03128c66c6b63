package rollout

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"rhid/internal/config"
	"rhid/internal/sys/state"
)

// baseSuffix is appended to the name of a configuration to name the file with its base: rhid.yaml.base.
// That file stays on the operator's machine, so it does not reach other operators with the configuration.
const baseSuffix = ".base"

// base is the state of the cluster that the operator's files were derived from. If a node has moved on from that
// state, rolling out those files would undo somebody's change.
type base struct {
	Running version  `json:"running"`
	Latest  Revision `json:"latest,omitzero"` // the last entry of the history

	// Unfetched means that a rollout has recorded the base of a file that came from elsewhere, such as rhid init or version control.
	// Such a file may get a colleague's change without a fetch, so it is not refused for an old base: its content is compared instead.
	Unfetched bool `json:"unfetched,omitempty"`

	digest string // for a file that was edited on a node: the digest that the node runs, whose files the edit has replaced
}

// readBase returns nil if the configuration has no recorded base.
func readBase(configuration string) (*base, error) {
	path := configuration + baseSuffix
	text, err := config.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil //nolint:nilnil // the file was neither fetched nor rolled out
	}
	var b base
	if err == nil {
		err = json.Unmarshal(text, &b)
	}
	if err == nil && b.Running.Hash == "" {
		err = errors.New("it names no configuration")
	}
	if err != nil {
		return nil, fmt.Errorf("%s, which records what the cluster ran, cannot be used: %w; fetch again, or delete it",
			path, err)
	}
	return &b, nil
}

func (b *base) save(configuration string) error {
	text, err := json.Marshal(b)
	if err != nil {
		return err
	}
	return state.ReplaceFile(configuration+baseSuffix, append(text, '\n'), 0o600, nil)
}

// covers reports whether the base includes what a node runs: the node runs the base itself, or an earlier revision.
func (b *base) covers(h *hostState) bool {
	last := h.lastRevision()
	if h.version().matches(b.Running) {
		return true
	}
	if last.Number > b.Latest.Number && !last.version().matches(b.Latest.version()) {
		return false
	}
	if b.digest != "" && b.digest == h.Status.Config.Digest {
		return true
	}
	// Two rollouts that skip each other's nodes give one number to different revisions.
	known := last.Number < b.Latest.Number || last.Hash == b.Latest.Hash
	return known && h.version().matches(last.version())
}

// checkNotStale refuses files that would undo somebody's change. If the operator may intend that, it adds a loss to the
// plan instead.
func (r *Rollout) checkNotStale(plan *Plan) error {
	r.noteEdits(plan)
	running := r.inForce()
	if running == nil || r.Revert { // an operator who asks for an earlier revision means to undo what came after it
		return nil
	}
	b, source, err := r.findBase(running.host, plan)
	if err != nil {
		return err
	}
	for _, n := range r.nodes {
		// Without a history, it is not known whether a node that differs from the newest is ahead or behind.
		canCompare := n.host.inForce() && (n == running || n.host.latest() > 0)
		if b != nil && canCompare && !n.host.version().matches(r.planned(n)) && !b.covers(n.host) {
			return fmt.Errorf("the cluster has changed since %s was %s: %s runs another configuration%s; "+
				"run rhid config fetch --from %s in an empty directory, and repeat your edit. To undo that change instead, %s",
				r.File, source.origin, n.Node, describeRevision(n.host.Revisions, n.host.version()), n.address, source.override)
		}
	}
	now := running.host.version()
	planned := r.planned(running)
	if !now.matches(planned) {
		// A revision of 0.5.0 records no data files, so a match with it does not show that the planned data files are old.
		all := slices.DeleteFunc(r.revisions(), func(old Revision) bool { return old.Hash == now.Hash && old.Data == nil })
		if earlier := describeRevision(all, planned); earlier != "" {
			r.lacksOwnBase = false // The file is that revision.
			plan.Losses = append(plan.Losses, "every change since this file was last applied"+earlier)
		}
	}
	return nil
}

// baseSource holds the parts of a refusal's message that depend on where the base came from.
type baseSource struct{ origin, override string }

// findBase returns the base of the operator's file. It returns nil if the file was neither fetched from a node nor
// edited on one: the operator's file is then the only source of the configuration.
func (r *Rollout) findBase(running *hostState, plan *Plan) (*base, baseSource, error) {
	if h := r.editedOn(); h != nil {
		if h.latest() == 0 { // it has not taken part in a rollout, so its file may come from anywhere
			return nil, baseSource{}, nil
		}
		b := &base{Latest: h.lastRevision()}
		if h.Status != nil {
			b.digest = h.Status.Config.Digest
		}
		return b, baseSource{origin: "installed on this node", override: "roll out a copy of the file"}, nil
	}
	source := baseSource{origin: "fetched", override: "delete " + r.File + baseSuffix}
	b, err := readBase(r.File)
	if b != nil && b.Unfetched {
		r.lacksOwnBase = true
		r.isLatest = !slices.ContainsFunc(r.nodes, func(n *node) bool { return n.host.inForce() && !b.covers(n.host) })
		return nil, source, nil
	}
	if b == nil && err == nil {
		source.override = "delete the comment '# Fetched at' in the file"
		b = r.baseOfMark(running, plan)
	}
	if b == nil && err == nil {
		r.lacksOwnBase = true
		b, source = r.findBaseOfOriginal()
	}
	if b != nil && b.Latest.Number == 0 {
		b.Latest, _ = findRevision(r.revisions(), b.Running)
	}
	r.fetched = b != nil
	return b, source, err
}

// editedOn returns the host whose own file is being rolled out, or nil. If several hosts have that file, it returns
// the host with the latest revision.
func (r *Rollout) editedOn() (newest *hostState) {
	own, err := os.Stat(r.File)
	if err != nil {
		return nil
	}
	for _, n := range r.nodes {
		h := n.host
		there, err := os.Stat(h.Path)
		isItsFile := err == nil && os.SameFile(own, there) && hashOf(h.Files) == hashOf(r.files)
		if isItsFile && (newest == nil || h.latest() > newest.latest()) {
			newest = h
		}
	}
	return newest
}

// noteEdits adds a loss for each node on which somebody has edited the file, and not yet applied it.
func (r *Rollout) noteEdits(plan *Plan) {
	for _, n := range r.nodes {
		if h := n.host; n.Role == roleUpdate && h.Files != nil && !h.inForce() && h.Digest != n.Digest {
			plan.Losses = append(plan.Losses, fmt.Sprintf("the edit of %s on %s, which has not been applied", h.Path, n.Node))
		}
	}
}

// advanceBase records that the files are in force, so that the operator can edit them again. A node's own file needs no base.
func (r *Rollout) advanceBase() {
	i := slices.IndexFunc(r.nodes, func(n *node) bool { return n.Role != roleRemove })
	if i < 0 || r.editedOn() != nil {
		return
	}
	b := base{Running: r.planned(r.nodes[i]), Latest: r.revision, Unfetched: !r.fetched}
	// An unfetched file may be in a read-only checkout. Without a base, its next rollout only asks more readily.
	if err := b.save(r.File); err != nil && r.fetched {
		r.Warn(fmt.Sprintf("%v; fetch the configuration again before you next edit %s", err, filepath.Base(r.File)))
	}
}

// findRevision returns the last revision whose content matches v.
func findRevision(all []Revision, v version) (Revision, bool) {
	for _, r := range slices.Backward(all) {
		if r.version().matches(v) {
			return r, true
		}
	}
	return Revision{}, false
}

// describeRevision names the last revision whose content matches v, in parentheses, or returns "".
func describeRevision(all []Revision, v version) string {
	r, found := findRevision(all, v)
	if !found {
		return ""
	}
	return fmt.Sprintf(" (revision %d of %s, by %s)", r.Number, r.Time.Local().Format(time.DateTime), cmp.Or(r.Who, "an unknown user"))
}
