package rollout

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/services"
)

// node is one that a rollout is connected to.
type node struct {
	change
	address netip.Addr
	cfg     *config.Config // as it reads the new file; nil if that does not list it
	sources []config.Source
	agent   *connection
	host    *hostState
	touched bool
}

// Plan is what a rollout is going to do.
type Plan struct {
	Outlook  services.Outlook // the differences, and what would move
	Steps    []Step
	Warnings []string
}

// Step is the action on one node.
type Step struct{ Node, Action string }

// Prepare validates the file, connects to every node and locks it. It changes nothing.
func (r *Rollout) Prepare() (Plan, error) {
	if err := r.load(); err != nil {
		return Plan{}, err
	}
	if err := r.inspect(r.nodes); err != nil {
		return Plan{}, err
	}
	if i := slices.IndexFunc(r.nodes, func(n *node) bool { return n.host.Status != nil }); i >= 0 {
		r.before = r.nodes[i].host.Status
	}
	removed := r.removedNodes()
	r.nodes = append(r.nodes, removed...)
	if err := r.inspect(removed); err != nil {
		return Plan{}, err
	}
	var errs []error
	for _, n := range r.nodes {
		if err := r.prepareChange(n); err != nil {
			errs = append(errs, fmt.Errorf("node %s: %w", n.Node, err))
		}
	}
	if errs != nil {
		return Plan{}, errors.Join(errs...)
	}
	r.sortSteps()
	return r.preview()
}

// load reads the file as each node would.
func (r *Rollout) load() error {
	cfg, sources, err := config.LoadSources(r.File, "")
	if err != nil {
		return err
	}
	for i := range cfg.Nodes {
		n := &node{change: change{Node: cfg.Nodes[i].Name}, address: cfg.Nodes[i].Address, cfg: cfg, sources: sources}
		if cfg.Written.Varies {
			if n.cfg, n.sources, err = config.LoadSources(r.File, n.Node); err != nil {
				return err
			}
		}
		r.nodes = append(r.nodes, n)
	}
	return nil
}

func (r *Rollout) inspect(nodes []*node) error {
	var secrets []string
	for _, n := range r.nodes {
		secrets = append(secrets, n.secretFiles()...)
	}
	slices.Sort(secrets)
	for _, n := range nodes { // one at a time, because ssh may ask for a password
		var answer reply
		var err error
		if n.agent, err = connect(r.Connect(n.address)); err == nil {
			answer, err = n.agent.call(request{Op: opInspect, Secrets: slices.Compact(slices.Clone(secrets))})
		}
		if n.host = answer.Host; err != nil {
			return fmt.Errorf("node %s (%s): %w", n.Node, n.address, err)
		}
		if status := n.host.Status; status != nil && status.Node != n.Node {
			return fmt.Errorf("node %s: %s runs as node %s; correct the address, or remove the old node first", n.Node, n.address, status.Node)
		}
	}
	return nil
}

// removedNodes are those that run, and that the file no longer lists.
func (r *Rollout) removedNodes() (removed []*node) {
	if r.before == nil || r.before.Cluster == nil {
		return nil
	}
	for _, old := range r.before.Cluster.Nodes {
		address, err := netip.ParseAddr(old.Address)
		if err == nil && old.Liveness == alive && !slices.ContainsFunc(r.nodes, func(n *node) bool { return n.Node == old.Name }) {
			removed = append(removed, &node{change: change{Node: old.Name}, address: address})
		}
	}
	return removed
}

