package haproxy

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"strings"
	"syscall"
	"time"

	"rhid/checks"
	"rhid/internal/sys/async"
)

// backlogRetry is the pause after finding the socket's backlog (10 by default) full.
const backlogRetry = 5 * time.Millisecond

// readSocket asks only for the proxies of this check (HAProxy management guide, 9.3).
// A name selects the first section that has it, so where a frontend and a backend share
// a name, the other one must be selected by its ID. A reload may change the IDs.
func (r *statsReader) readSocket(ctx context.Context) (*backendStats, *checks.Failure) {
	r.refreshPortNames(ctx)
	b, failure := r.showStat(ctx, r.statCommand())
	if failure == nil && !b.exists() {
		var exists bool
		r.backendID, exists, failure = r.lookUpBackendID(ctx)
		if failure != nil || !exists {
			return b, failure
		}
		b, failure = r.showStat(ctx, r.statCommand())
	}
	if failure == nil && !b.exists() {
		// A backend without servers has no ID in "show servers state".
		b, failure = r.showStat(ctx, "show stat")
		if failure == nil {
			r.backendID = b.id
		}
	}
	if failure == nil && len(b.missing) > 0 {
		b, failure = r.showStat(ctx, "show stat")
		if failure == nil {
			r.listed.rememberIDs(b.ports)
		}
	}
	if failure == nil && r.lacksFrontend(b) {
		all, failure := r.showStat(ctx, "show stat -1 1 -1")
		if failure != nil {
			return nil, failure
		}
		b.frontend = all.frontend
		r.frontendID = all.frontend.id
	}
	return b, failure
}

func (r *statsReader) statCommand() string {
	backend := cmp.Or(r.backendID, r.Backend)
	command := "show stat " + backend + " -1 -1"
	if frontend := cmp.Or(r.frontendID, r.frontend); frontend != "" && frontend != backend {
		command += ";show stat " + frontend + " 9 -1" // the frontend and its listeners
	}
	for _, name := range r.portNames.names {
		command += ";show stat " + name + " 6 -1" // the backend and its servers
	}
	for _, name := range r.listed.further {
		command += ";show stat " + cmp.Or(r.listed.ids[name], name) + " 6 -1"
	}
	return command
}

func (r *statsReader) showStat(ctx context.Context, command string) (*backendStats, *checks.Failure) {
	s := r.askSocket(ctx, command)
	defer s.close()
	return r.parse(ctx, s)
}

// lookUpBackendID returns HAProxy's numeric ID of the backend. It uses "show servers state", which, unlike "show
// stat", looks for the name among backends only.
func (r *statsReader) lookUpBackendID(ctx context.Context) (id string, exists bool, failure *checks.Failure) {
	s := r.askSocket(ctx, "show servers state "+r.Backend)
	defer s.close()
	if s.failed != nil {
		return "", false, s.failed
	}
	for lines := bufio.NewScanner(io.LimitReader(s.in, shortAnswerLimit)); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "Can't find backend") {
			return "", false, nil
		}
		if fields := strings.Fields(lines.Text()); len(fields) > 1 && isNumber(fields[0]) {
			return fields[0], true, nil
		}
	}
	return "", true, nil // the next command reports a broken socket
}

// isNumber reports whether a text has nothing but digits.
func isNumber(text string) bool { return strings.Trim(text, "0123456789") == "" }

// askSocket sends a command to the runtime socket. Reading the answer fails once ctx ends.
func (r *statsReader) askSocket(ctx context.Context, command string) *reply {
	conn, err := r.dialSocket(ctx)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return failedReply(checks.CauseRefused, "%s does not exist: HAProxy does not run, or has its socket elsewhere", r.Socket)
	case errors.Is(err, syscall.ECONNREFUSED):
		return failedReply(checks.CauseRefused, "connection refused at %s: HAProxy does not run", r.Socket)
	case errors.Is(err, fs.ErrPermission):
		denied := failedReply(checks.CauseInternal, "this process may not use %s", r.Socket)
		denied.failed.Detail += "; HAProxy's line must be: " + socketLine(r.Socket)
		denied.failed.Denied = true
		return denied
	case err != nil:
		return &reply{failed: checks.NetFailure(ctx, err, "HAProxy did not accept the connection to its socket within "+r.target.Within())}
	}
	// Setting a deadline fails only on a closed connection, which the next read reports.
	if deadline, ok := ctx.Deadline(); ok {
		_ = conn.SetDeadline(deadline)
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	s := &reply{in: recordSender(conn, &r.worker), end: func() {
		stop()
		conn.Close()
	}}
	if _, err := io.WriteString(conn, command+"\n"); err != nil {
		s.failed = checks.NetFailure(ctx, err, "connected, but could not send within "+r.target.Within())
	}
	return s
}

// dialSocket connects to the runtime socket. The kernel does not say when a full backlog has room again, so one request at a time
// tries again and again, and the others wait for their turn.
func (r *statsReader) dialSocket(ctx context.Context) (net.Conn, error) {
	var d net.Dialer
	conn, err := d.DialContext(ctx, "unix", r.Socket)
	if !errors.Is(err, syscall.EAGAIN) {
		return conn, err
	}
	turn := sharedSources.watcherOf(r.Socket).dialTurn
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for { // The loop ends with ctx, because the dial then returns a different error.
		conn, err = d.DialContext(ctx, "unix", r.Socket)
		if !errors.Is(err, syscall.EAGAIN) {
			return conn, err
		}
		async.Sleep(ctx, backlogRetry)
	}
}
