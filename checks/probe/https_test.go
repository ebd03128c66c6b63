package probe

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
)

// authority issues certificates for one test.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	file string // PEM
}

func newAuthority(t *testing.T, name string) *authority {
	t.Helper()
	a := &authority{key: newKey(t)}
	tpl := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-24 * 365 * time.Hour), NotAfter: time.Now().Add(24 * 365 * time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, tpl, tpl, &a.key.PublicKey, a.key)
	if err != nil {
		t.Fatal(err)
	}
	if a.cert, err = x509.ParseCertificate(der); err != nil {
		t.Fatal(err)
	}
	a.file = writePEM(t, "CERTIFICATE", der)
	return a
}

func newKey(t *testing.T) *ecdsa.PrivateKey {
	t.Helper()
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func writePEM(t *testing.T, kind string, der []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "x.pem")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// issue creates a certificate for names. Its validity, from and to, is relative to now.
func (a *authority) issue(t *testing.T, from, to time.Duration, names ...string) tls.Certificate {
	t.Helper()
	key := newKey(t)
	tpl := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "server"},
		NotBefore: time.Now().Add(from), NotAfter: time.Now().Add(to), DNSNames: names,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, tpl, a.cert, &key.PublicKey, a.key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// secure is an HTTPS server with the given settings.
func secure(t *testing.T, c *tls.Config) checks.Target {
	t.Helper()
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.TLS.ServerName+" "+r.Proto)
	}))
	s.TLS = c
	s.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // failed handshakes are expected
	s.EnableHTTP2 = true                                                        // offered, but a probe must not choose it
	s.StartTLS()
	t.Cleanup(s.Close)
	return serverTarget(t, s, probeLimit)
}

func TestHTTPSCertificates(t *testing.T) {
	ours, other := newAuthority(t, "Bank CA"), newAuthority(t, "Other CA")
	with := func(a *authority, from, to time.Duration, names ...string) checks.Target {
		return secure(t, &tls.Config{Certificates: []tls.Certificate{a.issue(t, from, to, names...)}})
	}
	wants := func(name string, o httpOptions) *httpsOptions {
		return &httpsOptions{httpOptions: o, CAFile: ours.file, ServerName: name}
	}
	atm := wants("atm.example", httpOptions{})
	wantStates(t, []state{
		{"good", wants("atm.example", httpOptions{ExpectBody: "^atm.example HTTP/1.1$"}), with(ours, -day, 90*day, "atm.example"),
			"ok: HTTP status 200"},
		{"name from host", wants("", httpOptions{Host: "atm.example:8443"}), with(ours, -day, 90*day, "atm.example"), "ok: HTTP status 200"},
		{"expired", atm, with(ours, -30*day, -3*day-time.Hour, "atm.example"), "tls: certificate expired 3 days ago"},
		{"expired just now", atm, with(ours, -30*day, -61*time.Second, "atm.example"), "tls: certificate expired 1 minute ago"},
		{"wrong name", atm, with(ours, -day, day, "pos.example", "www.example"),
			"tls: certificate is for pos.example, www.example, not for atm.example"},
		{"no name", atm, with(ours, -day, day), "tls: certificate is for no name at all, not for atm.example"},
		{"unknown authority", atm, with(other, -day, day, "atm.example"),
			"tls: certificate comes from an authority that is not trusted: CN=Other CA"},
		{"anything goes", &httpsOptions{ServerName: "atm.example", SkipVerify: true},
			with(other, -30*day, -3*day, "pos.example"), "ok: HTTP status 200; certificate expired 3 days ago; warn_days is 14"},
	})
}

func TestCertFailureNotYetValid(t *testing.T) {
	now := time.Date(2026, 11, 1, 12, 0, 0, 0, time.UTC)
	c := &x509.Certificate{NotBefore: now.Add(5 * time.Hour), NotAfter: now.Add(time.Hour * 50)}
	f := (&session{}).handshakeFailure(x509.CertificateInvalidError{Cert: c, Reason: x509.Expired}, "x", now)
	checktest.WantOutcome(t, f.Result(""), "tls: certificate is not valid before 2026-11-01 17:00 UTC (in 5 hours)")
}

func TestHTTPSClientCertificate(t *testing.T) {
	ours := newAuthority(t, "Bank CA")
	pool := x509.NewCertPool()
	pool.AddCert(ours.cert)
	to := secure(t, &tls.Config{
		Certificates: []tls.Certificate{ours.issue(t, -time.Hour, 90*day, "atm.example")},
		ClientAuth:   tls.RequireAndVerifyClientCert, ClientCAs: pool,
	})
	client := ours.issue(t, -time.Hour, 90*day, "rhid")
	der, err := x509.MarshalPKCS8PrivateKey(client.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	o := httpsOptions{CAFile: ours.file, ServerName: "atm.example",
		CertFile: writePEM(t, "CERTIFICATE", client.Certificate[0]), KeyFile: writePEM(t, "PRIVATE KEY", der)}
	checktest.WantOutcome(t, probeOnce(t, &o, to), "ok: HTTP status 200")
	o.CertFile = ""
	o.KeyFile = ""
	checktest.WantOutcome(t, probeOnce(t, &o, to), "tls: the target refused the TLS connection: certificate required")
}

func TestHTTPSNoHandshake(t *testing.T) {
	wantStates(t, []state{
		{"plain text", &httpsOptions{}, holds("220 mail.example ready\r\n"), "tls: the target does not speak TLS on this port"},
		{"closed", &httpsOptions{}, answers(true), "tls: the target closed the connection during the TLS handshake"},
		{"mute", &httpsOptions{}, holds(), "timeout: connected, but the TLS handshake did not end within 300ms"},
		{"old TLS", &httpsOptions{}, func(c net.Conn) {
			_ = tls.Server(c, &tls.Config{MaxVersion: tls.VersionTLS11, MinVersion: tls.VersionTLS10}).Handshake() // expected to fail
			holds()(c)
		}, "tls: the target refused the TLS connection: protocol version not supported"},
	})
}

func TestSpan(t *testing.T) {
	tests := map[time.Duration]string{
		30 * time.Second: "0 minutes", time.Minute: "1 minute", 119 * time.Minute: "119 minutes",
		2 * time.Hour: "2 hours", 47 * time.Hour: "47 hours", 49 * time.Hour: "2 days", 24 * 90 * time.Hour: "90 days",
	}
	for d, want := range tests {
		if got := span(d); got != want {
			t.Errorf("%s is %q, want %q", d, got, want)
		}
	}
}
