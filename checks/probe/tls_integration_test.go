//go:build integration

package probe

import (
	"path/filepath"
	"testing"
	"time"

	"rhid/checks/checktest"
)

// The tls check against openssl.
func TestTLSFailureModes(t *testing.T) {
	ca, other := newAuthority(t, "ours"), newAuthority(t, "theirs")
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		serve := func(port string, from, to time.Duration, more ...string) *checktest.Server {
			cert, key := ca.certFiles(t, from, to, "web.example")
			return checktest.StartServer(t, "tcp "+port, "openssl",
				append([]string{"s_server", "-accept", port, "-cert", cert, "-key", key, "-quiet"}, more...)...)
		}
		good := serve("7201", -time.Hour, 90*day+time.Hour)
		serve("7202", -time.Hour, 90*day+time.Hour, "-tls1_2")
		serve("7203", -time.Hour, 9*day+time.Hour)
		serve("7204", -90*day, -3*day-time.Hour)
		serve("7205", 24*time.Hour, 90*day)
		serve("7206", -time.Hour, 90*day, "-no_tls1_3", "-Verify", "1")
		serve("7207", -time.Hour, 90*day, "-tls1_3", "-Verify", "1", "-verify_return_error", "-CAfile", ca.file)
		serve("7208", -time.Hour, 90*day, "-tls1_3", "-verify", "1")
		negative := filepath.Join(t.TempDir(), "negative.pem")
		checktest.Command(t, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
			"-days", "90", "-subj", "/CN=appliance", "-set_serial", "-5", "-keyout", negative+".key", "-out", negative)
		checktest.StartServer(t, "tcp 7209", "openssl", "s_server", "-accept", "7209", "-cert", negative, "-key", negative+".key", "-www")
		client := func(from *authority) *tlsOptions {
			cert, key := from.certFiles(t, -time.Hour, day, "rhid.example")
			return &tlsOptions{SkipVerify: true, CertFile: cert, KeyFile: key}
		}
		o := &tlsOptions{CAFile: ca.file, ServerName: "web.example"}
		alien := &tlsOptions{CAFile: other.file, ServerName: "web.example"}
		misnamed := &tlsOptions{CAFile: ca.file, ServerName: "shop.example"}
		strict := &tlsOptions{CAFile: ca.file, ServerName: "web.example", WarnDays: 30, FailDays: 10}
		lax := &tlsOptions{SkipVerify: true}
		wantStates(t, []state{
			{"healthy", o, 7201, "ok: ...TLS 1.3; certificate ends in 90 days, on ..."},
			{"healthy, TLS 1.2", o, 7202, "ok: ...TLS 1.2; certificate ends in 90 days..."},
			{"healthy, not verified", lax, 7201, "ok: ...certificate ends in 90 days..."},
			{"9 days left, warn_days 14", o, 7203, "degraded: ...certificate ends in 9 days..."},
			{"9 days left, fail_days 10", strict, 7203, "tls: ...fail_days is 10..."},
			{"certificate expired", o, 7204, "tls: certificate expired 3 days ago"},
			{"expired, not verified", lax, 7204, "tls: certificate expired 3 days ago"},
			{"not valid yet", o, 7205, "tls: ...not valid before..."},
			{"another authority", alien, 7201, "tls: ...authority that is not trusted: CN=ours..."},
			{"another name", misnamed, 7201, "tls: certificate is for web.example, not for shop.example"},
			{"wants a client certificate", o, 7206, "tls: ...the target refused the TLS connection..."},
			{"TLS 1.3, no client certificate", o, 7207, "tls: the target refused the TLS connection: certificate required"},
			{"TLS 1.3, held without one", &heldOptions{TLS: true, clientTLS: o.clientTLS}, 7207, "tls: ...certificate required"},
			{"TLS 1.3, trusted client", client(ca), 7207, "ok: TLS 1.3..."},
			{"TLS 1.3, client of another authority", client(other), 7207, "tls: the target refused the TLS connection..."},
			{"TLS 1.3, optional client certificate", o, 7208, "ok: TLS 1.3..."},
			{"negative serial number", lax, 7209, "ok: TLS 1.3..."},
			{"negative serial number, https", &httpsOptions{clientTLS: lax.clientTLS}, 7209, "ok: ..."},
			{"hung process", o, while{7201, good.Hung}, "timeout: ...TLS handshake did not end within 300ms..."},
		})
	})
}
