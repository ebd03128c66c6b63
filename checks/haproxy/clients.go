package haproxy

import "time"

// This file reads HAProxy's counters of failed connections. They say that a client has failed, and not why: a client can raise them with
// a wrong host name or a broken page. So they only start the test in servertest.go, and count the clients of a fault that has been seen.

// connectionAttempts counts the attempts to connect clients to a server, since the start of HAProxy.
type connectionAttempts struct {
	unopened uint64 // the attempts that failed before a packet was sent
	retried  uint64 // the failed attempts that another has followed
	lost     uint64 // the clients whose last attempt has failed, that waited too long in a queue, or that got no server
}

// activity is what has happened at a backend, either since the start of HAProxy or between two readings.
type activity struct {
	connectionAttempts

	clients uint64 // sessions; each HTTP request is one
	answers uint64 // the servers' HTTP responses, whatever their status
}

// clientTracker follows the counters of one backend from probe to probe.
type clientTracker struct {
	hasReading bool
	pid        int
	total      activity
	hadQueue   bool

	failures map[string]uint64 // the failed attempts of each server that has had any
}

// reading is what a backend's counters show since the previous probe.
type reading struct {
	activity

	timedOut       uint64 // the clients that have waited too long for a full server; they are not in lost
	hasQueue       bool
	failingServers []string // the servers at which an attempt has failed
}

func (r *reading) hasFailures() bool { return r.retried+r.lost > 0 }

// observe takes a backend's statistics. The argument pid is the process that has sent them, or 0.
func (c *clientTracker) observe(b *backendStats, pid int) (r reading) {
	total := activity{lost: b.sum.attempts.lost, clients: b.sum.counters.sessions}
	r.hasQueue = b.sum.queued > 0
	for i := range b.servers {
		row := &b.servers[i]
		total.unopened += row.attempts.unopened
		total.retried += row.attempts.retried
		total.answers += row.counters.answers
		r.hasQueue = r.hasQueue || row.queued > 0
		if c.hasNewFailure(row) {
			r.failingServers = append(r.failingServers, row.name)
		}
	}
	before := c.total
	if !c.hasReading || pid != c.pid || total.clients < before.clients { // A reload starts the counters afresh.
		before = total
	}
	r.clients = total.clients - before.clients
	r.answers = subtractOrZero(total.answers, before.answers)
	r.unopened = subtractOrZero(total.unopened, before.unopened)
	r.retried = subtractOrZero(total.retried, before.retried)
	r.lost = subtractOrZero(total.lost, before.lost)
	if (r.hasQueue || c.hadQueue) && r.retried == 0 {
		r.timedOut = r.lost
		r.lost = 0
	}
	*c = clientTracker{hasReading: true, pid: pid, total: total, hadQueue: r.hasQueue, failures: c.failures}
	return r
}

func (c *clientTracker) hasNewFailure(row *statsRow) bool {
	before, now := c.failures[row.name], row.attempts.retried+row.attempts.lost
	if now != before {
		if c.failures == nil {
			c.failures = map[string]uint64{}
		}
		c.failures[row.name] = now
	}
	return now > before
}

// clientSeries counts failed clients that follow each other closely. The zero value has none.
type clientSeries struct {
	count         uint64
	since, lastAt time.Time
}

// add counts further clients. The series ends once none has come for a pause.
func (s *clientSeries) add(clients uint64, now time.Time, pause time.Duration) {
	if now.Sub(s.lastAt) >= pause {
		*s = clientSeries{}
	}
	if clients == 0 {
		return
	}
	if s.count == 0 {
		s.since = now
	}
	s.count += clients
	s.lastAt = now
}

// hasSeveral reports whether more than one client has failed. One alone may be a scanner, and is never worth an alarm.
func (s *clientSeries) hasSeveral() bool { return s.count > 1 }
