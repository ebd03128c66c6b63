package rollout

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/sys/state"
)

// Push is the operator's side of rhid-push-files, which brings every node to one set of files for the firewall and HAProxy.
// Call Prepare, then Run unless it is a dry run, and Close.
type Push struct {
	File      string // rhid's configuration, which lists the nodes
	Host      string // the name of this machine
	Directory string // an absolute path
	Revision  int    // to return to, in place of the files in Directory
	Who       string // for the history

	Force          bool // reload even a program that runs with its file
	Overwrite      bool // discard edits of the installed files, and changes that the operator's files lack
	UpdatesMonitor bool

	SSH    SSH
	Report func(node, text string)
	Warn   func(text string)

	// Missed names the hosts that were not updated.
	Missed []string

	cfg         *config.Config
	files       fileSet
	modes       fileModes
	monitor     string
	edited      []string         // the operator's own edits, which the return to a revision replaces
	records     []storedRevision // The last one has the new files.
	nodes       []*pushNode      // those that take part, in the order of their steps
	connections []*connection
	driver      Rollout // It verifies, commits and rolls back the nodes whose steps have begun.
}

// pushNode is a node that a push is connected to.
type pushNode struct {
	node
	site   string
	isOwn  bool // The command runs on this node.
	state  *pushState
	result *pushResult // of its preview, and then of its step
}

func (n *pushNode) activeServices() int {
	if self := findNode(n.host.Status, n.Node); self != nil {
		return len(self.Announcing)
	}
	return 0
}

func (p *Push) miss(host, why string) {
	p.Missed = append(p.Missed, host)
	p.Warn(host + ": " + why)
}

// Run takes the steps. If one does harm, it returns every node to its previous files.
func (p *Push) Run(ctx context.Context) error {
	for _, f := range p.lists() {
		if err := state.ReplaceFile(filepath.Join(p.Directory, f.Path), f.Content, 0o644, nil); err != nil {
			return fmt.Errorf("writing %s: %w", f.Path, err)
		}
	}
	if harm := p.takeSteps(ctx); harm != nil {
		if ctx.Err() != nil {
			harm = errors.New("interrupted")
		}
		if err := p.driver.rollBack(); err != nil {
			return fmt.Errorf("%w\nthe rollback is incomplete: %w", harm, err)
		}
		return fmt.Errorf("%w\nevery node has its previous files; those in %s are as you left them", harm, p.Directory)
	}
	if err := p.driver.commit(); err != nil {
		return err
	}
	if err := p.updateDirectory(); err != nil {
		return fmt.Errorf("the nodes have the files, but %s was not updated: %w", p.Directory, err)
	}
	if p.UpdatesMonitor && p.monitor != "" {
		if err := p.updateMonitor(ctx); err != nil {
			p.miss(p.monitor, err.Error()+"; the file monitor-host names this host, so remove that file if you have no Prometheus")
		}
	}
	return nil
}

func (p *Push) takeSteps(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(len(p.nodes))*pushLimitPerNode)
	defer cancel()
	for _, n := range p.nodes {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := p.takeStep(ctx, n); err != nil {
			return fmt.Errorf("node %s: %w", n.Node, err)
		}
	}
	return nil
}

func (p *Push) takeStep(ctx context.Context, n *pushNode) error {
	before := p.observe(n)
	n.touched = true
	p.driver.nodes = append(p.driver.nodes, &n.node)
	answer, err := n.agent.call(request{Op: opPushApply, Push: p.changeOf(n)})
	if err != nil {
		return err
	}
	n.result = answer.PushResult
	for _, warning := range n.result.Warnings {
		p.Warn(n.Node + ": " + warning)
	}
	if n.result.Obstacle != "" {
		p.miss(n.Node, n.result.Obstacle)
	}
	for _, load := range p.describeLoads(n, "has loaded") {
		p.Report(n.Node, load)
	}
	if !n.result.loadsAnything() {
		return nil
	}
	before.leaveOut(n.result.Excused)
	return p.verifyOwnHarm(ctx, n, before)
}

// updateDirectory records that the operator's files are in force. After a return to a revision, it also writes that revision's files.
func (p *Push) updateDirectory() error {
	if len(p.driver.nodes) == 0 {
		return nil
	}
	revision := p.records[len(p.records)-1].Revision
	if p.Revision == 0 {
		return savePushBase(p.Directory, revision)
	}
	copies := workingCopies{pushChange: p.changeOf(p.nodes[0]), files: installation{archive: filepath.Join(p.Directory, "replaced")}}
	if p.edited != nil {
		p.Warn(fmt.Sprintf("your edited %s is now below %s", strings.Join(p.edited, " and "), copies.files.archive))
	}
	return copies.update(revision)
}

// HasReloaded reports whether Run has made any program load its file.
func (p *Push) HasReloaded() bool { return len(p.Steps()) > 0 }

// Outages returns what the clients have suffered since a time, or nil if no node can say.
func (p *Push) Outages(since time.Time) []control.ServiceOutage {
	var all Rollout
	for _, n := range p.nodes {
		if n.host.Status != nil {
			all.before = n.host.Status
			all.nodes = append(all.nodes, &n.node)
		}
	}
	return all.Outages(since)
}

// Close releases the nodes.
func (p *Push) Close() {
	for _, c := range p.connections {
		_ = c.ended() // it says only that the connection has ended
	}
}
