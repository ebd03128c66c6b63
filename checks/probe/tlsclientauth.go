package probe

import (
	"crypto/tls"
	"errors"
	"net"
	"time"
)

// maxAlertWait bounds the wait for a server that accepts a client and then sends nothing.
const maxAlertWait = time.Second

// watchCertificateRequest changes cfg, which must serve one handshake only, to note a request for a client certificate.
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

// awaitClientAuth fails the session if the server refuses the client. In TLS 1.3 its alert follows the
// client's handshake, so a check that reads nothing would miss it. With hangUp, a server that accepts
// the client ends the wait by closing too.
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
