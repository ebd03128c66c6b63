package haproxy

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"rhid/checks"
	"rhid/internal/sys/sockets"
)

// This file covers the limits that all frontends of a HAProxy process share, and the room that is left.

// The checks of one socket share a reading of the process. It is renewed rarely while the process is far from its limits.
const (
	processInfoAge        = 5 * time.Second
	crowdedProcessInfoAge = 900 * time.Millisecond
)

// usage is a count of HAProxy with its limit. A limit of 0 stands for none.
type usage struct{ used, limit uint64 }

func (u usage) isReached() bool { return u.limit > 0 && u.used >= u.limit }

// isRateReached has a margin, because HAProxy's measure of a rate wavers just below the limit.
func (u usage) isRateReached() bool { return u.limit > 0 && u.used >= u.limit-u.limit/10 }

func (u usage) isHalfReached() bool { return u.limit > 0 && u.used >= u.limit/2 }

// processInfo has the needed values of "show info" (HAProxy management guide, 9.3). The zero value has no limits.
type processInfo struct {
	connections, connectionRate, sessionRate usage
	tlsConnections, tlsRate                  usage

	files       uint64 // the limit of open files
	filesNeeded uint64 // what HAProxy needs at its global maxconn
}

func readProcessInfo(in io.Reader) (processInfo, error) {
	var p processInfo
	fields := map[string]*uint64{
		"CurrConns": &p.connections.used, "Maxconn": &p.connections.limit,
		"ConnRate": &p.connectionRate.used, "ConnRateLimit": &p.connectionRate.limit,
		"SessRate": &p.sessionRate.used, "SessRateLimit": &p.sessionRate.limit,
		"CurrSslConns": &p.tlsConnections.used, "MaxSslConns": &p.tlsConnections.limit,
		"SslRate": &p.tlsRate.used, "SslRateLimit": &p.tlsRate.limit,
		"Ulimit-n": &p.files, "Maxsock": &p.filesNeeded,
	}
	lines := bufio.NewScanner(in)
	for lines.Scan() {
		name, text, _ := strings.Cut(lines.Text(), ": ")
		if number, err := strconv.ParseUint(text, 10, 31); err == nil && fields[name] != nil {
			*fields[name] = number
		}
	}
	if err := lines.Err(); err != nil {
		return processInfo{}, fmt.Errorf("reading HAProxy's answer to show info: %w", err)
	}
	if p.connections.limit == 0 {
		return processInfo{}, errors.New("HAProxy's answer to show info lacks Maxconn")
	}
	return p, nil
}

// lacksFiles reports that the open files run out before the global maxconn, as "no strict-limits" allows.
func (p *processInfo) lacksFiles() bool { return p.files > 0 && p.files < p.filesNeeded }

// capacity returns how many clients the process can hold. Each needs two files.
func (p *processInfo) capacity() uint64 {
	if !p.lacksFiles() {
		return p.connections.limit
	}
	return subtractOrZero(p.connections.limit, (p.filesNeeded-p.files+1)/2)
}

// whyFull says which limit of the process locks out the clients of a frontend, or returns "".
func (p *processInfo) whyFull(usesTLS bool) string {
	clients := p.connections.used
	switch {
	case p.connections.isReached():
		return fmt.Sprintf("%d connections of all services, the global maxconn is %d", clients, p.connections.limit)
	case p.lacksFiles() && clients >= p.capacity() && 2*clients <= p.files: // More clients show that the real limit is higher.
		return fmt.Sprintf("%d connections of all services, the limit of open files is %d", clients, p.files)
	case p.connectionRate.isRateReached():
		return fmt.Sprintf("%d connections a second, maxconnrate is %d", p.connectionRate.used, p.connectionRate.limit)
	case p.sessionRate.isRateReached():
		return fmt.Sprintf("%d sessions a second, maxsessrate is %d", p.sessionRate.used, p.sessionRate.limit)
	case usesTLS && p.tlsConnections.isReached():
		return fmt.Sprintf("%d TLS connections, maxsslconn is %d", p.tlsConnections.used, p.tlsConnections.limit)
	case usesTLS && p.tlsRate.isRateReached():
		return fmt.Sprintf("%d TLS sessions a second, maxsslrate is %d", p.tlsRate.used, p.tlsRate.limit)
	default:
		return ""
	}
}

// isCrowded reports that the process may soon reach a limit. The frontend's numbers are newer than the reading,
// and may all have come since then, as in a failover.
func (p *processInfo) isCrowded(f *frontendStats) bool {
	return usage{p.connections.used + f.sessions, p.capacity()}.isHalfReached() ||
		usage{p.connectionRate.used + f.rate, p.connectionRate.limit}.isHalfReached() ||
		usage{p.sessionRate.used + f.rate, p.sessionRate.limit}.isHalfReached() ||
		p.tlsConnections.isHalfReached() || p.tlsRate.isHalfReached()
}

func (r *statsReader) readProcess(ctx context.Context) (processInfo, error) {
	s := r.askSocket(ctx, "show info")
	defer s.close()
	if s.failed != nil {
		return processInfo{}, errors.New(s.failed.Detail)
	}
	return readProcessInfo(io.LimitReader(s.in, shortAnswerLimit))
}

