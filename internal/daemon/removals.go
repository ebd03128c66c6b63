package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/sys/prose"
	"rhid/internal/sys/state"
)

// maxNamedRemovals keeps a refusal short enough for an alarm.
const maxNamedRemovals = 5

// askStanding asks a peer for its standing. Gossip shows which configuration a peer runs, but not whether it is confirmed.
const (
	askStanding        = "standing"
	askStandingTimeout = 2 * time.Second
)

// removalError refuses a configuration whose removals nobody has confirmed.
type removalError struct {
	refused *config.Config
	named   string
}

func (e *removalError) Error() string {
	return fmt.Sprintf("it removes %s, and confirm_removals is on; correct the file, or run rhid reload --yes if that is meant", e.named)
}

// refuseRemovals returns an error if next needs a confirmation to replace from. It guards both a reload and a start.
func refuseRemovals(from, next *config.Config) *removalError {
	if !from.ConfirmRemovals {
		return nil
	}
	removals := config.Removals(from, next)
	if len(removals) == 0 {
		return nil
	}
	return &removalError{refused: next, named: prose.List(removals, maxNamedRemovals)}
}

// Guard returns an error if a start from file needs a confirmation that nobody has given.
func (g *LastGood) Guard(file *config.Config) error {
	if _, confirmed := file.ReadConfirmation(); confirmed {
		return nil
	}
	if from, err := config.ParseResolved(lastGoodFile, []byte(g.Text), nil); err == nil {
		if refusal := refuseRemovals(from, file); refusal != nil {
			return fmt.Errorf("the file was never confirmed: %w", refusal)
		}
	}
	if file.Written.Digest == g.Unconfirmed {
		return errors.New("the file was loaded with --confirm and never confirmed")
	}
	return nil
}

// ConfirmNextStart lets the next start of this host's daemon carry out the removals of cfg.
func ConfirmNextStart(cfg *config.Config) error {
	// The operator's command writes it as root, and the daemon must read it. It holds only a digest.
	return state.ReplaceFile(cfg.ConfirmationPath(), cfg.EncodeConfirmation(time.Time{}), 0o644, nil)
}

// dropConfirmation deletes the confirmation for the next start, which a configuration in force has used or superseded.
func dropConfirmation(cfg *config.Config) error {
	if _, err := os.Lstat(cfg.ConfirmationPath()); errors.Is(err, fs.ErrNotExist) {
		return nil // On a read-only disk, Remove fails even without a file.
	}
	return os.Remove(cfg.ConfirmationPath())
}

// guardRemovals refuses a reload that removes something while confirm_removals is in force, unless a request
// has confirmed that.
func (x *reloader) guardRemovals(ctx context.Context, from, next *model.Model) error {
	refusal := refuseRemovals(from.Config, next.Config)
	if refusal == nil {
		return nil
	}
	needsRestart := from.NeedsRestart(next)
	var hasYes, undoes bool
	err := x.inLoop(ctx, func() error {
		hasYes = slices.ContainsFunc(x.reading, func(q request) bool { return q.Yes })
		// Undoing a provisional reload removes only what was never confirmed, and must always be possible.
		undoes = next.Digest == x.confirmedConfig().Written.Digest
		if !hasYes && !undoes {
			x.markRefused(next)
		}
		return nil
	})
	switch {
	case err != nil, undoes:
		return err
	case !hasYes && needsRestart != nil:
		return fmt.Errorf("%w; also, %w", refusal, needsRestart)
	case !hasYes:
		return refusal
	case needsRestart != nil:
		outcome := "which is now confirmed for the next start"
		if err := ConfirmNextStart(next.Config); err != nil {
			outcome = "which could not be confirmed for the next start: " + err.Error()
		}
		return control.WithCode(fmt.Errorf("it removes %s, %s; %w", refusal.named, outcome, needsRestart), control.CodeNeedsRestart)
	}
	return nil
}

// confirmedConfig returns the configuration in force or, while that awaits confirmation, the one before it.
func (x *reloader) confirmedConfig() *config.Config {
	if x.rollback != nil {
		return x.rollback.to
	}
	return x.model().Config
}

