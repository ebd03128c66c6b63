package haproxy

import (
	"sync"
	"time"

	"rhid/checks"
)

// This file judges a HAProxy whose runtime socket does not answer. The accept queues of its services, and whether its process runs,
// tell a proxy that has stalled from one whose statistics are only lost. The samples come from the watcher.

const (
	// samplingLimit ends the sampling of a check that is no longer probed. The next probe starts it again.
	samplingLimit = 10 * time.Second
	// clientSearchInterval is the time between two searches for a client, which may walk the kernel's whole table of sockets.
	clientSearchInterval = 5 * time.Second
)

// silenceWatch is the state that one check's probes share with the watcher. A reload of rhid passes it on to the next prober.
type silenceWatch struct {
	watcher *watcher

	mu         sync.Mutex
	ports      checks.ClientPorts
	report     func(checks.Result) // takes a failure that is found between two results
	isReleased bool

	askedAt  time.Time // when the latest probe began
	isAsked  bool      // That probe is still under way.
	isSilent bool      // The latest result had no statistics.

	worker     runningWorker // at the latest sample
	signs      proxySigns    // what the samples of this silence have shown
	searchedAt time.Time     // when they last looked for a client

	stalls stallRule
	view   lastView
}

func newSilenceWatch(watcher *watcher, ports checks.ClientPorts) *silenceWatch {
	w := &silenceWatch{watcher: watcher}
	w.setPorts(ports)
	return w
}

// release ends the sampling for good.
func (w *silenceWatch) release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isReleased = true
}

func (w *silenceWatch) clientPorts() checks.ClientPorts {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ports
}

func (w *silenceWatch) setPorts(ports checks.ClientPorts) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ports = ports
}

func (w *silenceWatch) setReport(report func(checks.Result)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.report = report
}

// beginProbe notes a request for the statistics. A call of answered or unanswered must follow.
func (w *silenceWatch) beginProbe() {
	w.mu.Lock()
	w.askedAt = time.Now()
	w.isAsked = true
	w.mu.Unlock()
	w.watcher.awaitAnswer(w)
}

// answered takes the result of a probe that HAProxy has answered, and returns the check's result.
func (w *silenceWatch) answered(res checks.Result, worker workerProcess, load clientLoad) checks.Result {
	w.watcher.noteAnswer(w, worker)
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	w.isAsked = false
	w.isSilent = false
	w.worker = runningWorker{}
	w.signs = proxySigns{}
	w.searchedAt = time.Time{}
	w.stalls.endStall()
	w.view.regain(&res, load, now)
	return w.failIfStalled(res, now)
}

// unanswered takes the result of a probe that has got no statistics, and returns the check's result. The checks that share a
// request pass the same time for its end, so that one reading of the listeners serves them all.
func (w *silenceWatch) unanswered(res checks.Result, socket string, endedAt time.Time) checks.Result {
	// A probe that has timed out has been sampled meanwhile. If it waited for the kernel now, it would count as another failure.
	if res.Cause != checks.CauseTimeout {
		w.lookAtPorts(endedAt, lacksSocket(&res))
	}
	worker := w.watcher.knownWorkers().findRunning()
	isFindable := w.watcher.hasFoundWorkers()
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	w.isAsked = false
	w.isSilent = w.signs.listens
	if !w.isSilent {
		w.stalls.endStall()
	}
	signs := w.signs
	signs.socket = socket
	signs.pid = worker.pid
	signs.isFindable = isFindable
	if lacksSocket(&res) && signs.listens {
		signs.socketFault = inspectSocket(socket, res.Cause)
	}
	return w.failIfStalled(w.view.explain(res, signs, now), now)
}

func (w *silenceWatch) lookAtPorts(refusedAt time.Time, needsSearch bool) {
	_, listens := w.clientPorts().Queue(refusedAt)
	if listens && needsSearch {
		w.watcher.searchForWorkers(refusedAt)
	}
	if listens { // Without a listener HAProxy has exited, and no time must be lost.
		w.searchForClient()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.signs.listens = listens
}

// searchForClient finds out whether the ports have a client, and whose it is, unless that was done recently.
func (w *silenceWatch) searchForClient() {
	w.mu.Lock()
	isDue := time.Since(w.searchedAt) >= clientSearchInterval
	if isDue {
		w.searchedAt = time.Now()
	}
	w.mu.Unlock()
	if !isDue {
		return
	}
	client, found := w.clientPorts().FindClient()
	workers := w.watcher.knownWorkers()
	isForeign := client.IsOpen && len(workers) > 0 && !workers.haveUser(client.Owner)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isAsked || w.isSilent {
		w.signs.hasClient = found
		w.signs.portsAreForeign = isForeign
	}
}

// failIfStalled turns a result into a failure while the proxy must give way. The caller holds w.mu.
func (w *silenceWatch) failIfStalled(res checks.Result, now time.Time) checks.Result {
	if !w.stalls.givesWay(now) {
		return res
	}
	return checks.Result{
		Cause: checks.CauseTimeout, Detail: w.stalls.why, Stalled: true, NoProxy: true, Indirect: !w.stalls.isHung,
		Servers: res.Servers, PID: res.PID,
	}
}

// needsSamples reports whether the check is still probed, and has no answer.
func (w *silenceWatch) needsSamples() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	isProbed := w.isAsked || (w.isSilent && time.Since(w.askedAt) < samplingLimit)
	return isProbed && !w.isReleased
}

// sample adds the check's accept queues to the watcher's look at the process. It reports at once when the proxy must give way, and again
// when its stall has become a certain hang. The result says whether the proxy listens, and has run since the previous sample.
func (w *silenceWatch) sample(began time.Time, worker runningWorker) (hasRun bool) {
	waiting, listens := w.clientPorts().Queue(began)

	w.mu.Lock()
	// The sample may have been due for another check, and be too early to say anything about this one's request.
	isOverdue := w.isAsked && began.Sub(w.askedAt) >= sampleInterval/2
	if w.isReleased || (!isOverdue && !w.isSilent) {
		w.mu.Unlock()
		return false
	}
	before := w.failIfStalled(checks.Result{}, began)
	w.signs.listens = listens
	w.record(waiting, worker, began)
	hasRun = w.signs.ranAt.Equal(began)
	failure := w.failIfStalled(checks.Result{}, began)
	report := w.report
	w.mu.Unlock()

	isNews := !before.Stalled || (before.Indirect && !failure.Indirect)
	if failure.Stalled && isNews && report != nil {
		failure.Start = began
		report(failure) // It locks the Runner, which may be waiting for w.mu.
	}
	return hasRun && listens
}

// record adds a sample. The caller holds w.mu.
func (w *silenceWatch) record(waiting int, worker runningWorker, now time.Time) {
	hasRun := worker.pid == w.worker.pid && worker.cpuTime > w.worker.cpuTime
	w.worker = worker
	if hasRun {
		w.signs.ranAt = now
	}
	switch {
	case waiting == 0:
		w.signs.waitingSince = time.Time{}
	case w.signs.waitingSince.IsZero():
		w.signs.waitingSince = now
	}
	w.stalls.singleStallCounts = w.ports.KeepsConnections()
	w.stalls.observe(proxySample{at: now, waiting: waiting, hasRun: hasRun, isAsked: w.isAsked, isUnreadable: w.view.isLost})
}
