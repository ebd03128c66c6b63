package probe

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"rhid/checks/checktest"
)

func TestTLSExpiryThresholds(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	ending := func(in time.Duration, name string) *x509.Certificate {
		return &x509.Certificate{Raw: []byte(name), NotAfter: now.Add(in), Subject: pkix.Name{CommonName: name}}
	}
	leaf, root := ending(90*day, "leaf"), ending(3000*day, "root")
	soon := ending(9*day, "soon")
	tests := []struct {
		name       string
		warn, fail int
		chains     [][]*x509.Certificate
		leaf       *x509.Certificate
		want       string
	}{
		{"good", 14, 0, [][]*x509.Certificate{{leaf, root}}, leaf, "ok: TLS 1.3; certificate ends in 90 days, on 2026-05-30"},
		{"warn", 100, 0, [][]*x509.Certificate{{leaf, root}}, leaf,
			"degraded: certificate ends in 90 days, on 2026-05-30; warn_days is 100"},
		{"at the limit", 90, 0, [][]*x509.Certificate{{leaf, root}}, leaf,
			"ok: TLS 1.3; certificate ends in 90 days, on 2026-05-30"},
		{"fail", 100, 91, [][]*x509.Certificate{{leaf, root}}, leaf,
			"tls: certificate ends in 90 days, on 2026-05-30; fail_days is 91"},
		{"never warn", -1, 0, [][]*x509.Certificate{{soon, root}}, soon, "ok: TLS 1.3; certificate ends in 9 days, on 2026-03-10"},
		{"an authority ends first", 14, 0, [][]*x509.Certificate{{leaf, soon, root}}, leaf,
			"degraded: the authority's certificate CN=soon ends in 9 days, on 2026-03-10; warn_days is 14"},
		{"another chain lasts longer", 14, 0, [][]*x509.Certificate{{leaf, soon, root}, {leaf, root}}, leaf,
			"ok: TLS 1.3; certificate ends in 90 days, on 2026-05-30"},
		{"not verified", 14, 0, nil, soon, "degraded: certificate ends in 9 days, on 2026-03-10; warn_days is 14"},
		{"not verified, expired", 14, 0, nil, ending(-3*day, "old"), "tls: certificate expired 3 days ago"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			o := &tlsOptions{WarnDays: tt.warn, FailDays: tt.fail}
			res := o.evaluate(tls.ConnectionState{Version: tls.VersionTLS13, PeerCertificates: []*x509.Certificate{tt.leaf},
				VerifiedChains: tt.chains},
				now)
			checktest.WantOutcome(t, res, tt.want)
		})
	}
}

func TestTLSWaitsOnlyForAServerThatAsksForACertificate(t *testing.T) {
	for name, tt := range map[string]struct {
		auth    tls.ClientAuthType
		hangUp  bool
		refused bool
		wait    time.Duration
	}{
		"does not ask":   {auth: tls.NoClientCert},
		"demands":        {auth: tls.RequireAnyClientCert, refused: true},
		"asks, hung up":  {auth: tls.RequestClientCert, hangUp: true},
		"asks, and held": {auth: tls.RequestClientCert, wait: maxAlertWait},
	} {
		synctest.Test(t, func(t *testing.T) {
			certs := []tls.Certificate{newAuthority(t, "CA").issue(t, -day, day)}
			client, accepted := net.Pipe()
			defer client.Close()
			go func() {
				defer accepted.Close()
				_, _ = io.Copy(io.Discard, tls.Server(accepted, &tls.Config{Certificates: certs, ClientAuth: tt.auth}))
			}()
			start := time.Now()
			s := dialer{}.begin(t.Context(), client)
			s.secure(&tls.Config{InsecureSkipVerify: true})
			s.awaitClientAuth(tt.hangUp)
			if (s.failed != nil) != tt.refused || time.Since(start) != tt.wait {
				t.Errorf("%s: failure %+v after %s", name, s.failed, time.Since(start))
			}
		})
	}
}
