package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

// This file prepares a push. Nothing here changes a file.

// pushLimitPerNode bounds a step, including the waits for HAProxy and the standby probes.
const pushLimitPerNode = 3 * time.Minute

// RefusedError says that the files cannot be pushed as they are.
type RefusedError struct{ error }

// Prepare locks the nodes that it can reach, has them validate the files, and puts them in order.
func (p *Push) Prepare(context.Context) (err error) {
	p.driver = Rollout{Report: p.Report, Warn: p.Warn, Waiting: func([]string, *control.Status) {}, Wait: outageLimit}
	p.cfg, err = config.LoadAlone(p.File, p.Host)
	if err != nil {
		return err
	}
	if err := p.readDirectory(); err != nil {
		return RefusedError{err}
	}
	if err := p.connect(); err != nil || len(p.nodes) == 0 {
		return err
	}
	if err := p.checkLosses(); err != nil {
		return RefusedError{err}
	}
	for _, warning := range p.files.warnings() {
		p.Warn(warning)
	}
	p.planRecords(time.Now())
	if p.Revision != 0 {
		copies := workingCopies{pushChange: p.changeOf(p.nodes[0])}
		p.edited = copies.edited(p.records[0].Files, p.filesOf)
	}
	for _, name := range fileSet(p.records[0].Files).abandonedBy(p.files) {
		p.Warn(fmt.Sprintf("the last push had %s, and this one does not; the nodes keep that file as it is", name))
	}
	if err := p.previewAll(); err != nil {
		return RefusedError{err}
	}
	slices.SortStableFunc(p.nodes, func(a, b *pushNode) int {
		return cmp.Or(cmp.Compare(a.state.Sessions, b.state.Sessions), cmp.Compare(a.activeServices(), b.activeServices()))
	})
	return p.rehearse()
}

func (p *Push) readDirectory() (err error) {
	p.monitor, err = readMonitor(p.Directory)
	if err != nil || p.Revision != 0 {
		return err
	}
	p.files, err = readFileSet(p.Directory, sitesOf(p.cfg))
	if err != nil {
		return err
	}
	p.modes = readModes(p.Directory, p.files)
	return p.files.checkNames(p.Directory, sitesOf(p.cfg))
}

// connect goes on past a node that it cannot reach, so that a repair can be pushed while a host is down.
func (p *Push) connect() error {
	for i := range p.cfg.Nodes {
		listed := &p.cfg.Nodes[i]
		n := &pushNode{site: listed.Site, isOwn: isOwn(listed.Address.String())}
		n.Node = listed.Name
		n.address = listed.Address
		err := p.inspect(n)
		if n.agent != nil {
			p.connections = append(p.connections, n.agent)
		}
		switch {
		case err != nil && n.host != nil && n.host.IsBusy:
			return fmt.Errorf("node %s: %w", n.Node, err)
		case err != nil:
			p.miss(n.Node, err.Error())
		default:
			p.nodes = append(p.nodes, n)
		}
	}
	return nil
}

// inspect starts a node's agent. It lends this program to a node that has no rhid.
func (p *Push) inspect(n *pushNode) error {
	start := func(ssh SSH) (err error) {
		n.agent, err = ssh.connect(n.Node)
		if err != nil {
			return err
		}
		answer, err := n.agent.call(request{Op: opInspect, Salt: []byte{0}})
		n.host = answer.Host
		return err
	}
	err := start(p.SSH)
	if p.SSH.lacksAgent(err) {
		lending := p.SSH
		lending.lendsProgram = true
		err = start(lending)
	}
	if err != nil {
		return err
	}
	answer, err := n.agent.call(request{Op: opPushState, Push: p.changeOf(n), Revision: p.Revision})
	n.state = answer.PushState
	return err
}

// checkLosses also fetches the files of a revision that the operator has asked for, which is meant to undo what came after it.
func (p *Push) checkLosses() error {
	if p.Revision != 0 {
		i := slices.IndexFunc(p.nodes, func(n *pushNode) bool { return n.state.Requested != nil })
		if i < 0 {
			return fmt.Errorf("no node has revision %d; the latest is %d, and each node keeps %d", p.Revision, p.newest().state.Last.Number,
				keptRevisions)
		}
		p.files = p.nodes[i].state.Requested
		if err := p.files.checkSites(sitesOf(p.cfg)); err != nil {
			return fmt.Errorf("revision %d: %w", p.Revision, err)
		}
	} else if err := p.checkNotStale(); err != nil {
		return err
	}
	if p.Overwrite {
		return nil
	}
	if p.Revision == 0 {
		if err := p.checkKeepsColleaguesWork(time.Now()); err != nil {
			return err
		}
	}
	return p.checkNoEdits()
}

// filesOf returns the files of a revision, or nil if no node has them.
func (p *Push) filesOf(revision int) fileSet {
	for _, n := range p.nodes {
		answer, err := n.agent.call(request{Op: opPushState, Push: p.changeOf(n), Revision: revision})
		if err == nil && answer.PushState.Requested != nil {
			return answer.PushState.Requested
		}
	}
	return nil
}

