package rollout

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/monitoring/audit/notify"
	"rhid/services"
)

// node is a node that a rollout is connected to.
type node struct {
	change
	address netip.Addr
	cfg     *config.Config // the new configuration as this node reads it; nil if the node is being removed
	sources []config.Source
	agent   *connection
	host    *hostState
	touched bool // its step has begun, so a rollback includes it

	named     namedFiles
	data      map[string]string // the checksums of its data files after the rollout, as far as they are known
	transfers []transfer
	newFiles  []string // the certificates and data files that it lacks, and the certificates that are replaced

	replacesCredentials bool
	keepsTunnel         bool // The tunnel of keep_connections stays as it is.

	status    *control.Status // its latest status, after its step
	shortfall shortfall       // as of the end of its step
}

// Plan is what a rollout is going to do.
type Plan struct {
	Losses   []string         // what clients or the cluster will no longer have; the operator must confirm it before Run
	Outlook  services.Outlook // the differences, and what would move
	Old, New *config.Config   // Old is nil if it is not known
	Steps    []Step
	Warnings []string

	StillRunning []string // the skipped nodes that run, and so keep their configuration

	keepers map[string][]string // the nodes that keep another content than the operator's, by the file's path
}

func (p *Plan) warn(text string) {
	if !slices.Contains(p.Warnings, text) {
		p.Warnings = append(p.Warnings, text)
	}
}

// Changes reports whether any step does something.
func (p *Plan) Changes() bool { return p.ChangedNodes() > 0 }

// ChangedNodes counts the steps that do something.
func (p *Plan) ChangedNodes() int {
	return len(slices.DeleteFunc(slices.Clone(p.Steps), func(s Step) bool { return s.Action == actionNone }))
}

// Step is the action on one node.
type Step struct{ Node, Action string }

const actionNone = "nothing to do"

// Prepare validates the file, connects to every node and locks it. It changes nothing.
func (r *Rollout) Prepare() (plan Plan, err error) {
	if err := r.load(); err != nil {
		return plan, err
	}
	if err := r.connect(&plan); err != nil {
		return plan, err
	}
	var errs []error
	for _, n := range r.nodes {
		if err := r.prepareChange(n, &plan); err != nil {
			errs = append(errs, fmt.Errorf("node %s: %w", n.Node, err))
		}
	}
	if err := r.checkNotStale(&plan); err != nil {
		return plan, err
	}
	if err := r.checkDrainsLeaveANode(); err != nil {
		errs = append(errs, err)
	}
	if errs != nil {
		return plan, errors.Join(errs...)
	}
	plan.New = r.cfg
	plan.Losses = append(r.removals(), plan.Losses...)
	r.sortSteps()
	r.planRecords(time.Now())
	return plan, r.preview(&plan)
}

// connect inspects the nodes of the file and those that it removes, unless they are skipped.
func (r *Rollout) connect(plan *Plan) error {
	if err := r.resolveReplaceSecrets(); err != nil {
		return err
	}
	r.nodes = slices.DeleteFunc(r.nodes, r.isSkipped)
	if len(r.nodes) == 0 {
		return errors.New("--skip leaves no node")
	}
	if err := r.inspect(r.nodes); err != nil {
		return err
	}
	if i := slices.IndexFunc(r.nodes, func(n *node) bool { return n.host.Status != nil }); i >= 0 {
		r.before = r.nodes[i].host.Status
	}
	if err := r.checkSkipped(plan); err != nil {
		return err
	}
	removed := slices.DeleteFunc(r.removedNodes(), r.isSkipped)
	r.nodes = append(r.nodes, removed...)
	return r.inspect(removed)
}

// removals lists the services, VIPs and nodes that the file removes. It compares the file with the cluster's status,
// because the file that the cluster runs may be gone.
func (r *Rollout) removals() (lost []string) {
	if r.before == nil {
		return nil
	}
	services := map[string]bool{}
	vips := map[netip.Prefix]bool{}
	for i := range r.cfg.Services {
		services[r.cfg.Services[i].Name] = true
		for _, vip := range r.cfg.Services[i].VIPs {
			vips[vip] = true
		}
	}
	whole := wholeNames(r.before)
	for i := range r.before.Services {
		s := &r.before.Services[i]
		name := cmp.Or(whole[s.Name], s.Name)
		if !services[name] {
			lost = append(lost, "service "+name)
			services[name] = true
		}
		for _, paths := range s.Paths.ByVIP() {
			if !vips[paths[0].VIP] {
				lost = append(lost, fmt.Sprintf("VIP %s of %s", paths[0].VIP, name))
			}
		}
	}
	if r.before.Cluster != nil {
		for i := range r.before.Cluster.Nodes {
			if _, listed := r.cfg.Node(r.before.Cluster.Nodes[i].Name); !listed {
				lost = append(lost, "node "+r.before.Cluster.Nodes[i].Name)
			}
		}
	}
	return lost
}

