package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/sys/async"
)

const (
	// settleTime is how long a node must stay healthy before the next step. A reset session or a failing check takes
	// time to show.
	settleTime = 3 * time.Second
	// outageLimit is how long clients may be without a service before the change counts as harmful.
	outageLimit = 5 * time.Second
	// usualTime is how long the first probes of a new VIP may take.
	usualTime = 10 * time.Second
)

// Rollout is the operator's side. Call Prepare, then Run unless it is a dry run, and Close.
type Rollout struct {
	File    string
	DryRun  bool
	NoCopy  bool          // the nodes have the files already
	Restart bool          // even if a reload would do
	Yes     bool          // the operator has given --yes
	Revert  bool          // the operator has asked for an earlier revision
	Wait    time.Duration // for each drain, start and verification

	Skip, ReplaceSecrets []string // names of nodes; ReplaceSecrets may also have site:NAME
	Who, Why             string   // for the history

	SSH     SSH
	Report  func(node, text string)
	Warn    func(text string)
	Waiting func(pending []string, status *control.Status) // status is the latest one, or nil if no daemon runs

	cfg    *config.Config
	files  []file
	salt   []byte
	sums   map[string]string // a cache of sumOf, by content
	nodes  []*node           // in the order of their steps
	last   *node             // the node that was verified last
	before *control.Status   // the status of any node before the rollout; nil if no daemon ran

	settle time.Duration // in place of settleTime, for tests

	fetched  bool     // the files come from rhid config fetch
	revision Revision // the one that is in force afterwards

	lacksOwnBase bool // Nothing records for certain what the files were derived from.
	isLatest     bool // The cluster has not changed since this file was last rolled out.

	unreached []string // new services and VIPs that do not work
	committed bool
}

// readLocal looks for a node's file under name beside the configuration, and then at its own path.
func (r *Rollout) readLocal(path, name string) ([]byte, error) {
	beside := filepath.Join(filepath.Dir(r.File), name)
	content, err := os.ReadFile(beside)
	if errors.Is(err, fs.ErrNotExist) {
		content, err = os.ReadFile(path)
	}
	if err != nil {
		return nil, fmt.Errorf("it needs %s; put that file at %s (%w)", path, beside, err)
	}
	return content, nil
}

// Run takes the steps. If a step fails or harms a service, it returns every node to its previous state.
func (r *Rollout) Run(ctx context.Context) error {
	if err := r.fetchSecrets(); err != nil {
		return fmt.Errorf("%w\nnothing was changed", err)
	}
	if harm := r.takeSteps(ctx); harm != nil {
		if ctx.Err() != nil {
			harm = errors.New("interrupted")
		}
		if err := r.rollBack(); err != nil {
			return fmt.Errorf("%w\nthe rollback is incomplete: %w", harm, err)
		}
		return fmt.Errorf("%w\nevery node is back on its previous configuration", harm)
	}
	if err := r.commit(); err != nil {
		return err
	}
	r.committed = true
	r.advanceBase()
	r.reportFailbacks()
	return r.shortcomings()
}

// IsCommitted reports that Run has put the file in force on every node, even if it has returned an error.
func (r *Rollout) IsCommitted() bool { return r.committed }

func (r *Rollout) commit() error {
	// Every node gets the commit before any answer is awaited, so that the death of this process cannot leave some
	// nodes committed and the others rolling back.
	for _, n := range r.nodes {
		n.agent.send(request{Op: opCommit})
	}
	var errs []error
	for _, n := range r.nodes {
		if answer, err := n.agent.receive(); err != nil {
			errs = append(errs, fmt.Errorf("node %s may roll back, so run the command again: %w", n.Node, err))
		} else if answer.Note != "" {
			r.Warn(n.Node + ": " + answer.Note)
		}
	}
	return errors.Join(errs...)
}