// planRecords chooses the revisions for the history: the new files, and before them those of a push that has left no record.
func (p *Push) planRecords(now time.Time) {
	last := p.newest().state.Last
	if found := p.unrecordedPush(); last.Number == 0 && found != nil {
		last = storedRevision{Number: 1, Time: now, Why: "found running", Hash: hashOf(found), Files: found}
	}
	if last.Files != nil {
		p.records = []storedRevision{last}
	}
	isTaken := slices.ContainsFunc(p.nodes, func(n *pushNode) bool {
		return n.state.Last.Number == last.Number && n.state.Last.Files != nil && !p.files.equal(n.state.Last.Files)
	})
	if isTaken || !p.files.equal(last.Files) {
		revision := Revision{Number: last.Number + 1, Time: now, Who: p.Who, Hash: hashOf(p.files)}
		p.records = append(p.records, storedRevision{Revision: revision, Files: p.files})
	}
}

// previewAll has the nodes validate their files, because the operator's machine may have neither nft nor HAProxy. A file is refused if
// no node that would get it accepts it. Otherwise the fault is taken to be that of the objecting node, which is left out.
func (p *Push) previewAll() error {
	p.keepNodes(p.preview)
	for _, n := range p.nodes {
		acceptsSameFiles := func(other *pushNode) bool {
			return other.result.Obstacle == "" && p.files.proxyName(other.site) == p.files.proxyName(n.site)
		}
		if !slices.ContainsFunc(p.nodes, acceptsSameFiles) {
			return fmt.Errorf("node %s: %s", n.Node, n.result.Obstacle)
		}
	}
	p.keepNodes(func(n *pushNode) error {
		if n.result.Obstacle != "" {
			return errors.New(n.result.Obstacle)
		}
		return nil
	})
	return nil
}

// keepNodes leaves out the nodes that fail a test, and reports them as missed.
func (p *Push) keepNodes(test func(*pushNode) error) {
	p.nodes = slices.DeleteFunc(p.nodes, func(n *pushNode) bool {
		err := test(n)
		if err != nil {
			p.miss(n.Node, err.Error())
		}
		return err != nil
	})
}

// preview asks a node what its step would do.
func (p *Push) preview(n *pushNode) error {
	answer, err := n.agent.call(request{Op: opPushPreview, Push: p.changeOf(n)})
	n.result = answer.PushResult
	return err
}

// sharesDirectory reports whether the nodes keep copies of the operator's directory, so that root can work on any of them.
// The directory of another user or of a jump host is not root's to create there.
func (p *Push) sharesDirectory() bool {
	return os.Geteuid() == 0 && slices.ContainsFunc(p.cfg.Nodes, func(n config.Node) bool { return isOwn(n.Address.String()) })
}

func (p *Push) changeOf(n *pushNode) *pushChange {
	return &pushChange{
		Directory: p.Directory, Sites: sitesOf(p.cfg), Site: n.site, KeepsNoCopies: n.isOwn || !p.sharesDirectory(),
		Files: p.files, Modes: p.modes, Lists: p.lists(), Force: p.Force, Record: p.records,
		Limit: time.Duration(len(p.cfg.Nodes)) * pushLimitPerNode,
	}
}

func (p *Push) lists() []file {
	var names []byte
	for i := range p.cfg.Nodes {
		names = fmt.Appendln(names, p.cfg.Nodes[i].Name)
	}
	lists := []file{{Path: nodeListName, Content: names}}
	if p.monitor != "" {
		lists = append(lists, file{Path: monitorName, Content: []byte(p.monitor + "\n")})
	}
	return lists
}

// Difference lists the lines that the push changes, or returns "".
func (p *Push) Difference() string {
	if _, replaces := p.Previous(); replaces {
		previous := fileSet(p.records[0].Files)
		abandoned := previous.abandonedBy(p.files)
		replaced := slices.DeleteFunc(slices.Clone(previous), func(f file) bool { return slices.Contains(abandoned, f.Path) })
		return differenceOfSets(replaced, p.files)
	}
	return ""
}

// Previous returns the number of the revision that the push replaces, if it replaces one.
func (p *Push) Previous() (number int, found bool) {
	if len(p.records) < 2 {
		return 0, false
	}
	return p.records[0].Number, true
}

// Steps lists the reloads that are due, in their order.
func (p *Push) Steps() (steps []Step) {
	for _, n := range p.nodes {
		for _, action := range p.describeLoads(n, "would load") {
			steps = append(steps, Step{Node: n.Node, Action: action})
		}
	}
	return steps
}

func (p *Push) describeLoads(n *pushNode, verb string) (loads []string) {
	if n.result.LoadsFirewall {
		loads = append(loads, "nftables "+verb+" "+firewallName)
	}
	if n.result.LoadsProxy {
		loads = append(loads, "HAProxy "+verb+" "+p.files.proxyName(n.site))
	}
	return loads
}
