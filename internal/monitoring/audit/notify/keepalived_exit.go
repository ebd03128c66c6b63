package notify

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"
)

const (
	// keepalivedSearchInterval is the time between the searches of all processes, while none is keepalived's.
	keepalivedSearchInterval = 5 * time.Second
	// stopScriptTime is how long keepalived's last call may outlast keepalived, which does not wait for it.
	stopScriptTime = 2 * time.Second
)

// keepalivedWatch notices that the host's keepalived has ended.
type keepalivedWatch struct {
	processes  []string // their directories in /proc
	nextSearch time.Time
	endedAt    time.Time // zero once that is reported
}

// hasEnded reports each end once, when keepalived's last call is over.
func (w *keepalivedWatch) hasEnded(now time.Time) bool {
	wasRunning := len(w.processes) > 0
	if !wasRunning && !now.Before(w.nextSearch) {
		w.processes, _ = filepath.Glob("/proc/[0-9]*") //nolint:errcheck // the pattern is valid
		w.nextSearch = now.Add(keepalivedSearchInterval)
	}
	w.processes = slices.DeleteFunc(w.processes, func(dir string) bool { return !isKeepalivedProcess(dir) })
	if wasRunning && len(w.processes) == 0 {
		w.endedAt = now
	}
	if w.endedAt.IsZero() || now.Sub(w.endedAt) < stopScriptTime {
		return false
	}
	w.endedAt = time.Time{}
	return true
}

// isKeepalivedProcess leaves out a container's keepalived. Only root may read a process's namespace, but each has its own net/dev.
func isKeepalivedProcess(dir string) bool {
	if name, err := os.ReadFile(dir + "/comm"); err != nil || string(name) != "keepalived\n" {
		return false
	}
	own, ownErr := os.Stat("/proc/self/net/dev")
	other, otherErr := os.Stat(dir + "/net/dev")
	return ownErr == nil && otherErr == nil && os.SameFile(own, other)
}

// correctAfterKeepalived repeats each service's last call once keepalived has ended, because keepalived has then told the same script
// STOP or FAULT.
func (n *Notifier) correctAfterKeepalived(now time.Time) {
	if !n.keepalived.hasEnded(now) {
		return
	}
	for _, service := range slices.Sorted(maps.Keys(n.transitions)) {
		event := n.transitions[service]
		isQueued := slices.ContainsFunc(n.queue, func(a Alert) bool { return a.Service == service })
		if a := n.newAlert(&event); !isQueued && n.matchesFilters(&a) {
			n.queue = append(n.queue, a)
		}
	}
}
