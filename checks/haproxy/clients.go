package haproxy

import (
	"slices"
	"time"

	"rhid/checks"
)

// This file finds the clients that HAProxy has accepted, and cannot connect to a server.
//
// The column econ alone is not enough. It counts a client only after the last retry, which may take ten seconds, and never counts one that
// gives up before. So the retries count too, but only while every server in use has some, because a retry at a working server serves the
// client. A client that resets or sends nothing raises neither counter. Failures at a server whose checks fail are left to those checks.

const (
	// attemptWindow is the period over which failed attempts are compared with new clients.
	attemptWindow = 2 * time.Second
	// checkDoubt is how long after a failed check a server's failed attempts are still put down to the same fault.
	checkDoubt = 1500 * time.Millisecond
	// retrySpan is how long one client's retries may take.
	retrySpan = 10 * time.Second

	// A failure has ended when new clients have gone without a retry for longer than the pause before a retry. With manyClients, the pause
	// of the file of `rhid init` is enough. Fewer clients wait for HAProxy's longest pause, which is a second.
	quietWithManyClients = 700 * time.Millisecond
	quietWithFewClients  = 1400 * time.Millisecond
	manyClients          = 5
	// failureMemory ends a failure after which no client has come. It outlasts the pause between clients that are a minute apart.
	failureMemory = 3 * time.Minute
)

// connectionAttempts counts the attempts to connect clients to a server, since the start of HAProxy.
type connectionAttempts struct {
	made         uint64
	opened       uint64 // the attempts that the kernel has given a source port
	retried      uint64 // the failed attempts that another has followed
	lost         uint64 // the clients whose last attempt has failed, or that got no server
	failedChecks uint64
}

// before reports whether a counter is lower than in an earlier reading, as after a reload.
func (a connectionAttempts) before(earlier connectionAttempts) bool {
	return a.made < earlier.made || a.retried < earlier.retried || a.lost < earlier.lost
}

// serverHistory is what the earlier readings have shown of one server.
type serverHistory struct {
	name     string
	attempts connectionAttempts

	triedAt   time.Time // when a client was last sent to it
	failedAt  time.Time // when that last failed
	doubtedAt time.Time // when its check last failed
}

// attemptCounts is what has happened between two readings, at the servers whose checks pass.
type attemptCounts struct {
	at time.Time

	clients  uint64 // first attempts
	failed   uint64 // attempts
	unopened uint64 // attempts that failed on this host
	lost     uint64 // clients
}

// clientTracker follows the clients of one backend from probe to probe.
type clientTracker struct {
	pid     int
	total   statsRow // the backend's row in the previous reading
	servers []serverHistory
	recent  []attemptCounts // within attemptWindow

	retriesSince time.Time // since when attempts have kept failing; zero otherwise
	failure      clientFailure
}

// clientFailure is a time in which a backend's clients fail. The zero value means that they do not.
type clientFailure struct {
	since, lastAt time.Time
	provenAt      time.Time // when the counts alone last showed it
	cause         checks.ClientFailureCause
	isPartial     bool
	servers       []string

	// Unless HAProxy has given a client up, the last retry may have worked. The backend's sessions and bytes before that retry tell.
	hasLostClient      bool
	sessions, received uint64

	laterClients uint64 // those that have come since lastAt
	laterSince   time.Time
}

func (f *clientFailure) lasts() bool { return !f.since.IsZero() }

// observe takes a reading of the backend. The argument pid is the process that has sent it, or 0.
func (c *clientTracker) observe(b *backendStats, pid int, now time.Time) {
	if c.isNewProcess(b, pid) {
		c.restart(b, pid)
	}
	latest := c.count(b, now)
	c.recent = slices.DeleteFunc(c.recent, func(old attemptCounts) bool { return now.Sub(old.at) >= attemptWindow })
	c.recent = append(c.recent, latest)
	window := c.sumRecent()
	switch {
	case window.failed == 0:
		c.retriesSince = time.Time{}
	case c.retriesSince.IsZero():
		c.retriesSince = now
	}
	hasFailed := latest.failed > 0 && c.judge(b, window, now)
	if !hasFailed && c.failure.lasts() && c.hasEnded(b, latest, now) {
		c.failure = clientFailure{}
	}
	c.total = b.sum
}

func (c *clientTracker) isNewProcess(b *backendStats, pid int) bool {
	goesOn := func(old serverHistory, row statsRow) bool {
		return old.name == row.name && !row.attempts.before(old.attempts)
	}
	return pid != c.pid || b.sum.attempts.before(c.total.attempts) || !slices.EqualFunc(c.servers, b.servers, goesOn)
}

// restart takes a reading as the start of all counts. A failure goes on, because a reload repairs no server.
func (c *clientTracker) restart(b *backendStats, pid int) {
	c.pid = pid
	c.total = b.sum
	c.servers = c.servers[:0]
	for i := range b.servers {
		c.servers = append(c.servers, serverHistory{name: b.servers[i].name, attempts: b.servers[i].attempts})
	}
}

