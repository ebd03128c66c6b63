package haproxy

import (
	"context"
	"sync"
	"time"

	"rhid/checks"
	"rhid/internal/sys/beat"
)

// This file watches a HAProxy whose runtime socket does not answer. The accept queues of its services, and whether its process runs,
// tell a proxy that has stalled from one whose statistics are only lost. Nothing is sampled while the socket answers.

const (
	// sampleInterval is the time between two samples, and the time for which a request must be unanswered before the first.
	sampleInterval = 50 * time.Millisecond
	// samplingLimit ends the sampling of a check that is no longer probed. The next probe starts it again.
	samplingLimit = 10 * time.Second
	// clientSearchInterval is the time between two searches for a client, each of which may walk the kernel's whole table of sockets.
	clientSearchInterval = 5 * time.Second
)

// silenceWatch is the state that a check's probes share with its sampler. A reload of rhid passes it on to the next prober.
type silenceWatch struct {
	mu      sync.Mutex
	ports   checks.ClientPorts
	report  func(checks.Result) // takes a failure that is found between two results
	ctx     context.Context     //nolint:containedctx // It ends the sampler when the check is released.
	release context.CancelFunc

	workers    workerList
	askedAt    time.Time // when the latest probe began
	isAsked    bool      // That probe is still under way.
	isSilent   bool      // The latest result had no statistics.
	isSampling bool

	worker     runningWorker // at the latest sample
	signs      proxySigns    // what the samples of this silence have shown
	searchedAt time.Time     // when they last looked for a client

	stalls stallRule
	view   lastView
}

func newSilenceWatch(ports checks.ClientPorts) *silenceWatch {
	w := &silenceWatch{}
	w.ctx, w.release = context.WithCancel(context.Background())
	w.setPorts(ports)
	return w
}

func (w *silenceWatch) setPorts(ports checks.ClientPorts) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ports = ports
	w.stalls.singleStallCounts = ports.KeepsConnections()
}

func (w *silenceWatch) setReport(report func(checks.Result)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.report = report
}

// beginProbe notes a request for the statistics. The caller must stop the returned timer when the request has ended.
func (w *silenceWatch) beginProbe() *time.Timer {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.askedAt = time.Now()
	w.isAsked = true
	return time.AfterFunc(sampleInterval, w.sampleWhileSilent)
}

// answered takes the result of a probe that HAProxy has answered, and returns the check's result.
func (w *silenceWatch) answered(res checks.Result, worker workerProcess, load clientLoad) checks.Result {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	w.isAsked = false
	w.isSilent = false
	w.workers = w.workers.with(worker)
	w.worker = runningWorker{}
	w.signs = proxySigns{}
	w.searchedAt = time.Time{}
	w.stalls.endStall()
	w.view.regain(&res, load, now)
	return w.failIfStalled(res, now)
}

// unanswered takes the result of a probe that has got no statistics, and returns the check's result.
func (w *silenceWatch) unanswered(res checks.Result, socket string) checks.Result {
	// A probe that has timed out has been sampled meanwhile. If it waited for the kernel now, it would count as another failure.
	if res.Cause != checks.CauseTimeout {
		w.lookAtPorts()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	w.isAsked = false
	w.isSilent = w.signs.listens
	if w.isSilent {
		go w.sampleWhileSilent()
	} else {
		w.stalls.endStall()
	}
	signs := w.signs
	signs.socket = socket
	signs.pid = w.workers.findRunning().pid
	return w.failIfStalled(w.view.explain(res, signs, now), now)
}

func (w *silenceWatch) lookAtPorts() {
	w.mu.Lock()
	ports := w.ports
	w.mu.Unlock()
	_, listens := ports.Queue(time.Now())
	if listens { // Without a listener HAProxy has exited, and no time must be lost.
		w.searchForClient(ports)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.signs.listens = listens
}

// searchForClient finds out whether the ports have a client, and whose it is, unless that was done recently.
func (w *silenceWatch) searchForClient(ports checks.ClientPorts) {
	w.mu.Lock()
	isDue := time.Since(w.searchedAt) >= clientSearchInterval
	if isDue {
		w.searchedAt = time.Now()
	}
	w.mu.Unlock()
	if !isDue {
		return
	}
	client, found := ports.FindClient()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isAsked || w.isSilent {
		w.signs.hasClient = found
		w.signs.portsAreForeign = client.IsOpen && len(w.workers) > 0 && !w.workers.haveUser(client.Owner)
	}
}

// failIfStalled turns a result into a failure while the proxy must give way. The caller holds w.mu.
func (w *silenceWatch) failIfStalled(res checks.Result, now time.Time) checks.Result {
	if !w.stalls.givesWay(now) {
		return res
	}
	return checks.Result{Cause: checks.CauseTimeout, Detail: w.stalls.why, Stalled: true, NoProxy: true, Servers: res.Servers, PID: res.PID}
}

// sampleWhileSilent samples until HAProxy answers. It returns at once if another call is doing so.
func (w *silenceWatch) sampleWhileSilent() {
	w.mu.Lock()
	isRunning := w.isSampling
	w.isSampling = true
	w.mu.Unlock()
	if isRunning {
		return
	}
	// All checks sample at the same moments, so that they share one reading of the listeners.
	for due := time.Now(); w.continueSampling(); {
		w.sample(due)
		due = beat.Phase(0).Next(time.Now(), sampleInterval)
		select {
		case <-w.ctx.Done():
		case <-time.After(time.Until(due)):
		}
	}
}

func (w *silenceWatch) continueSampling() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	isProbed := w.isAsked || (w.isSilent && time.Since(w.askedAt) < samplingLimit)
	w.isSampling = isProbed && w.ctx.Err() == nil
	return w.isSampling
}

// sample looks at the accept queues and the process, and reports at once when the proxy must give way.
func (w *silenceWatch) sample(notBefore time.Time) {
	w.mu.Lock()
	ports := w.ports
	workers := w.workers
	w.mu.Unlock()
	waiting, listens := ports.Queue(notBefore)
	worker := workers.findRunning()

	w.mu.Lock()
	now := time.Now()
	gaveWay := w.stalls.givesWay(now)
	if w.isAsked || w.isSilent {
		w.signs.listens = listens
		w.record(waiting, worker, now)
	}
	isRunning := w.signs.ranAt.Equal(now)
	failure := w.failIfStalled(checks.Result{}, now)
	report := w.report
	w.mu.Unlock()
	if failure.Stalled && !gaveWay && report != nil {
		failure.Start = now
		report(failure) // It locks the Runner, which may be waiting for w.mu.
	}
	if isRunning && listens { // The samples of a stall are never delayed by this.
		w.searchForClient(ports)
	}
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
	w.stalls.observe(proxySample{at: now, waiting: waiting, hasRun: hasRun, isAsked: w.isAsked, isUnreadable: w.view.isLost})
}
