package notify

import (
	"errors"
	"net"
	"os"
	"time"
)

// Syslog and traps have no acknowledgement, so the sender listens briefly for a refusal.
const (
	icmpWait = 100 * time.Millisecond
	tlsWait  = 400 * time.Millisecond // is waited twice for a message, which must fit within the shortest timeout
)

// awaitRefusal returns the ICMP error, TLS alert, reset or io.EOF that arrives within wait.
func awaitRefusal(conn net.Conn, wait time.Duration) error {
	if err := conn.SetReadDeadline(time.Now().Add(wait)); err != nil {
		return err
	}
	_, err := conn.Read(make([]byte, 1))
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}
