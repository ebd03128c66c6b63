package haproxy

import (
	"slices"
	"time"
)

// This file decides whether the servers of a backend are down although HAProxy's checks pass. It has no clock and no I/O.
//
// A failed client, or a request from another node, starts a test, in which rhid connects to the servers at the clients' port. They are down
// if that fails at every server of a port while no client's connection to them completes. The test then goes on until it shows the repair.
//
// HAProxy may connect from another address, or pass a firewall that stops rhid. So a failure counts only where rhid can reach the port of
// HAProxy's own check. If the server has no such second port, HAProxy's attempts must keep failing there too.

const (
	// A test that has passed is not repeated for passedPause, so that the clients cannot make rhid flood the servers.
	passedPause = time.Second
	// A failing test is repeated at each probe for quickTestTime, which covers the wait before a move, and then after each failingPause.
	quickTestTime = 5 * time.Second
	failingPause  = time.Second

	// retryPause outlasts HAProxy's pause before a retry.
	retryPause = 1500 * time.Millisecond
	// lastingFailure is how long HAProxy's own attempts must fail to prove a test that has no control. It outlasts a quick restart.
	lastingFailure = 2 * time.Second
	// longestAttempt is how long such a test waits for HAProxy's next failure. It outlasts the usual values of `timeout connect`.
	longestAttempt = 11 * time.Second
	// manyClients that have come without any failure for retryPause show that the servers work.
	manyClients = 5
)

// serverTest is the state of one backend's test. The zero value means that there is no suspicion.
type serverTest struct {
	beganAt     time.Time
	isRequested bool // Another node has found these servers down, so no client needs to fail here.
	notBefore   time.Time

	failures     map[string]*clientSeries // HAProxy's failed attempts since beganAt, by server
	failedAt     time.Time                // the latest of those
	laterClients uint64                   // the clients that have come since then

	failed    []testTarget // the servers of the ports at which the latest round has reached none
	downSince time.Time    // since when those servers count as down; zero if they do not
	isProven  bool         // That no longer depends on further failures of HAProxy.
}

func (t *serverTest) isRunning() bool { return !t.beganAt.IsZero() }

func (t *serverTest) findsDown() bool { return !t.downSince.IsZero() }

func (t *serverTest) begin(now time.Time) {
	if !t.isRunning() {
		t.beganAt = now
		t.failures = map[string]*clientSeries{}
	}
}

func (t *serverTest) end(now time.Time) { *t = serverTest{notBefore: now.Add(passedPause)} }

// request starts a test at once, whatever the counters say.
func (t *serverTest) request(now time.Time) {
	t.begin(now)
	t.isRequested = true
	t.notBefore = now
}

// observe takes the counters. They start a test if maySuspect is set, and end one if they show that the clients reach the servers.
func (t *serverTest) observe(r *reading, maySuspect bool, now time.Time) {
	areAnswered := r.answers > 0 && r.unopened == 0
	if r.hasFailures() && maySuspect && !areAnswered {
		t.begin(now)
	}
	if !t.isRunning() {
		return
	}
	t.laterClients += r.clients
	if r.hasFailures() {
		t.failedAt = now
		t.laterClients = 0
	}
	for _, server := range r.failingServers {
		if t.failures[server] == nil {
			t.failures[server] = new(clientSeries)
		}
		t.failures[server].add(1, now, longestAttempt)
	}
	areServed := t.laterClients >= manyClients && !t.failedAt.IsZero() && now.Sub(t.failedAt) >= retryPause
	if areAnswered || areServed {
		t.end(now)
	}
}

// isDue reports whether the next round should begin.
func (t *serverTest) isDue(now time.Time) bool { return t.isRunning() && !now.Before(t.notBefore) }

// record takes the result of a round.
func (t *serverTest) record(round *testRound, now time.Time) {
	if len(round.failed) == 0 {
		t.end(now)
		return
	}
	t.failed = round.failed
	if now.Sub(t.beganAt) >= quickTestTime {
		t.notBefore = now.Add(failingPause)
	}
}

// judge decides whether the servers that have failed the latest round are down. The function failsCheck tells which servers HAProxy is
// about to mark down by itself. That is left to HAProxy, unless another node has asked: it would take silence for working servers, and move
// the service here.
func (t *serverTest) judge(failsCheck func(server string) bool, now time.Time) {
	if len(t.failed) == 0 {
		return
	}
	isUnproven := func(target testTarget) bool {
		attempts := t.attemptsAt(target)
		return !target.hasControl() && !t.isRequested && attempts.lastAt.Sub(attempts.since) < lastingFailure
	}
	isDoubtful := func(target testTarget) bool {
		attempts := t.attemptsAt(target)
		return isUnproven(target) && (!attempts.hasSeveral() || now.Sub(attempts.lastAt) >= retryPause)
	}
	passesCheck := func(target testTarget) bool { return !failsCheck(target.server) }
	t.isProven = !slices.ContainsFunc(t.failed, isUnproven)
	switch {
	case slices.ContainsFunc(t.failed, isDoubtful):
		t.downSince = time.Time{}
		if now.Sub(t.failedAt) >= longestAttempt {
			t.end(now)
		}
	case !t.findsDown() && (t.isRequested || slices.ContainsFunc(t.failed, passesCheck)):
		t.downSince = now
	}
}

// attemptsAt returns HAProxy's own failed attempts at a server. With TLS they show nothing, because a client can make the handshake fail.
func (t *serverTest) attemptsAt(target testTarget) clientSeries {
	if attempts := t.failures[target.server]; attempts != nil && !target.usesTLS {
		return *attempts
	}
	return clientSeries{}
}