func (r *Rollout) prepareChange(n *node) (err error) {
	const stepsOfOneNode = 6 // drain, start and verify, there and back
	n.Wait, n.Limit = r.Wait, r.Wait*stepsOfOneNode*time.Duration(len(r.nodes))
	switch {
	case n.cfg == nil:
		n.Role = roleRemove
		return nil
	case n.host.Status != nil:
		n.Role, n.Restart = roleUpdate, r.Restart
	case findNode(r.before, n.Node) != nil && n.host.Files != nil:
		n.Role = roleCopy
	default:
		n.Role = roleStart
	}
	if found, _ := n.cfg.NodeForHost(n.host.Name); n.Role == roleStart && found != n.Node && len(n.cfg.Nodes) > 1 {
		return fmt.Errorf("the host at %s is called %q, and finds its entry by that name; rename the node or the host", n.address, n.host.Name)
	}
	if status := n.host.Status; status != nil && !status.Config.RollbackAt.IsZero() {
		return errors.New("a reload awaits confirmation; run rhid confirm there, or wait for its rollback")
	}
	if status := n.host.Status; status != nil && status.Shadow != nil {
		return errors.New("it runs in shadow mode, where no step can be verified; copy the file and run rhid reload there")
	}
	if n.Digest = n.cfg.Written.Digest; r.NoCopy && n.host.Digest != n.Digest {
		return fmt.Errorf("%s there differs from %s; deliver the files first, or leave out --no-copy", n.host.Path, r.File)
	}
	if previous := r.previousOf(n); previous != nil && previous != n.host && !r.NoCopy {
		n.Previous = previous.Files
	}
	if !r.NoCopy {
		n.Files, err = r.filesFor(n)
	}
	return err
}

// previousOf returns a host whose files have the configuration that a node runs, or nil.
func (r *Rollout) previousOf(n *node) *hostState {
	for _, other := range slices.Concat([]*node{n}, r.nodes) {
		if h := other.host; n.host.Status != nil && h.Digest == n.host.Status.Config.Digest && h.Path == n.host.Path {
			return h
		}
	}
	return nil
}

// sortSteps puts removed nodes first, which must not outlive their entry, then standbys, then active
// nodes. New nodes come last: one that no peer lists would announce every VIP.
func (r *Rollout) sortSteps() {
	roles := []role{roleRemove, roleUpdate, roleCopy, roleStart}
	load := func(n *node) int {
		if known := findNode(r.before, n.Node); known != nil {
			return len(known.Announcing)
		}
		return 0
	}
	slices.SortStableFunc(r.nodes, func(a, b *node) int {
		return cmp.Or(slices.Index(roles, a.Role)-slices.Index(roles, b.Role), load(a)-load(b))
	})
	for i, n := range r.nodes {
		for _, later := range r.nodes[i+1:] {
			n.Later = append(n.Later, later.Node)
		}
	}
}

func (r *Rollout) preview() (plan Plan, err error) {
	actions := map[role]string{roleRemove: "drain and stop", roleCopy: "copy; it is stopped", roleStart: "install and start"}
	for _, n := range r.nodes {
		action := actions[n.Role]
		if n.Role == roleUpdate {
			if action, err = r.previewUpdate(n, &plan); err != nil {
				return plan, fmt.Errorf("node %s: %w", n.Node, err)
			}
		}
		plan.Steps = append(plan.Steps, Step{n.Node, action})
	}
	return plan, nil
}

func (r *Rollout) previewUpdate(n *node, plan *Plan) (action string, err error) {
	answer, err := n.agent.call(request{Op: opPreview, Text: config.Text(n.cfg)})
	if missing := n.missingSecret(); err != nil && (missing == "" || !strings.Contains(err.Error(), missing)) {
		return "", err
	}
	previous := r.previousOf(n)
	if len(plan.Outlook.Changes) == 0 && err == nil && answer.Outlook != nil {
		plan.Outlook = *answer.Outlook
	}
	if previous != nil {
		if err := compare(previous, n, plan); err != nil {
			return "", err
		}
	}
	switch {
	case !answer.Restart && !n.Restart && n.host.Status.Config.Digest == n.Digest:
		return "reload if a file differs", nil
	case !answer.Restart && !n.Restart:
		return "reload", nil
	case n.host.Status.Config.Digest != n.Digest && (previous == nil || r.NoCopy):
		plan.Warnings = append(plan.Warnings, "the previous file of "+n.Node+" is gone, so its restart cannot be rolled back")
	}
	if n.host.Status.Cluster == nil {
		return "restart; its VIPs are interrupted", nil
	}
	return "drain, restart, undrain", nil
}

