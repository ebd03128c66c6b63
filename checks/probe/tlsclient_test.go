package probe

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"testing"

	"rhid/checks/checktest"
)

func TestTLSVersionsAndCiphers(t *testing.T) {
	only := func(suite uint16) *tls.Config {
		return &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite}}
	}
	for _, tt := range []struct {
		name         string
		server       *tls.Config
		fails, works clientTLS
	}{
		{"TLS 1.0", &tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS10}, clientTLS{}, clientTLS{MinVersion: "1.0"}},
		{"TLS 1.2", &tls.Config{MaxVersion: tls.VersionTLS12}, clientTLS{MinVersion: "1.3"}, clientTLS{}},
		{"RSA key exchange", only(tls.TLS_RSA_WITH_AES_128_GCM_SHA256), clientTLS{}, clientTLS{LegacyCiphers: true}},
		{"CBC-SHA256", only(tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256), clientTLS{}, clientTLS{LegacyCiphers: true}},
		{"3DES", only(tls.TLS_RSA_WITH_3DES_EDE_CBC_SHA), clientTLS{}, clientTLS{LegacyCiphers: true}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			target := secure(t, tt.server)
			for keys, want := range map[clientTLS]bool{tt.fails: false, tt.works: true} {
				keys.SkipVerify = true
				if res := probeOnce(t, &httpsOptions{clientTLS: keys}, target); res.OK != want {
					t.Errorf("%+v: %+v, want OK %t", keys, res, want)
				}
			}
		})
	}
	wantProblems(t, &tlsOptions{MinVersion: "1.3", LegacyCiphers: true}, "legacy_ciphers: has no effect")
}

func TestTLSFilesRenewedOnDisk(t *testing.T) {
	filesFrom := func(ca *authority) clientTLS {
		cert := ca.issue(t, -day, 90*day)
		key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
		if err != nil {
			t.Fatal(err)
		}
		return clientTLS{
			CAFile: ca.file, CertFile: writePEM(t, "CERTIFICATE", cert.Certificate[0]), KeyFile: writePEM(t, "PRIVATE KEY", key),
			ServerName: "atm.example",
		}
	}
	ca := newAuthority(t, "New CA")
	used := filesFrom(newAuthority(t, "Old CA"))
	renewed := filesFrom(ca)
	next := filesFrom(ca)
	clients := x509.NewCertPool()
	clients.AddCert(ca.cert)
	p, err := newProber(&httpsOptions{clientTLS: used}, secure(t, &tls.Config{
		Certificates: []tls.Certificate{ca.issue(t, -day, 90*day, "atm.example")}, ClientCAs: clients, ClientAuth: tls.RequireAndVerifyClientCert,
	}))
	if err != nil {
		t.Fatal(err)
	}
	checktest.WantOutcome(t, checktest.ProbeWithin(t, p, probeLimit), "tls: ...not trusted...")
	for _, step := range []struct {
		name, from, to string
		ok             bool
	}{
		{"new CA, old client certificate", renewed.CAFile, used.CAFile, false},
		{"new certificate, old key", renewed.CertFile, used.CertFile, false},
		{"all renewed", renewed.KeyFile, used.KeyFile, true},
		{"next renewal half done", next.CertFile, used.CertFile, true},
		{"CA file missing", used.CAFile, renewed.CAFile, true},
	} {
		if err := os.Rename(step.from, step.to); err != nil {
			t.Fatal(err)
		}
		if res := checktest.ProbeWithin(t, p, probeLimit); res.OK != step.ok {
			t.Errorf("%s: %+v, want OK %t", step.name, res, step.ok)
		}
	}
}
