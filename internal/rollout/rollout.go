package rollout

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"rhid/internal/api/control"
)

const (
	// settleTime is how long all must be well before the next step. A reset session or a falling check shows late.
	settleTime = 3 * time.Second
	// outageLimit is how long clients may be without a service before the change counts as harmful.
	outageLimit = 5 * time.Second
)

// Rollout is the operator's side. Call Prepare, then Run unless it is a dry run, and Close.
type Rollout struct {
	File    string
	NoCopy  bool          // the nodes have the files already
	Restart bool          // even if a reload would do
	Wait    time.Duration // for each drain, start and verification

	Connect func(netip.Addr) *exec.Cmd
	Report  func(node, text string)
	Waiting func(pending []string)

	nodes  []*node         // in the order of their steps
	before *control.Status // of any node; nil if none ran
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

// Run takes the steps. At the first harm it returns every node to its previous state.
func (r *Rollout) Run(ctx context.Context) error {
	if harm := r.takeSteps(ctx); harm != nil {
		if err := r.rollBack(); err != nil {
			return fmt.Errorf("%w\nthe rollback is incomplete: %w", harm, err)
		}
		return fmt.Errorf("%w\nevery node is back on its previous configuration", harm)
	}
	// All are told before any answer is awaited, so that a dying terminal cannot divide them.
	for _, n := range r.nodes {
		n.agent.send(request{Op: opCommit})
	}
	var errs []error
	for _, n := range r.nodes {
		if _, err := n.agent.receive(); err != nil {
			errs = append(errs, fmt.Errorf("node %s may roll back, so run the rollout again: %w", n.Node, err))
		}
	}
	return errors.Join(errs...)
}

func (r *Rollout) takeSteps(ctx context.Context) error {
	if r.before == nil {
		return r.startCluster(ctx)
	}
	for _, n := range r.nodes {
		if err := r.takeStep(ctx, n); err != nil {
			return fmt.Errorf("node %s: %w", n.Node, err)
		}
	}
	return nil
}

// startCluster starts all nodes together, because each waits for the others.
func (r *Rollout) startCluster(ctx context.Context) error {
	errs := make([]error, len(r.nodes))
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
		if err := r.verify(ctx, n, r.expect(n, nil)); err != nil {
			return fmt.Errorf("node %s: %w", n.Node, err)
		}
		r.Report(n.Node, "started and verified")
	}
	return nil
}

func (r *Rollout) takeStep(ctx context.Context, n *node) error {
	n.touched = true
	answer, err := n.agent.call(request{Op: opApply, Change: &n.change})
	switch {
	case err != nil:
		return err
	case n.Role == roleRemove:
		err = r.forgetDrain(n)
	case n.Role != roleCopy && answer.Note != noteUnchanged:
		err = r.verify(ctx, n, r.expect(n, n.host.Status))
		answer.Note += " and verified"
	}
	if err == nil {
		r.Report(n.Node, answer.Note)
	}
	return err
}

// forgetDrain clears the drain of a removed node, which would outlive it.
func (r *Rollout) forgetDrain(removed *node) error {
	i := slices.IndexFunc(r.nodes, func(n *node) bool { return n.Role == roleUpdate })
	_, err := r.nodes[i].agent.call(request{Op: opUndrain, Text: removed.Node})
	return err
}

// verify waits until an expectation has held for a while.
func (r *Rollout) verify(ctx context.Context, n *node, want *expectation) error {
	began := time.Now()
	lastBad, lastServed := began, began
	for {
		answer, err := n.agent.call(request{Op: opStatus})
		if err != nil {
			return err
		}
		outages, pending := want.unmet(answer.Status)
		now, all := time.Now(), slices.Concat(outages, pending)
		if len(outages) == 0 {
			lastServed = now
		}
		switch {
		case len(all) == 0 && now.Sub(lastBad) >= settleTime:
			return nil
		case len(all) == 0:
		case now.Sub(lastServed) > outageLimit, now.Sub(began) > r.Wait:
			const maxLines = 10
			return errors.New(strings.Join(all[:min(len(all), maxLines)], "\n  "))
		default:
			lastBad = now
			r.Waiting(all)
		}
		if !pause(ctx) {
			return ctx.Err()
		}
	}
}

func (r *Rollout) rollBack() (err error) {
	for _, n := range slices.Backward(r.nodes) {
		if !n.touched { // a file that the operator has edited there stays, as it is not in force
			continue
		}
		answer, failed := n.agent.call(request{Op: opRollBack})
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