// count returns what has happened since the previous reading, and updates the servers' histories.
func (c *clientTracker) count(b *backendStats, now time.Time) attemptCounts {
	counts := attemptCounts{at: now}
	hasQueue := b.sum.queued+c.total.queued > 0 // A client that has waited too long for a full server is in econ too.
	for i := range b.servers {
		row, server := &b.servers[i], &c.servers[i]
		was, is := server.attempts, row.attempts
		server.attempts = is
		if (!row.up() || row.failing || is.failedChecks > was.failedChecks) && !row.lacksSourcePorts {
			server.doubtedAt = now
		}
		if row.unchecked || server.isDoubted(now) {
			continue
		}
		made, retried, lost := is.made-was.made, is.retried-was.retried, is.lost-was.lost
		if hasQueue {
			lost = 0
		}
		counts.clients += subtractOrZero(made, retried)
		counts.unopened += subtractOrZero(made, subtractOrZero(is.opened, was.opened))
		counts.failed += retried + lost
		counts.lost += lost
		if made > 0 {
			server.triedAt = now
		}
		if retried+lost > 0 || row.lacksSourcePorts {
			server.failedAt = now
		}
	}
	// Once its checks have run out of ports too, HAProxy closes the clients without an attempt.
	if !b.sum.up() && slices.ContainsFunc(b.servers, func(row statsRow) bool { return row.lacksSourcePorts }) {
		closed := b.sum.attempts.lost - c.total.attempts.lost
		counts.lost += closed
		counts.failed += closed
		counts.unopened += closed
	}
	return counts
}

func (s *serverHistory) isDoubted(now time.Time) bool { return now.Sub(s.doubtedAt) < checkDoubt }

func (c *clientTracker) sumRecent() (sum attemptCounts) {
	for _, counts := range c.recent {
		sum.clients += counts.clients
		sum.failed += counts.failed
		sum.unopened += counts.unopened
		sum.lost += counts.lost
	}
	return sum
}

// judge reports whether the attempts that have just failed show failing clients, and records that.
func (c *clientTracker) judge(b *backendStats, window attemptCounts, now time.Time) bool {
	f := &c.failure
	failing, allFail := c.failingServers(b, now)
	// A lost packet costs one client one retry. A failing client has several, so the failures soon outnumber half of all clients.
	areFrequent := 2*window.failed >= window.clients+3
	isProven := window.lost > 0 || (allFail && areFrequent)
	goesOn := f.lasts() && allFail && (now.Sub(f.provenAt) < retrySpan || window.failed >= window.clients)
	if !isProven && !goesOn {
		return false
	}
	if !f.lasts() {
		f.since = c.retriesSince
		if now.Sub(f.since) > retrySpan { // Those retries were not this client's.
			f.since = now
		}
	}
	if isProven {
		f.provenAt = now
		f.servers = failing
		f.cause = checks.ServersFailClients
		if 2*window.unopened > window.failed {
			f.cause = checks.NoSourcePorts
		}
		f.isPartial = !allFail || !areFrequent || f.cause == checks.NoSourcePorts
	}
	f.lastAt = now
	f.hasLostClient = window.lost > 0
	f.sessions = max(b.sum.sessions, c.total.sessions)
	f.received = c.total.received
	f.laterClients = 0
	return true
}

// failingServers returns the servers at which attempts have failed lately, and whether no other server is in use.
func (c *clientTracker) failingServers(b *backendStats, now time.Time) (names []string, allFail bool) {
	allFail = true
	for i := range c.servers {
		row, server := &b.servers[i], &c.servers[i]
		isInUse := (row.active > 0 && row.takesClients()) || now.Sub(server.triedAt) < attemptWindow
		switch {
		case server.isDoubted(now):
		case now.Sub(server.failedAt) < attemptWindow:
			names = append(names, server.name)
		case isInUse:
			allFail = false
		}
	}
	return names, allFail && names != nil
}

// hasEnded takes a reading without failing clients, and reports whether the failure is over, or has become a matter for HAProxy's checks.
func (c *clientTracker) hasEnded(b *backendStats, latest attemptCounts, now time.Time) bool {
	f := &c.failure
	if f.laterClients == 0 {
		f.laterSince = now
	}
	f.laterClients += latest.clients
	manyWork := f.laterClients >= manyClients && now.Sub(f.lastAt) >= quietWithManyClients
	fewWork := f.laterClients > 0 && now.Sub(f.laterSince) >= quietWithFewClients
	hasStayed := b.sum.sessions >= f.sessions || b.sum.received > f.received
	lastRetryWorked := !f.hasLostClient && hasStayed && f.laterClients == 0 && now.Sub(f.lastAt) >= quietWithFewClients
	passesChecks := func(s serverHistory) bool { return slices.Contains(f.servers, s.name) && !s.isDoubted(now) }
	return manyWork || fewWork || lastRetryWorked || !slices.ContainsFunc(c.servers, passesChecks) || now.Sub(f.lastAt) >= failureMemory
}
