package haproxy

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rhid/internal/sys/beat"
)

// sampleInterval is the time between two samples, and the time for which a request must be unanswered before the first.
const sampleInterval = 50 * time.Millisecond

// watcher observes one HAProxy for all the checks of its runtime socket. While some of them wait for an answer, it samples the process's
// CPU time and the kernel's listeners, once for all. Each check then judges that sample by its own accept queues; see silence.go.
// Nothing is sampled while the socket answers.
type watcher struct {
	// dialTurn is held by the one request that waits for room in the socket's backlog.
	dialTurn chan struct{}
	// heardAt is when the last part of a shared reading arrived; nil before the first.
	heardAt atomic.Pointer[time.Time]

	// searchMu is held during a search for HAProxy's processes, so that the checks share it. It is taken before mu.
	searchMu   sync.Mutex
	searchedAt time.Time
	hasFound   atomic.Bool // Some search has found a process.

	// mu may be held while a silenceWatch is locked, but must not be taken by the holder of such a lock.
	mu          sync.Mutex
	workers     workerList
	waiting     map[*silenceWatch]bool // the checks that have no answer
	timer       *time.Timer            // starts the next sample; nil before the first request
	isScheduled bool                   // The timer is set, or a sample is being taken.
}

func newWatcher() *watcher {
	return &watcher{dialTurn: make(chan struct{}, 1), waiting: map[*silenceWatch]bool{}}
}

// awaitAnswer has a check sampled until HAProxy answers it, or until it is no longer probed.
func (w *watcher) awaitAnswer(check *silenceWatch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting[check] = true
	switch {
	case w.timer == nil:
		w.timer = time.AfterFunc(sampleInterval, w.sample)
	case !w.isScheduled:
		w.timer.Reset(sampleInterval)
	}
	w.isScheduled = true
}

// noteAnswer ends the sampling for a check, and remembers the process that has answered it.
func (w *watcher) noteAnswer(check *silenceWatch, worker workerProcess) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.workers = w.workers.with(worker)
	delete(w.waiting, check)
	if len(w.waiting) == 0 && w.isScheduled && w.timer.Stop() {
		w.isScheduled = false
	}
}

// noteProgress records that a part of the answer for all checks has arrived.
func (w *watcher) noteProgress() { w.heardAt.Store(new(time.Now())) }

// searchForWorkers finds the workers of a HAProxy whose socket has failed at failedAt, and so cannot name them. It searches again after
// workerSearchInterval, because a reload starts a new worker, and at once if the known workers have exited.
func (w *watcher) searchForWorkers(failedAt time.Time) {
	w.searchMu.Lock()
	defer w.searchMu.Unlock()
	isRecent := time.Since(w.searchedAt) < workerSearchInterval && w.knownWorkers().findRunning().pid != 0
	if isRecent || w.searchedAt.After(failedAt) {
		return
	}
	w.searchedAt = time.Now()
	found := findWorkers()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, worker := range found {
		w.workers = w.workers.with(worker)
		w.hasFound.Store(true)
	}
}

// hasFoundWorkers reports whether searchForWorkers is known to work on this host.
func (w *watcher) hasFoundWorkers() bool { return w.hasFound.Load() }

// knownWorkers returns the processes that have answered, or that a search has found. The list is never changed.
func (w *watcher) knownWorkers() workerList {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.workers
}

// sample passes one look at the process and its listeners to every check that waits.
func (w *watcher) sample() {
	defer w.scheduleNextSample()
	// The statistics of a large proxy take longer than sampleInterval. A proxy that is sending them has not stalled.
	if heardAt := w.heardAt.Load(); heardAt != nil && time.Since(*heardAt) < sampleInterval {
		return
	}
	w.mu.Lock()
	waiting := slices.Collect(maps.Keys(w.waiting))
	workers := w.workers
	w.mu.Unlock()

	began := time.Now() // The checks ask for listeners of this age, so the kernel lists them only once.
	worker := workers.findRunning()
	var running []*silenceWatch
	for _, check := range waiting {
		if hasRun := check.sample(began, worker); hasRun {
			running = append(running, check)
		}
	}
	// The search can be slow. It is made only while the process runs, so that it never delays the samples of a stall.
	for _, check := range running {
		check.searchForClient()
	}
}

func (w *watcher) scheduleNextSample() {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.waiting, func(check *silenceWatch, _ bool) bool { return !check.needsSamples() })
	w.isScheduled = len(w.waiting) > 0
	if w.isScheduled {
		// The watchers of several proxies sample at the same moments, so that they wake the daemon only once.
		w.timer.Reset(time.Until(beat.Phase(0).Next(time.Now(), sampleInterval)))
	}
}
