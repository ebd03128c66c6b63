package probe

import (
	"crypto/tls"
	"errors"
	"net"
	"time"
)

// maxAlertWait bounds the wait for a server that accepts a client and then sends nothing.
const maxAlertWait = time.Second

// watchCertificateRequest changes cfg so that *requested is set when the server asks for a client certificate. cfg
// must be used for one handshake only.
func watchCertificateRequest(cfg *tls.Config) (requested *bool) {
	requested = new(bool)
	choose := cfg.GetClientCertificate
	cfg.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		*requested = true
		if choose == nil {
			return &tls.Certificate{}, nil
		}
		return choose(request)
	}
	return requested
}

// awaitClientAuth fails the session if the server refuses the client's certificate, or its absence. In TLS 1.3 the
// server's alert arrives after the client has finished its handshake, so a check that reads nothing would miss it.
// With hangUp, the client closes its side first. A server that accepts the client then closes too, which ends the
// wait early.
func (s *session) awaitClientAuth(hangUp bool) {
	if s.failed != nil || !s.certPending {
		return
	}
	conn := s.bounded.Conn.(*tls.Conn)
	wait := maxAlertWait
	if deadline, ok := s.ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	if hangUp {
		_ = conn.CloseWrite() // fails if the server has closed, and its alert can still be read
	}
	_ = conn.SetReadDeadline(time.Now().Add(wait)) // fails on a closed connection, as does the read
	_, err := conn.Read(make([]byte, 1))
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		s.failed = s.connFailure(err, "")
	}
}