// compare adds the differences if the daemon has not told them, and refuses those that would split the cluster.
func compare(previous *hostState, n *node, plan *Plan) error {
	old, err := config.Parse(previous.Path, []byte(previous.Text), nil)
	if err != nil {
		return nil //nolint:nilerr // a later version wrote it
	}
	if len(plan.Outlook.Changes) == 0 && previous.Digest != n.Digest {
		plan.Outlook.Changes = config.Diff(old, n.cfg)
	}
	was, will := &old.Cluster, &n.cfg.Cluster
	if n.host.Status.Cluster != nil && (was.Name != will.Name || was.Port != will.Port || (was.KeyFile == "") != (will.KeyFile == "")) {
		return errors.New("nodes that differ in cluster.name, cluster.port or encryption cannot see each other; stop all, then roll out")
	}
	return nil
}

func (n *node) secretFiles() []string {
	if n.cfg == nil {
		return nil
	}
	self, _ := n.cfg.Node(n.Node)
	paths := n.cfg.RouterSecretFiles(self)
	if n.cfg.Cluster.KeyFile != "" {
		paths = append(paths, n.cfg.Cluster.KeyFile)
	}
	return paths
}

// missingSecret returns a file that the node will get, and without which it cannot preview.
func (n *node) missingSecret() string {
	for _, path := range n.secretFiles() {
		if n.host.Secrets[path] == nil && n.Files != nil {
			return path
		}
	}
	return ""
}

// filesFor returns the configuration, the DNS client files, and the shared secrets that the node lacks.
func (r *Rollout) filesFor(n *node) ([]file, error) {
	files := []file{{Path: n.host.Path, Content: n.sources[0].Content}}
	for _, include := range n.sources[1:] {
		path := include.Path
		if relative, err := filepath.Rel(filepath.Dir(r.File), path); err == nil && filepath.IsLocal(relative) {
			path = filepath.Join(filepath.Dir(n.host.Path), relative)
		} else if !filepath.IsAbs(path) {
			return nil, fmt.Errorf("the include %s is outside the directory of %s; move it there, or give its absolute path", path, r.File)
		}
		files = append(files, file{Path: path, Content: include.Content})
	}
	clientFiles := n.cfg.DNS.ClientFiles()
	for _, path := range clientFiles {
		content, err := r.readLocal(path, distinctName(path, clientFiles))
		if err != nil {
			return nil, err
		}
		files = append(files, file{Path: path, Content: content})
	}
	for _, path := range n.secretFiles() {
		isKey := path == n.cfg.Cluster.KeyFile
		content := r.runningSecret(path)
		if mayBeStale := isKey && n.Role == roleStart && content != nil; n.host.Secrets[path] != nil && !mayBeStale {
			continue
		}
		if content == nil {
			var err error
			if content, err = r.readLocal(path, filepath.Base(path)); err != nil {
				return nil, err
			}
		}
		files = append(files, file{Path: path, Content: content, Private: true})
	}
	return files, nil
}

// distinctName returns the file name of path, with as many directories as tell it from the other paths: v4/cn.txt and v6/cn.txt.
func distinctName(path string, paths []string) string {
	path = filepath.Clean(path)
	name := filepath.Base(path)
	sameEnd := func(other string) bool {
		other = filepath.Clean(other)
		return other != path && strings.HasSuffix(other, "/"+name)
	}
	for dir := filepath.Dir(path); dir != filepath.Dir(dir) && slices.ContainsFunc(paths, sameEnd); dir = filepath.Dir(dir) {
		name = filepath.Join(filepath.Base(dir), name)
	}
	return name
}

// runningSecret prefers the cluster's copy, because a gossip key may have been rotated.
func (r *Rollout) runningSecret(path string) []byte {
	for _, n := range r.nodes {
		if n.host.Status != nil && n.host.Secrets[path] != nil {
			return n.host.Secrets[path]
		}
	}
	return nil
}

// peersOf returns the nodes that must see each other after a node's step.
func (r *Rollout) peersOf(n *node) (names []string) {
	for _, other := range r.nodes {
		known := findNode(n.host.Status, other.Node)
		visible := known != nil && known.Liveness == alive || n.Role == roleStart
		if other.Role == roleUpdate && visible || other.Role == roleStart && other.touched {
			names = append(names, other.Node)
		}
	}
	return names
}

func (r *Rollout) expect(n *node, before *control.Status) *expectation {
	verified := n.cfg.Cluster.PathProbes && len(n.cfg.Nodes) > 1
	return &expectation{digest: n.Digest, before: before, cluster: r.before, peers: r.peersOf(n), verified: verified}
}