// reportFailbacks names the moves that are still to come.
func (r *Rollout) reportFailbacks() {
	if r.last == nil {
		return
	}
	returning := map[string][]string{}
	for i := range r.last.status.Services {
		if s := &r.last.status.Services[i]; s.Election != nil {
			for node := range s.Election.Returning {
				returning[node] = append(returning[node], s.Name)
			}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(returning)) {
		r.Report(node, "will take back "+shortList(returning[node])+" when its hold-down ends")
	}
}

func (r *Rollout) takeSteps(ctx context.Context) error {
	if r.before == nil {
		return r.startCluster(ctx)
	}
	for _, n := range r.nodes {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := r.takeStep(ctx, n); err != nil {
			return fmt.Errorf("node %s: %w", n.Node, err)
		}
	}
	if r.last == nil {
		return nil
	}
	before := serviceNames(unverifiedServices(r.last.status))
	if err := r.awaitAdditions(ctx); err != nil {
		return err
	}
	after := serviceNames(unverifiedServices(r.last.status))
	if verified := slices.DeleteFunc(before, func(name string) bool { return slices.Contains(after, name) }); len(verified) > 0 {
		r.Report(shortList(verified), "verified")
	}
	return nil
}

// startCluster starts all nodes together, because each waits for the others.
func (r *Rollout) startCluster(ctx context.Context) error {
	errs := make([]error, len(r.nodes))
	r.Waiting([]string{"the nodes are starting, and looking for each other"}, nil)
	var starts sync.WaitGroup
	for i, n := range r.nodes {
		n.touched = true
		starts.Go(func() { _, errs[i] = n.agent.call(request{Op: opApply, Change: &n.change}) })
	}
	starts.Wait()
	for i, n := range r.nodes {
		if errs[i] != nil {
			return fmt.Errorf("node %s: %w", n.Node, errs[i])
		}
	}
	for _, n := range r.nodes {
		if err := r.verify(ctx, n, r.expect(n)); err != nil {
			return fmt.Errorf("node %s: %w", n.Node, err)
		}
	}
	if err := r.awaitAdditions(ctx); err != nil {
		return err
	}
	for _, n := range r.nodes {
		r.Report(n.Node, "started"+r.verdict(n))
	}
	return nil
}

func describeUnverified(all []*control.Service) string {
	if len(all) == 0 {
		return " and verified"
	}
	text := "; no probe confirms " + shortList(serviceNames(all))
	if first := all[0]; first.Summary != "" {
		text += " (" + first.Name + ": " + first.Summary + ")"
	}
	return text
}

func (r *Rollout) takeStep(ctx context.Context, n *node) error {
	n.touched = true
	r.announceStep(n)
	answer, err := n.agent.call(request{Op: opApply, Change: &n.change})
	if err != nil {
		return err
	}
	switch {
	case n.Role == roleRemove:
		err = r.forgetDrain(n)
	case n.Role != roleCopy:
		err = r.verifyStep(ctx, n, &answer.Note)
	}
	if err == nil {
		r.Report(n.Node, answer.Note)
	}
	return err
}

// announceStep says what a slow step waits for, because the agent answers only when it has finished.
func (r *Rollout) announceStep(n *node) {
	status := r.before
	if r.last != nil {
		status = r.last.status
	}
	var awaited string
	switch {
	case n.Role == roleStart:
		awaited = " is starting"
	case n.Role == roleRemove, n.Drain:
		awaited = fmt.Sprintf(" hands its services over, for up to %s", r.Wait)
	case n.Restart:
		awaited = fmt.Sprintf(" hands its services over, for up to %s, and then restarts", r.Wait)
	default:
		return
	}
	r.Waiting([]string{n.Node + awaited}, status)
}

func (r *Rollout) verifyStep(ctx context.Context, n *node, note *string) (err error) {
	want := r.expect(n)
	if want.trusted, err = r.trustIdentity(n); err != nil || (*note == noteUnchanged && !want.trusted) {
		return err
	}
	if n.Drain {
		r.Report(n.Node, fmt.Sprintf("is drained and has the new secret; set it on its routers within %s, unless that is done", r.Wait))
	}
	if err := r.verify(ctx, n, want); err != nil {
		return err
	}
	*note += r.verdict(n)
	return nil
}

// forgetDrain clears the drain of a removed node, which would otherwise stay in the cluster.
func (r *Rollout) forgetDrain(removed *node) error {
	i := slices.IndexFunc(r.nodes, func(n *node) bool { return n.Role == roleUpdate })
	_, err := r.nodes[i].agent.call(request{Op: opUndrain, Text: removed.Node})
	return err
}

// verify waits until an expectation has held for a while. It also gives a node that has just started until the time limit to
// become able to take over, but does not fail for that.
func (r *Rollout) verify(ctx context.Context, n *node, want *expectation) error {
	began := time.Now()
	lastBad := began
	lastServed := began
	lastHarmless := began // Waiting for the node must not use up the time of a handover that begins meanwhile.
	for {
		answer, err := n.agent.call(request{Op: opStatus})
		if err != nil {
			return err
		}
		r.last = n
		n.status = answer.Status
		if broken := want.brokenSessions(answer.Status); broken != nil {
			return errors.New(firstLines(broken))
		}
		outages, pending := want.unmet(answer.Status)
		now := time.Now()
		all := slices.Concat(outages, pending)
		if len(outages) == 0 {
			lastServed = now
		}
		n.shortfall = want.shortfall(answer.Status)
		awaitsNode := !n.shortfall.isEmpty() && want.hasStarted(answer.Status) && now.Sub(began) <= r.Wait
		if (awaitsNode || want.isPush) && len(all) == 0 {
			lastHarmless = now
		}
		switch {
		case len(all) == 0 && !awaitsNode && now.Sub(lastBad) >= cmp.Or(r.settle, settleTime) && !now.Before(want.watchUntil):
			return nil
		case len(all) == 0 && !awaitsNode: // healthy, but not yet for settleTime
		case now.Sub(lastServed) > outageLimit, now.Sub(lastHarmless) > r.Wait:
			if want.isPush {
				return errors.New(firstLines(all))
			}
			return r.failedStep(n, append(all, n.shortfall.sentences()...))
		default:
			lastBad = now
			r.Waiting(slices.Concat(all, control.DescribeAwaitedObstacles(n.shortfall.obstacles), n.shortfall.sessions), answer.Status)
		}
		if !async.Sleep(ctx, pollInterval) {
			return ctx.Err()
		}
	}
}

// awaitAdditions waits for probes to reach the new services and VIPs. Those that are not reached are reported but not
// rolled back, because no existing client depends on them.
func (r *Rollout) awaitAdditions(ctx context.Context) error {
	want := r.expect(r.last)
	for began := time.Now(); ; {
		certain, doubtful := want.unreachedNew(r.last.status)
		waited := time.Since(began)
		nothingToAwait := certain == nil && (doubtful == nil || waited > usualTime)
		if nothingToAwait || waited > r.Wait {
			r.unreached = certain
			if doubtful != nil {
				r.Warn(firstLines(doubtful))
			}
			return nil
		}
		if waited > usualTime { // The likely causes would mislead while the first probes are still on their way.
			r.Waiting(certain, r.last.status)
		} else {
			r.Waiting([]string{fmt.Sprintf("no probe has reached the new VIPs yet; that may take up to %s", r.Wait)}, r.last.status)
		}
		if !async.Sleep(ctx, pollInterval) {
			return ctx.Err()
		}
		answer, err := r.last.agent.call(request{Op: opStatus})
		if err != nil {
			return fmt.Errorf("node %s: %w", r.last.Node, err)
		}
		r.last.status = answer.Status
	}
}

func firstLines(lines []string) string {
	const most = 10
	return strings.Join(lines[:min(len(lines), most)], "\n  ")
}

func (r *Rollout) rollBack() (err error) {
	for _, n := range slices.Backward(r.nodes) {
		if !n.touched { // a file that the operator has edited there stays, as it is not in force
			continue
		}
		answer, failed := n.agent.call(request{Op: opRollBack})
		if _, ok := errors.AsType[endedError](failed); ok {
			failed = errors.New("the connection has ended, so it undoes the change by itself; another rollout or push is refused until it has")
		}
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("node %s: %w", n.Node, failed))
			continue
		}
		r.Report(n.Node, strings.TrimSuffix("rolled back; "+answer.Note, "; "))
	}
	return err
}

// Close releases the nodes.
func (r *Rollout) Close() {
	for _, n := range r.nodes {
		if n.agent != nil {
			_ = n.agent.ended() // it says only that the connection has ended
		}
	}
}