// process returns the shared reading of a socket's process, and renews it if that is due. No caller waits for another's
// fetch, and a failed fetch leaves the previous reading.
func (c *sourceCache) process(socket string, f *frontendStats, fetch func() (processInfo, error)) processInfo {
	now := time.Now()
	c.mu.Lock()
	source := c.source(socket, now)
	process := source.process
	age := now.Sub(source.processAskedAt)
	due := age >= processInfoAge || (age >= crowdedProcessInfoAge && process.isCrowded(f))
	if due {
		source.processAskedAt = now
	}
	c.mu.Unlock()
	if !due {
		return process
	}
	fresh, err := fetch()
	if err != nil {
		return process
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	source.process = fresh
	return fresh
}

func (c *sourceCache) lastProcess(socket string) processInfo {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.source(socket, time.Now()).process
}

// whyFull says which limit locks out new clients, or returns "".
func (p *prober) whyFull(ctx context.Context, b *backendStats) string {
	queueIsStuck := p.queue.observe(b)
	if p.statsReader.Socket != "" {
		process := sharedSources.process(p.statsReader.Socket, &b.frontend, func() (processInfo, error) { return p.readProcess(ctx) })
		if why := process.whyFull(b.frontend.usesTLS); why != "" && !b.frontend.full() {
			return "HAProxy is full: " + why
		}
	}
	if why := b.frontend.whyFull(); why != "" {
		return fmt.Sprintf("frontend %s is full: %s", p.frontend, why)
	}
	if queueIsStuck {
		return "backend " + p.statsReader.Backend + " is full: its servers are at their maxconn, and take none of the waiting clients"
	}
	for _, backend := range p.backends {
		if history := p.historyOf(backend.name); history.overflow.isFull && !history.lacksServers() {
			return "backend " + backend.name + " is full: its servers are at their maxconn, and clients time out in the queue"
		}
	}
	return ""
}

// queueHistory is a backend's queue at the previous probe.
type queueHistory struct {
	waits    bool
	assigned uint64 // the sessions that the servers had taken
}

// observe reports that the clients of a TCP backend have waited since the previous probe, and that no server has taken
// one. HTTP requests are left out, because a queue is the usual way to protect their servers.
func (q *queueHistory) observe(b *backendStats) (isStuck bool) {
	now := queueHistory{waits: b.sum.queued > 0 && !b.sum.http}
	for i := range b.servers {
		now.assigned += b.servers[i].counters.sessions
	}
	isStuck = now.waits && now == *q
	*q = now
	return isStuck
}

// queueOverflow follows the clients that time out in a queue, which may be a backend's or, with sticky clients, a server's.
type queueOverflow struct {
	timedOut clientSeries
	isFull   bool
}

func (q *queueOverflow) observe(latest *reading, now time.Time) {
	// The backend stays full between two timeouts while clients still wait. Once the queue is empty, it is full only until the next
	// reading at the default interval, because a longer time would be reported as an outage that no client has had.
	const whileClientsWait, afterwards = 10 * time.Second, 900 * time.Millisecond
	q.timedOut.add(latest.timedOut, now, whileClientsWait)
	q.isFull = q.timedOut.hasSeveral() && (latest.hasQueue || now.Sub(q.timedOut.lastAt) < afterwards)
}

// excuseWithoutFiles turns a timeout into "full" if HAProxy has run out of open files, because it then cannot accept the
// check's connection either. That needs a process that was known to lack files, and as many connections on this host.
func (p *prober) excuseWithoutFiles(failure *checks.Failure) checks.Result {
	if !p.WatchMaxconn || p.statsReader.Socket == "" || failure.Cause != checks.CauseTimeout {
		return failure.Result("")
	}
	process := sharedSources.lastProcess(p.statsReader.Socket)
	if !process.lacksFiles() {
		return failure.Result("")
	}
	var open uint64
	err := sockets.SearchTCP(sockets.Connected, 0, func(s sockets.Socket) bool {
		if s.Owned {
			open++
		}
		return open <= 2*process.capacity()
	})
	if err != nil || open <= 2*process.capacity() {
		return failure.Result("")
	}
	detail := fmt.Sprintf("HAProxy is full or hangs: it does not answer, and seems to have reached its limit of %d open files", process.files)
	return checks.Result{OK: true, Degraded: true, Full: true, MayHang: true, Detail: detail}
}

// Room says how many connections a HAProxy holds, and how many it can hold.
type Room struct {
	// Socket identifies the process on its host.
	Socket string `json:"socket"`
	// Connections and Limit are those of the whole process.
	Connections int `json:"connections"`
	Limit       int `json:"limit"`

	// Frontend is the frontend of the check. It is empty if there is none, and its numbers are then 0.
	Frontend            string `json:"frontend,omitempty"`
	FrontendConnections int    `json:"frontend_connections,omitempty"`
	FrontendLimit       int    `json:"frontend_limit,omitempty"`
}

// Room asks HAProxy for its present counts and limits, within ctx. It fails for a check without a socket.
func (o *options) Room(ctx context.Context) (Room, error) {
	if o.Socket == "" {
		return Room{}, errors.New("the statistics page lacks the limits of the process")
	}
	p, err := o.newProbe(checks.Target{Limit: time.Second})
	if err != nil {
		return Room{}, err
	}
	b, _, failure := p.read(ctx)
	if failure != nil {
		return Room{}, errors.New(failure.Detail)
	}
	process, err := p.readProcess(ctx)
	count := func(n uint64) int { return int(n) } //nolint:gosec // the parsers limit it to 31 bits
	room := Room{Socket: o.Socket, Connections: count(process.connections.used), Limit: count(process.capacity())}
	if b.frontend.hasMaxconn {
		room.Frontend = p.frontend
		room.FrontendConnections = count(b.frontend.sessions)
		room.FrontendLimit = count(b.frontend.maxconn)
	}
	return room, err
}
