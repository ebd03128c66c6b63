//go:build integration

package probe

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"rhid/checks/checktest"
)

// grpcServer is a real server with the library's own health service, unless
// without is set.
func grpcServer(t *testing.T, cert *tls.Certificate, without bool, options ...grpc.ServerOption) netip.AddrPort {
	t.Helper()
	if cert != nil {
		options = append(options, grpc.Creds(credentials.NewServerTLSFromCert(cert)))
	}
	s := grpc.NewServer(options...)
	if !without {
		h := health.NewServer()
		h.SetServingStatus("atm", grpc_health_v1.HealthCheckResponse_SERVING)
		h.SetServingStatus("pos", grpc_health_v1.HealthCheckResponse_NOT_SERVING)
		grpc_health_v1.RegisterHealthServer(s, h)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(l) }()
	t.Cleanup(func() {
		s.Stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return addrPort(t, l.Addr())
}

// The grpc check against servers of google.golang.org/grpc, the reference for the health protocol.
func TestGRPCFailureModes(t *testing.T) {
	const day = 24 * time.Hour
	ours, other := newAuthority(t, "Bank CA"), newAuthority(t, "Other CA")
	good := ours.issue(t, -day, 90*day, "atm.example")
	expired := ours.issue(t, -30*day, -3*day-time.Hour, "atm.example")
	foreign := other.issue(t, -day, 90*day, "atm.example")
	refuse := grpc.UnaryInterceptor(func(context.Context, any, *grpc.UnaryServerInfo, grpc.UnaryHandler) (any, error) {
		return nil, status.Error(codes.PermissionDenied, "not from here")
	})
	plain, secure := grpcServer(t, nil, false), grpcServer(t, &good, false)
	whole := &grpcOptions{}
	atm := &grpcOptions{Service: "atm"}
	trusting := &grpcOptions{CAFile: ours.file, ServerName: "atm.example", TLS: true, Service: "atm"}
	wantStates(t, []state{
		{"healthy", whole, plain, "ok: ...the server is SERVING..."},
		{"healthy service", atm, plain, "ok: ...service atm is SERVING..."},
		{"healthy, TLS", trusting, secure, "ok: ...service atm is SERVING..."},
		{"refused", whole, checktest.ClosedPort(t), "refused: connection refused"},
		{"black hole", whole, blackHole(t), "timeout: no answer within 300ms (SYN not answered)"},
		{"mute", whole, holds(), "timeout: connected, but no gRPC answer within 300ms"},
		{"slow", whole, relay(plain, 2*shortLimit, 1<<20), "timeout: connected, but no gRPC answer within 300ms"},
		{"half-closed", whole, halfCloses(), "answer: ...closed the connection without a whole answer..."},
		{"broken off", whole, relay(plain, 0, 40), "answer: ...closed the connection without a whole answer..."},
		{"not gRPC", whole, holds("HTTP/1.1 400 Bad Request\r\n\r\n"), "answer: ...violates the gRPC protocol..."},
		{"not serving", &grpcOptions{Service: "pos"}, plain, "answer: ...service pos is NOT_SERVING..."},
		{"unknown service", &grpcOptions{Service: "counter"}, plain, "answer: ...the server does not know service counter..."},
		{"no health service", whole, grpcServer(t, nil, true), "answer: ...the server has no health service..."},
		{"not permitted", whole, grpcServer(t, nil, false, refuse), "answer: ...refused with PermissionDenied: not from here..."},
		{"certificate ends soon", warningEarly(trusting), secure, warnedEarly},
		{"certificate expired", trusting, grpcServer(t, &expired, false), "tls: certificate expired 3 days ago"},
		{"certificate of another CA", trusting, grpcServer(t, &foreign, false), "tls: ...not trusted: CN=Other CA..."},
		{"certificate of another name", &grpcOptions{CAFile: ours.file, ServerName: "pos.example", TLS: true}, secure,
			"tls: certificate is for atm.example, not for pos.example"},
		{"no TLS where wanted", trusting, plain, "tls: ...does not speak TLS..."},
		// Through the relay, because the server may close with a reset.
		{"TLS where not wanted", whole, relay(secure, 0, 1<<20), "answer: ...closed the connection without a whole answer..."},
	})
}