// load reads the file as each node would.
func (r *Rollout) load() error {
	cfg, sources, err := config.LoadSources(r.File, "")
	if err != nil {
		return err
	}
	if err := model.Validate(r.File, cfg); err != nil {
		return err
	}
	r.cfg = cfg
	r.files = filesOf(sources)
	r.salt = []byte(rand.Text())
	r.sums = map[string]string{}
	for i := range cfg.Nodes {
		n := &node{Node: cfg.Nodes[i].Name, address: cfg.Nodes[i].Address, cfg: cfg, sources: sources}
		if cfg.Written.Varies {
			if n.cfg, n.sources, err = config.LoadSources(r.File, n.Node); err != nil {
				return err
			}
		}
		n.named = filesNamedBy(n.cfg)
		r.nodes = append(r.nodes, n)
	}
	return nil
}

func (r *Rollout) inspection() request {
	q := request{Op: opInspect, Salt: r.salt}
	for _, n := range r.nodes {
		if n.cfg != nil {
			q.Compare = slices.Concat(q.Compare, n.credentials(), n.named.data)
		}
	}
	q.Compare = sortedSet(q.Compare)
	return q
}

func (r *Rollout) inspect(nodes []*node) (err error) {
	q := r.inspection()
	for _, n := range nodes { // one at a time, because ssh may ask for a password
		if n.agent, err = r.SSH.connect(n.address.String()); err != nil {
			return fmt.Errorf("node %s (%s): %w\nif it is down, add --skip %[1]s", n.Node, n.address, err)
		}
		answer, err := n.agent.call(q)
		n.host = answer.Host
		if err != nil {
			return fmt.Errorf("node %s (%s): %w", n.Node, n.address, err)
		}
		if status := n.host.Status; status != nil && status.Node != n.Node {
			return fmt.Errorf("node %s: %s runs as node %s; correct the address, or remove the old node first", n.Node, n.address, status.Node)
		}
	}
	return nil
}

// removedNodes returns the running nodes that the file no longer lists.
func (r *Rollout) removedNodes() (removed []*node) {
	if r.before == nil || r.before.Cluster == nil {
		return nil
	}
	for _, old := range r.before.Cluster.Nodes {
		address, err := netip.ParseAddr(old.Address)
		if err == nil && old.Liveness == alive && !slices.ContainsFunc(r.nodes, func(n *node) bool { return n.Node == old.Name }) {
			removed = append(removed, &node{Node: old.Name, address: address})
		}
	}
	return removed
}

