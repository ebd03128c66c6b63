package haproxy

import (
	"context"
	"slices"
	"time"

	"rhid/checks"
)

// This file joins a backend's test to the probes: each probe takes the result of a round that has ended, and starts the next.

// targetsMaxAge is how soon a test that goes on notices a server's new address.
const targetsMaxAge = 5 * time.Second

// serverTester runs the test of one backend.
type serverTester struct {
	serverTest

	round      *testRound // the latest round of the present test, or nil
	isAwaited  bool       // Its result has not been taken yet.
	hasClients bool       // HAProxy has tried to connect a client since that round began.

	targets       map[string][]testTarget // by server
	targetsReadAt time.Time

	couldNotTestAt      time.Time
	lackedSourcePortsAt time.Time
}

// TestServers implements checks.ServerTester.
func (p *prober) TestServers(backend string) { p.requests.Store(backend, true) }

// takeRequests starts the tests that TestServers has asked for.
func (p *prober) takeRequests(backends []portBackend, now time.Time) {
	p.requests.Range(func(name, _ any) bool {
		p.requests.Delete(name)
		for _, backend := range backends {
			if name == backend.name || name == "" {
				p.historyOf(backend.name).tester.request(now)
			}
		}
		return true
	})
}

// advanceTest takes the result of a backend's round if that has ended, and starts the next round if one is due.
func (p *prober) advanceTest(ctx context.Context, backend portBackend, latest *reading, now time.Time) {
	t := &p.historyOf(backend.name).tester
	if !t.isRunning() {
		t.round = nil
		t.isAwaited = false
		return
	}
	t.hasClients = t.hasClients || latest.clients > 0 || latest.hasFailures()
	t.collectRound(now)
	t.judge(func(server string) bool {
		return slices.ContainsFunc(backend.servers, func(row statsRow) bool { return row.name == server && row.failing })
	}, now)
	if t.isAwaited || !t.isDue(now) {
		return
	}
	if now.Sub(t.targetsReadAt) >= targetsMaxAge && !p.readTargets(ctx, backend, t, now) {
		return
	}
	targets, canTest := targetsInUse(backend.backendStats, t.targets)
	if !canTest {
		t.couldNotTestAt = now
	}
	if targets == nil {
		t.end(now)
		return
	}
	t.startRound(context.WithoutCancel(ctx), p.testsFrom, targets)
}

func (t *serverTester) collectRound(now time.Time) {
	if !t.isAwaited {
		return
	}
	select {
	case <-t.round.done:
	default:
		return
	}
	t.isAwaited = false
	if t.round.cannotTest.Load() {
		t.couldNotTestAt = now
	}
	if t.round.lacksSourcePorts.Load() {
		t.lackedSourcePortsAt = now
	}
	t.record(t.round, now)
}

func (t *serverTester) startRound(ctx context.Context, from checks.Target, targets []testTarget) {
	next := &testRound{from: from, targets: targets, hasClients: t.hasClients, done: make(chan struct{})}
	if t.round != nil && len(t.failed) > 0 {
		next.known = t.round.known
		next.hasReachedControls = true
	}
	t.round = next
	t.isAwaited = true
	t.hasClients = false
	go next.run(ctx)
}

// readTargets asks HAProxy for the addresses of a backend's servers, and reports whether the test can go on. The statistics page has none.
func (p *prober) readTargets(ctx context.Context, backend portBackend, t *serverTester, now time.Time) bool {
	if p.statsReader.Socket != "" {
		s := p.askSocket(ctx, "show servers state "+backend.name)
		defer s.close()
		answer := s.readAll()
		if answer == nil {
			return false
		}
		t.targets = parseTestTargets(answer, p.clientPortsOf(backend))
	}
	t.targetsReadAt = now
	return true
}

// targetsInUse returns the targets of the servers to which HAProxy now sends clients. rhid can test either all of them, or none.
func targetsInUse(b *backendStats, byServer map[string][]testTarget) (targets []testTarget, canTest bool) {
	usesBackups := !slices.ContainsFunc(b.servers, func(row statsRow) bool { return row.active > 0 && row.takesClients() })
	for i := range b.servers {
		row := &b.servers[i]
		if !row.takesClients() || (row.active == 0 && !usesBackups) {
			continue
		}
		if byServer[row.name] == nil || b.unlisted.serving > 0 {
			return nil, false
		}
		targets = append(targets, byServer[row.name]...)
	}
	return targets, true
}
