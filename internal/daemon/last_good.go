package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"rhid/internal/config"
	"rhid/internal/sys/state"
)

const lastGoodFile = "last-good.json"

// probation is how long a new last good copy can be taken back. It is long enough for the first results of the health
// checks and probes, which may reach code that accepting the configuration did not.
const probation = time.Minute

// LastGood is the stored copy of the last configuration that a node accepted.
type LastGood struct {
	Node string `json:"node"`
	Text string `json:"text"` // with includes and variables resolved

	// The digests are those of the original files, so that peers see no difference.
	Digest string            `json:"digest"`
	Shared map[string]string `json:"shared"`

	Unconfirmed string `json:"unconfirmed,omitempty"` // digest of a later configuration that was never confirmed
}

// ReadLastGood reads the copy in dir.
func ReadLastGood(dir string) (LastGood, error) {
	path := filepath.Join(dir, lastGoodFile)
	data, err := os.ReadFile(path)
	if err != nil {
		return LastGood{}, err
	}
	var saved LastGood
	if err := json.Unmarshal(data, &saved); err != nil {
		return LastGood{}, fmt.Errorf("%s: %w", path, err)
	}
	return saved, nil
}

// Load parses the copy and verifies that its node can start from it.
func (g *LastGood) Load() (*config.Config, error) {
	cfg, err := config.ParseResolved(lastGoodFile, []byte(g.Text), config.ReadFile)
	if err != nil {
		return nil, err
	}
	cfg.Written.Digest = g.Digest
	cfg.Written.Shared = g.Shared
	return cfg, Preflight(cfg, g.Node, false)
}

// lastGoodStore writes the copy of the last good configuration. A nil store writes nothing.
type lastGoodStore struct {
	dir     *state.Dir
	node    string
	log     *slog.Logger
	pending atomic.Pointer[lastGoodUpdate]

	pendingConfirmation atomic.Pointer[config.Config]

	mu         sync.Mutex // orders the writes, and guards the fields below
	replaced   *LastGood  // the copy of the previous configuration; nil if this process has not replaced one
	replacedAt time.Time
}

type lastGoodUpdate struct {
	cfg         *config.Config
	unconfirmed string
}

// openLastGood returns the store, or nil if the options name no directory for it.
func openLastGood(opts *Options, stateDir *state.Dir) *lastGoodStore {
	if opts.LastGoodDir == "" {
		return nil
	}
	dir := state.NewDir(opts.LastGoodDir)
	if dir.Path(lastGoodFile) == stateDir.Path(lastGoodFile) {
		dir = stateDir // the state directory retries failed writes, and raises the disk alarm
	}
	return &lastGoodStore{dir: dir, node: opts.Node, log: opts.Log}
}

// recordStartupConfig saves a good file as the last good copy, or raises the config alarm for a broken file. It runs
// before the event loop starts.
func (x *reloader) recordStartupConfig(cfg *config.Config, fileError error) {
	x.warnOfSecrets(cfg)
	if fileError == nil {
		if confirmation, confirmed := cfg.ReadConfirmation(); confirmed {
			x.undoableUntil = confirmation.UndoableUntil
			x.orphaned = findOrphans(x.model(), x.overrides())
		}
		go x.keepOnceRunning(cfg)
		return
	}
	logPanic(x.log, fileError)
	x.lastErr = fmt.Sprintf("started from the last good configuration: %v", fileError)
	if removal, ok := errors.AsType[*removalError](fileError); ok { // its text has the correction
		x.awaited = removal.refused.Written.Digest
	} else {
		x.lastErr += "; correct the file and run rhid reload"
	}
	x.log.Error("started from the last good configuration", "error", fileError)
}

// keepOnceRunning saves the startup configuration once the event loop has completed its first turn. A file with which
// the daemon does not get that far must not replace the copy that the next start needs.
func (x *reloader) keepOnceRunning(cfg *config.Config) {
	if x.lastGood == nil { // Otherwise the confirmation stays until the copy is written.
		if err := dropConfirmation(cfg); err != nil {
			x.log.Error("the confirmation of this start was not deleted", "error", err)
		}
		return
	}
	_ = x.inLoop(context.Background(), func() error { // fails only when the daemon stops
		if x.model().Config == cfg { // a reload that came first has decided what to keep
			x.lastGood.save(cfg, "")
		}
		return nil
	})
}

// save writes cfg as the last good copy, in the background, because rendering a large configuration would delay
// failovers.
func (s *lastGoodStore) save(cfg *config.Config, unconfirmed string) {
	if s != nil {
		s.pendingConfirmation.Store(nil)
		s.pending.Store(&lastGoodUpdate{cfg: cfg, unconfirmed: unconfirmed})
		go s.flush()
	}
}

// confirm lets the next start use a configuration that is in force, but does not replace the copy because its checks fail.
func (s *lastGoodStore) confirm(cfg *config.Config) {
	if s != nil {
		s.pendingConfirmation.Store(cfg)
		go s.flush()
	}
}

// flush returns once the latest save has been written.
func (s *lastGoodStore) flush() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if update := s.pending.Swap(nil); update != nil {
		if err := Contain(func() error { return s.write(update) }); err != nil {
			s.log.Error("the last good configuration was not saved", "error", err)
			logPanic(s.log, err)
		}
	}
	if cfg := s.pendingConfirmation.Swap(nil); cfg != nil {
		if err := ConfirmNextStart(cfg); err != nil {
			s.log.Error("the configuration was not confirmed for the next start", "error", err)
		}
	}
}

func (s *lastGoodStore) write(update *lastGoodUpdate) error {
	written := update.cfg.Written
	if old, err := ReadLastGood(filepath.Dir(s.dir.Path(lastGoodFile))); err == nil && old.Digest != written.Digest {
		old.Unconfirmed = "" // it spoke of a file that has now been accepted or replaced
		s.replaced = &old
		s.replacedAt = time.Now()
	}
	s.dir.PutJSON(lastGoodFile, LastGood{
		Node: s.node, Text: config.Text(update.cfg), Digest: written.Digest, Shared: written.Shared, Unconfirmed: update.unconfirmed,
	})
	if err := s.dir.Flush(); err != nil {
		return err
	}
	return dropConfirmation(update.cfg)
}

// takeBack restores the previous copy if the present one is still on probation. The event loop calls it when it
// crashes. If the file then makes a start crash too, there is still another configuration to fall back to.
func (s *lastGoodStore) takeBack() {
	if s == nil {
		return
	}
	s.flush()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.replaced == nil || time.Since(s.replacedAt) > probation {
		return
	}
	s.dir.PutJSON(lastGoodFile, s.replaced)
	if err := s.dir.Flush(); err != nil {
		s.log.Error("the previous last good configuration was not restored", "error", err)
	}
}