func (r *Rollout) prepareChange(n *node, plan *Plan) (err error) {
	const stepsOfOneNode = 6 // drain, start and verify, there and back
	n.Wait = r.Wait
	n.Limit = r.Wait * stepsOfOneNode * time.Duration(len(r.nodes))
	switch {
	case n.cfg == nil:
		n.Role = roleRemove
		return nil
	case n.host.Status != nil:
		n.Role = roleUpdate
		n.Restart = r.Restart
	case findNode(r.before, n.Node) != nil && n.host.Files != nil:
		n.Role = roleCopy
	default:
		n.Role = roleStart
	}
	// A host whose name matches no node finds its entry by its address.
	if found, ok := n.cfg.NodeForHost(n.host.Name); n.Role == roleStart && ok && found != n.Node {
		return fmt.Errorf("the host at %s is called %q, and would start as node %s; rename the node or the host", n.address, n.host.Name, found)
	}
	n.Digest = n.cfg.Written.Digest
	switch status := n.host.Status; {
	case status != nil && !status.Config.RollbackAt.IsZero():
		return errors.New("a reload awaits confirmation; run rhid confirm there, or wait for its rollback")
	case status != nil && status.Shadow != nil:
		return errors.New("it runs in shadow mode, where no step can be verified; copy the file and run rhid reload there")
	case r.NoCopy && n.host.Digest != n.Digest:
		return fmt.Errorf("%s there differs from %s; deliver the files first, or leave out --no-copy", n.host.Path, r.File)
	case r.NoCopy:
		n.data = n.host.Data
		return nil
	}
	if previous := r.previousOf(n); previous != nil && previous != n.host {
		n.Previous = previous.Files
	}
	if n.Files, err = r.filesFor(n); err != nil {
		return err
	}
	return r.planSecrets(n, plan)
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

// sortSteps orders the nodes. Removed nodes come first, so that they stop before their peers forget them. Standbys
// and then active nodes follow. New nodes come last, because a node that no peer lists would announce every VIP.
func (r *Rollout) sortSteps() {
	roles := []role{roleRemove, roleUpdate, roleCopy, roleStart}
	slices.SortStableFunc(r.nodes, func(a, b *node) int {
		return cmp.Or(slices.Index(roles, a.Role)-slices.Index(roles, b.Role), countServed(r.before, a.Node)-countServed(r.before, b.Node))
	})
	for i, n := range r.nodes {
		for _, later := range r.nodes[i+1:] {
			n.Later = append(n.Later, later.Node)
		}
	}
}

// countServed counts the services that a node announces, except those that it is just handing over.
func countServed(status *control.Status, name string) int {
	known := findNode(status, name)
	if known == nil {
		return 0
	}
	isLeaving := func(h control.Handover) bool {
		state := cluster.Handover(h.State)
		return h.Node == name && (state == cluster.HandoverAwaitingSuccessor || state == cluster.HandoverAwaitingProof)
	}
	count := len(known.Announcing)
	for i := range status.Services {
		if s := &status.Services[i]; slices.Contains(known.Announcing, s.Name) && slices.ContainsFunc(s.Handovers, isLeaving) {
			count--
		}
	}
	return count
}

// filesFor returns the configuration, its includes and its data files.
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
	data, err := r.dataFor(n)
	if err == nil {
		err = checkTemplates(n.cfg, data)
	}
	return append(files, data...), err
}

// checkTemplates checks the notification templates among a node's data files, so that a dry run refuses what the node would.
// The node checks those that the operator has no copy of.
func checkTemplates(cfg *config.Config, data []file) error {
	return notify.CheckTemplates(cfg, func(path string) ([]byte, error) {
		if i := slices.IndexFunc(data, func(f file) bool { return f.Path == path }); i >= 0 {
			return data[i].Content, nil
		}
		return nil, nil
	})
}

// dataFor returns the data files that a node gets from the operator. If the operator lacks a file, the node keeps its
// own copy, or gets the copy of a running node.
func (r *Rollout) dataFor(n *node) (files []file, _ error) {
	n.data = map[string]string{}
	for _, path := range n.named.data {
		own, has := n.host.Fingerprints[path]
		if own.Unread {
			n.Reload = true
		}
		content, err := r.readLocal(path, distinctName(path, n.named.data))
		source := r.runningWith(path)
		switch {
		case err == nil:
			files = append(files, file{Path: path, Content: content})
			n.data[path] = checksum(content)
			if !has {
				n.newFiles = append(n.newFiles, path)
			}
		case !errors.Is(err, fs.ErrNotExist):
			return nil, err
		case has:
			if sum, known := n.host.Data[path]; known {
				n.data[path] = sum
			}
		case source != nil:
			n.transfers = append(n.transfers, transfer{path: path, from: source})
		default:
			return nil, err
		}
	}
	return files, nil
}

// distinctName returns the file name of path, with enough directories to distinguish it from the other paths:
// v4/cn.txt and v6/cn.txt.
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

// peersOf returns the nodes that must see each other after a node's step.
func (r *Rollout) peersOf(n *node) (names []string) {
	for _, other := range r.nodes {
		known := findNode(n.host.Status, other.Node)
		visible := (known != nil && known.Liveness == alive) || n.Role == roleStart
		if (other.Role == roleUpdate && visible) || (other.Role == roleStart && other.touched) {
			names = append(names, other.Node)
		}
	}
	return names
}

func (r *Rollout) expect(n *node) *expectation {
	e := &expectation{
		digest: n.Digest, before: n.host.Status, cluster: r.before, peers: r.peersOf(n), drained: n.Drain,
		hasProbes: n.cfg.Cluster.PathProbes && len(n.cfg.Nodes) > 1, hasPorts: map[netip.Prefix]bool{},
	}
	for i := range n.cfg.Services {
		for _, vip := range n.cfg.Services[i].VIPs {
			e.hasPorts[vip] = len(n.cfg.Services[i].Ports) > 0
		}
	}
	return e
}
