// Package state reads and writes the files of the state directory, without knowing what
// they mean. Writes are serialised, atomic and synced. A failed write is retried, a
// damaged file is set aside, and both are reported as faults.
package state

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"rhid/internal/sys/async"
	"rhid/internal/sys/beat"
)

const (
	retryInterval = 500 * time.Millisecond
	// stallLimit is how long a caller waits for the disk. A command must answer even if the disk hangs.
	stallLimit = 2 * time.Second
)

var errStalled = errors.New("the disk does not respond")

// Dir is a state directory. It is safe for concurrent use. Each file must be written
// through one Dir only.
type Dir struct {
	path    string
	replace func(path string, content []byte, mode os.FileMode, owner *Owner) error
	wake    chan struct{}
	writeMu sync.Mutex // held during a flush

	mu           sync.Mutex // never held during I/O, so a hung disk blocks neither Put nor Faults
	pending      []*pendingWrite
	faults       map[string]Fault // by path
	writingSince time.Time        // zero unless a file is being written
}

type pendingWrite struct {
	name    string
	content []byte
	mode    os.FileMode
}

// NewDir returns the state directory at path, which the first write creates. With an
// empty path nothing is stored.
func NewDir(path string) *Dir {
	return &Dir{path: path, replace: ReplaceFile, wake: make(chan struct{}, 1), faults: map[string]Fault{}}
}

// Path returns the path of a file in the directory.
func (d *Dir) Path(name string) string { return filepath.Join(d.path, name) }

// Put queues the new content of a file, without blocking. Files are written in queue
// order; a file that is already queued keeps its position.
func (d *Dir) Put(name string, content []byte, mode os.FileMode) {
	d.mu.Lock()
	defer d.mu.Unlock()
	w := &pendingWrite{name, content, mode}
	if i := slices.IndexFunc(d.pending, func(p *pendingWrite) bool { return p.name == name }); i >= 0 {
		d.pending[i] = w
	} else {
		d.pending = append(d.pending, w)
	}
	async.Signal(d.wake)
}

// Flush returns nil once every earlier Put is on disk. After an error the remaining
// writes stay queued, and Faults reports the cause until they succeed.
func (d *Dir) Flush() error {
	d.mu.Lock()
	idle := len(d.pending) == 0
	stalled := !d.writingSince.IsZero() && time.Since(d.writingSince) >= stallLimit
	d.mu.Unlock()
	if idle {
		d.clearFault(d.path)
		return nil
	}
	if !stalled {
		done := make(chan error, 1)
		go func() { done <- d.writePending() }()
		select {
		case err := <-done:
			return err
		case <-time.After(stallLimit):
		}
	}
	d.setFault(Fault{Path: d.path, Detail: fmt.Sprintf("state is kept in memory only: %v; check its storage", errStalled)})
	return errStalled
}

func (d *Dir) setWriting(since time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writingSince = since
}

func (d *Dir) writePending() error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	d.mu.Lock()
	batch := slices.Clone(d.pending)
	d.mu.Unlock()
	defer d.setWriting(time.Time{})
	for _, w := range batch {
		d.setWriting(time.Now())
		if err := d.WriteOnce(w.name, w.content, w.mode); err != nil {
			d.setFault(Fault{Path: d.path, Detail: fmt.Sprintf("state is kept in memory only: %v; free space or fix the permissions", err)})
			return err
		}
		d.mu.Lock()
		d.pending = slices.DeleteFunc(d.pending, func(p *pendingWrite) bool { return p == w })
		d.mu.Unlock()
	}
	d.clearFault(d.path)
	return nil
}

// WriteOnce writes a file immediately, with no retry and no fault. It is for content
// that must not be used unless it is on disk.
func (d *Dir) WriteOnce(name string, content []byte, mode os.FileMode) error {
	if d.path == "" {
		return nil
	}
	if info, err := os.Stat(d.path); err != nil || !info.IsDir() {
		if err := os.MkdirAll(d.path, 0o750); err != nil {
			return fmt.Errorf("make the state directory: %w", err)
		}
		if err := syncDir(filepath.Dir(d.path)); err != nil {
			return err
		}
	}
	return d.replace(d.Path(name), content, mode, nil)
}

// Run writes queued files, retries failed writes and clears resolved faults until ctx ends.
func (d *Dir) Run(ctx context.Context, phase beat.Phase) {
	for retry := phase.After(retryInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-d.wake:
		case <-retry:
			retry = phase.After(retryInterval)
			d.clearResolvedFaults()
		}
		_ = d.Flush() // reported by Faults
	}
}
