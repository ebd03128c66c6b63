package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"rhid/checks"
)

// ExecSocket names the environment variable with the socket of a ServeExec. If it is set, commands run
// there as another user, without access to the daemon's keys and control socket. The daemon starts only
// the commands that configure their own user.
const ExecSocket = "RHID_EXEC_SOCKET"

const execRequestLimit = 1 << 20 // bytes

// execRequest is what the daemon sends to a ServeExec, which may be of another release.
type execRequest struct {
	execProbe
	// Script, if set, is run in place of Argv, and its background processes are not killed.
	Script []string `json:",omitempty"`
}

// remoteExec runs a command through ServeExec, which replies with a checks.Result.
type remoteExec struct {
	socket  string
	command execProbe
}

func (r *remoteExec) Probe(ctx context.Context) checks.Result {
	q := execRequest{execProbe: r.command}
	if at, ok := ctx.Deadline(); ok {
		q.Within = time.Until(at)
	}
	if q.keepHelpers {
		q.Script = q.Argv
	}
	res, err := r.ask(ctx, q)
	if err != nil {
		return checks.Blindf("the exec check service does not answer (systemctl status rhid-exec): %v", err).Result("")
	}
	return res
}

// ask sends the request and returns the reply. It waits for the reply even after ctx has ended, because the reply
// confirms that the command has exited. It cancels a command by closing the connection for writing.
func (r *remoteExec) ask(ctx context.Context, q execRequest) (res checks.Result, err error) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: r.socket, Net: "unix"})
	if err != nil {
		return res, err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	defer context.AfterFunc(ctx, func() {
		if !errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
			_ = conn.CloseWrite() // fails only after the reply has arrived
		}
	})()
	if err := json.NewEncoder(conn).Encode(q); err != nil {
		return res, err
	}
	return res, json.NewDecoder(conn).Decode(&res)
}

// Run runs a command like an exec check, until ctx ends: in the process behind ExecSocket, or as the
// daemon's own user without capabilities. Exit status 0 is OK. Unlike a check, a command that exits in
// time may leave processes running.
func Run(ctx context.Context, argv, env []string) checks.Result {
	return runScript(ctx, execProbe{Argv: argv, Env: env})
}

func runScript(ctx context.Context, p execProbe) checks.Result {
	p.Env = append((&execOptions{}).environment(checks.Target{}), p.Env...)
	p.Limit = "its timeout"
	p.keepHelpers = true
	if socket := os.Getenv(ExecSocket); socket != "" {
		return (&remoteExec{socket: socket, command: p}).Probe(ctx)
	}
	return p.Probe(ctx)
}

// ServeExec runs the commands of exec checks, one for each connection to l, until l is closed. Any client
// that can connect can run any command.
func ServeExec(l net.Listener) error {
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("waiting for exec checks: %w", err)
		}
		go serveExec(conn)
	}
}

func serveExec(conn net.Conn) {
	defer conn.Close()
	var q execRequest
	if err := json.NewDecoder(io.LimitReader(conn, execRequestLimit)).Decode(&q); err != nil || len(q.Argv) == 0 {
		return // the client sees the connection close
	}
	if len(q.Script) > 0 {
		q.Argv = q.Script
		q.keepHelpers = true
	}
	ctx, cancel := context.WithTimeout(context.Background(), q.Within)
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, conn) // returns when the client closes its side
		cancel()
	}()
	res := q.Probe(ctx)
	_ = json.NewEncoder(conn).Encode(res) // fails only if the client has gone
}
