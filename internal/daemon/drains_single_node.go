package daemon

import (
	"slices"
	"sync"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/sys/state"
)

const (
	drainsFile     = "drains.json"
	drainsCopyFile = "drains.json.copy" // a single node has no peer to recover a damaged file from
)

// singleNodeDrainStore holds the drains of a single node, which has no cluster to store them.
// Its methods are safe for concurrent use and do not wait for the disk.
type singleNodeDrainStore struct {
	dir  *state.Dir
	node string

	mu     sync.Mutex
	drains []cluster.Intent
}

// loadDrains reads the stored drains, from the copy if the file is damaged.
func loadDrains(dir *state.Dir) (drains []cluster.Intent, found bool) {
	drains, result := state.LoadJSON[[]cluster.Intent](dir, drainsFile)
	copied, copyResult := state.LoadJSON[[]cluster.Intent](dir, drainsCopyFile)
	switch {
	case result == state.Damaged && copyResult == state.Loaded:
		dir.PutJSON(drainsFile, copied)
		return copied, true
	case result == state.Loaded && !slices.EqualFunc(drains, copied, sameDrain):
		dir.PutJSON(drainsCopyFile, drains) // release 33e8ab0 does not update the copy
	}
	return drains, result == state.Loaded
}

func saveSingleNodeDrains(dir *state.Dir, drains []cluster.Intent) {
	dir.PutJSON(drainsFile, drains)
	dir.PutJSON(drainsCopyFile, drains)
}

// sameDrain reports whether a and b come from the same command.
func sameDrain(a, b cluster.Intent) bool {
	return a.Kind == b.Kind && a.Subject == b.Subject && a.Set.Equal(b.Set)
}

// intents returns the drains, expired ones included.
func (s *singleNodeDrainStore) intents() []cluster.Intent {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.drains)
}

// apply sets or clears a drain and queues the write.
func (s *singleNodeDrainStore) apply(i control.Intent, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drains = slices.DeleteFunc(s.drains, func(d cluster.Intent) bool { return d.Subject == i.Subject })
	if !i.Clear {
		drain := cluster.Intent{Kind: i.Kind, Subject: i.Subject, Who: i.Who, Why: i.Why, For: time.Duration(i.For), Node: s.node, Set: now}
		if drain.For > 0 {
			drain.Until = now.Add(drain.For)
		}
		s.drains = append(s.drains, drain)
	}
	saveSingleNodeDrains(s.dir, s.drains)
}
