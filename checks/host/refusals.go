package host

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"rhid/checks"
	"rhid/internal/sys/sockets"
)

// This file recognises a full server whose accept queue stays empty. nginx is one: when it runs out of
// worker_connections, it accepts each new connection, and then closes it or answers with status 500.

const (
	refusalInterval = 5 * time.Second        // between two tests of a server that has kept the test's connections
	refusalWait     = 100 * time.Millisecond // for the server to close a connection
)

// refusalHistory is what a guard remembers of its tests for refusals.
type refusalHistory struct {
	next time.Time
	// The server has kept a connection before. One that never does has a rule against this host, and is not full.
	hasKept bool
}

// excuseAtLimit turns a wrong answer or a closed connection into "full" if the server is near its stated limit.
// A refused connection means that the server is dead, and a timeout that it or its backends hang, so both stand.
func (g *guard) excuseAtLimit(t checks.Target, res checks.Result) checks.Result {
	turnedAway := res.Cause == checks.CauseAnswer || res.Cause == checks.CauseNetwork || res.Cause == checks.CauseTLS
	if !turnedAway || g.ConnectionLimit == 0 || !g.isNearLimit(t) {
		return res
	}
	return fullResult(g.server, fmt.Sprintf("it is near its connection_limit of %d, and the check got: %s", g.ConnectionLimit, res.Detail))
}

// isNearLimit reports whether the server holds three quarters of its stated limit. The margin is for the clients that
// have left since the failure, and for a worker that is full before the others.
//
// It counts as nginx does: listeners, clients and connections to backends, at any port. The server's sockets are
// those in the control group of its listener. Before Linux 5.7, and in a container, that is every socket.
func (g *guard) isNearLimit(t checks.Target) bool {
	cgroup, found := g.serverCgroup(t)
	if !found {
		return false
	}
	missing := g.ConnectionLimit - g.ConnectionLimit/4
	err := g.server.SearchTCP(sockets.Listening|sockets.Connected, 0, func(s sockets.Socket) bool {
		if s.Owned && s.Cgroup == cgroup {
			missing--
		}
		return missing > 0
	})
	return err == nil && missing <= 0
}

// lookForRefusals degrades a check that has only connected, if the server holds clients and closes new connections at once.
// The check passes either way, so a server that is broken instead costs no more than an imprecise alarm.
func (g *guard) lookForRefusals(ctx context.Context, t checks.Target, passed checks.Result) checks.Result {
	history := &g.refusals
	needsHeader := t.ProxyProtocol != 0 // The server would log an error for each silent connection.
	if !g.listens || needsHeader || time.Now().Before(history.next) {
		return passed
	}
	closes, err := g.closesNewConnections(ctx, t)
	if err == nil && !closes {
		history.hasKept = true
	}
	if !closes || !history.hasKept || !g.holdsClients(t) {
		history.next = time.Now().Add(refusalInterval)
		return passed
	}
	evidence := "it keeps its clients, and closes new connections at once"
	if g.ConnectionLimit == 0 {
		evidence += " (a proxy that reaches no backend does that too)"
	}
	full := fullResult(g.server, evidence)
	full.Start = passed.Start
	full.Took = passed.Took
	return full
}

// holdsClients reports whether the server has clients that may have filled it. Without a stated limit, that is one client
// at the check's port, or a crowd at the other ports of the server's control group.
func (g *guard) holdsClients(t checks.Target) bool {
	const crowd = 10 // more than a host's administrators and peers
	if g.ConnectionLimit > 0 {
		return g.isNearLimit(t)
	}
	cgroup, found := g.serverCgroup(t)
	if !found {
		return false
	}
	listening := map[uint16]bool{}
	listenersErr := g.server.SearchTCP(sockets.Listening, 0, func(s sockets.Socket) bool {
		if s.Cgroup == cgroup {
			listening[s.Local.Port()] = true
		}
		return true
	})
	atOwnPort := false
	clients := 0
	// The test's own connections have been closed, and so are no longer established.
	err := g.server.SearchTCP(sockets.Established, 0, func(s sockets.Socket) bool {
		if s.Owned && listening[s.Local.Port()] {
			atOwnPort = s.Local.Port() == g.server.Address.Port()
			clients++
		}
		return !atOwnPort && clients < crowd
	})
	return listenersErr == nil && err == nil && (atOwnPort || clients >= crowd)
}

// serverCgroup returns the control group of the server's listener, if that is on this host.
func (g *guard) serverCgroup(t checks.Target) (cgroup uint64, found bool) {
	listeners, listenersErr := g.server.Listeners()
	here, err := g.isServerHere(t)
	if listenersErr != nil || err != nil || len(listeners) == 0 || !here {
		return 0, false
	}
	return listeners[0].Cgroup, true
}

// closesNewConnections opens two connections, and reports whether the server closes one without a word. It takes two,
// because nginx keeps a silent HTTP client in its last free place, until the next client needs that.
func (g *guard) closesNewConnections(ctx context.Context, t checks.Target) (closes bool, err error) {
	wait := refusalWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/8)
	}
	ctx, cancel := context.WithTimeout(ctx, 4*wait)
	defer cancel()
	var connections []net.Conn
	defer func() {
		for _, conn := range connections {
			conn.Close()
		}
	}()
	for range 2 {
		conn, err := dialerFor(t).DialContext(ctx, "tcp", g.target.String())
		if err != nil {
			return errors.Is(err, syscall.ECONNRESET), err
		}
		connections = append(connections, conn)
		for _, each := range connections {
			spoke, closed := awaitServer(each, wait)
			if spoke || closed {
				return closed, nil
			}
		}
	}
	return false, nil
}

// awaitServer waits for the server to send its first byte, or to close the connection without one.
func awaitServer(conn net.Conn, wait time.Duration) (spoke, closed bool) {
	if err := conn.SetReadDeadline(time.Now().Add(wait)); err != nil {
		return false, false
	}
	_, err := conn.Read(make([]byte, 1))
	return err == nil, err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

// dialerFor returns a dialer whose connections take the same way as those of the check.
func dialerFor(t checks.Target) *net.Dialer {
	dialer := &net.Dialer{Control: func(_, _ string, raw syscall.RawConn) error {
		var deviceErr, markErr error
		err := raw.Control(func(fd uintptr) {
			if t.Device != "" {
				deviceErr = unix.BindToDevice(int(fd), t.Device)
			}
			if t.Mark != 0 {
				markErr = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_MARK, int(t.Mark))
			}
		})
		return errors.Join(err, deviceErr, markErr)
	}}
	dialer.SetMultipathTCP(false)
	if t.Source.IsValid() {
		dialer.LocalAddr = &net.TCPAddr{IP: t.Source.AsSlice(), Zone: t.Source.Zone()}
	}
	return dialer
}
