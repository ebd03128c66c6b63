package haproxy

import (
	"errors"
	"io"
	"net"

	"golang.org/x/sys/unix"

	"rhid/checks"
)

// This file finds the process that serves HAProxy's clients, for watch_exit. That is the process which answers at the runtime
// socket: the newest worker, or the daemon. A worker exits with its master, and a reload leads to the next one.
//
// The kernel names the sender of an answer, and translates its PID into rhid's PID namespace. The alternatives fail: SO_PEERCRED
// names the process that has opened the socket, which from HAProxy 3.1 on is the first worker for ever, and the PID of
// "show info" may be that of an unrelated process if either program is in a container.

// workerProcess is the sender of an answer at the runtime socket. The zero value means that there was no answer yet.
type workerProcess struct {
	pid     int
	uid     uint32
	unknown string // why the kernel has not given a PID
}

// nameWorker adds the process to watch to a result. Only a refusal shows that HAProxy is gone, and a timeout shows nothing.
// An answer that breaks off may be that of an old worker, which exits after a reload.
func (p *prober) nameWorker(res *checks.Result) {
	if !lacksSocket(res) && res.Cause != checks.CauseTimeout {
		res.PID = p.worker.pid
		res.Unwatched = p.worker.unknown
	}
}

// senderConn records the sender of the first bytes that it reads.
type senderConn struct {
	*net.UnixConn
	sender  *workerProcess
	hasRead bool
}

// recordSender must be called before the peer writes. If the kernel refuses, the answer comes without a sender.
func recordSender(conn net.Conn, sender *workerProcess) net.Conn {
	unixConn, isUnix := conn.(*net.UnixConn)
	if !isUnix {
		return conn
	}
	if raw, err := unixConn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_PASSCRED, 1) //nolint:gosec // A descriptor fits an int.
		})
	}
	return &senderConn{UnixConn: unixConn, sender: sender}
}

func (c *senderConn) Read(b []byte) (int, error) {
	if c.hasRead {
		return c.UnixConn.Read(b)
	}
	control := make([]byte, unix.CmsgSpace(unix.SizeofUcred))
	n, controlLength, _, _, err := c.ReadMsgUnix(b, control)
	if errors.Is(err, io.EOF) { // Readers compare with io.EOF itself, which ReadMsgUnix wraps.
		return 0, io.EOF
	}
	if err != nil {
		return 0, err
	}
	c.hasRead = true
	*c.sender = parseSender(control[:controlLength])
	return n, nil
}

func parseSender(control []byte) workerProcess {
	const unnamed = "the kernel does not say which process answers at HAProxy's socket"
	messages, err := unix.ParseSocketControlMessage(control)
	if err != nil || len(messages) == 0 {
		return workerProcess{unknown: unnamed}
	}
	sender, err := unix.ParseUnixCredentials(&messages[0])
	switch {
	case err != nil:
		return workerProcess{unknown: unnamed}
	case sender.Pid == 0:
		return workerProcess{unknown: "HAProxy runs outside rhid's PID namespace"}
	default:
		return workerProcess{pid: int(sender.Pid), uid: sender.Uid}
	}
}