// markRefused notes a refused file in the last good copy. Release 0.11.0 does not guard its start, but honours this
// mark, so a downgrade removes nothing. It could never confirm a file that needs a restart, so such a file gets none.
func (x *reloader) markRefused(refused *model.Model) {
	if x.model().NeedsRestart(refused) == nil {
		x.lastGood.save(x.confirmedConfig(), refused.Digest)
	}
}

// standing says which configuration a node has settled on.
type standing struct {
	Final   string `json:"final,omitempty"`   // the digest in force; empty while a rollback may still replace it
	Awaited string `json:"awaited,omitempty"` // the digest of the file that the start has refused for its removals
}

func (x *reloader) standing() standing {
	s := standing{Awaited: x.awaited}
	if x.rollback == nil && !time.Now().Before(x.undoableUntil) {
		s.Final = x.model().Digest
	}
	return s
}

func (x *reloader) answerStanding(ctx context.Context, _, _ string) ([]byte, error) {
	var s standing
	if err := x.inLoop(ctx, func() error { s = x.standing(); return nil }); err != nil {
		return nil, err
	}
	return json.Marshal(s)
}

// standingOf asks a live peer for its standing. It returns the zero value if there is no answer.
func (x *reloader) standingOf(ctx context.Context, peer *cluster.NodeView) standing {
	ctx, cancel := context.WithTimeout(ctx, askStandingTimeout)
	defer cancel()
	answer, err := x.cluster.Ask(ctx, peer.Name, askStanding, "")
	if err != nil && ctx.Err() == nil && !errors.Is(err, cluster.ErrUnanswered) && peer.State != nil {
		return standing{Final: peer.State.Digest} // The peer has refused the request, as 0.11.0 does, so rely on its gossip.
	}
	var s standing
	if err != nil || json.Unmarshal(answer, &s) != nil {
		return standing{}
	}
	return s
}

// awaitConfirmation runs after a start that has refused the file for its removals. It reloads that file once the peers
// run it, which means that an operator has confirmed it there, perhaps while this node was down.
func (d *Daemon) awaitConfirmation(ctx context.Context, file *config.Config) {
	x := d.reloader
	digest := file.Written.Digest
	awaits := func() bool {
		still := false
		_ = x.inLoop(ctx, func() error { still = x.awaited == digest; return nil }) // fails only when the daemon stops
		return still
	}
	_ = x.inLoop(ctx, func() error { // A file that gives no model cannot start either, so it needs no mark.
		refused, err := model.New(file, x.model().Self.Name, x.model().Next(nil))
		if err == nil && x.awaited == digest {
			x.markRefused(refused)
		}
		return err
	})
	for x.cluster != nil && awaits() {
		if peer := x.confirmingPeer(ctx, digest); peer != "" {
			if now, err := config.LoadAlone(x.file, x.node); err == nil && now.Written.Digest == digest {
				// A refusal is journalled, and raises the config alarm.
				_, _ = x.ReloadWith(ctx, control.ReloadRequest{Yes: true, Who: "rhid, as confirmed on " + peer})
			}
			return
		}
		select {
		case <-ctx.Done():
		case <-d.phase.After(tick):
		}
	}
}

// confirmingPeer returns a peer that has settled on a configuration, or "". Every other live peer must have done so
// too, or wait for the same file, because one peer's outdated file can equal a file that has lost its last lines.
func (x *reloader) confirmingPeer(ctx context.Context, digest string) (name string) {
	view := x.cluster.SparseView()
	peers := slices.DeleteFunc(view.Nodes, func(n cluster.NodeView) bool { return n.Name == view.Self || n.Liveness != cluster.Alive })
	runsIt := func(n cluster.NodeView) bool { return n.State != nil && n.State.Digest == digest }
	if view.Certainty == cluster.Settling || !slices.ContainsFunc(peers, runsIt) {
		return ""
	}
	for i := range peers {
		switch s := x.standingOf(ctx, &peers[i]); digest {
		case s.Final:
			name = peers[i].Name
		case s.Awaited:
		default:
			return ""
		}
	}
	return name
}
