//go:build integration

package probe

import (
	"io"
	"net"
	"net/netip"
	"time"
)

// relay is a proxy in front of a real server. After a delay, it forwards a limited number of the server's
// bytes. It then half-closes and keeps reading, because closing at once could send a reset.
func relay(to netip.AddrPort, delay time.Duration, most int64) func(net.Conn) {
	return func(c net.Conn) {
		s, err := net.Dial("tcp", to.String())
		if err != nil {
			return
		}
		asked := make(chan struct{})
		go func() {
			defer close(asked)
			_, _ = io.Copy(s, c)
			_, _ = io.Copy(io.Discard, c) // if the server closed first
			s.Close()                     // so that the copy below ends
		}()
		timer := time.NewTimer(delay)
		defer timer.Stop()
		<-timer.C
		_, _ = io.CopyN(c, s, most)
		_ = c.(*net.TCPConn).CloseWrite()
		<-asked
	}
}
