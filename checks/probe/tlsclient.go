package probe

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"rhid/checks"
)

// clientTLS holds the TLS keys that check types embed in their options.
type clientTLS struct {
	// The check verifies the server against the authorities in this PEM file. By default it uses those of the system.
	CAFile string `yaml:"ca_file"`

	// The check presents the certificate and chain in this PEM file to a server that asks for one.
	CertFile string `yaml:"cert_file"`

	// This PEM file holds the private key for `cert_file`.
	KeyFile string `yaml:"key_file" secret:"file"`

	// The check asks for this name (SNI), and the server's certificate must have it. The default is the target's host, so you
	// usually need it when the target is an address.
	ServerName string `yaml:"server_name"`

	// The check accepts a certificate whatever its issuer and name, so it no longer notices one that clients would refuse for those.
	SkipVerify bool `yaml:"skip_verify"`

	// The check refuses TLS versions older than this. Lower it only for an old server.
	MinVersion string `yaml:"min_version" default:"1.2" enum:"1.0,1.1,1.2,1.3"`

	// The check also offers cipher suites with RSA key exchange, CBC-SHA256 or 3DES, which some old servers need.
	LegacyCiphers bool `yaml:"legacy_ciphers"`
}

var tlsVersions = map[string]uint16{"1.0": tls.VersionTLS10, "1.1": tls.VersionTLS11, "1.2": tls.VersionTLS12, "1.3": tls.VersionTLS13}

// tlsProblems validates the TLS keys without reading the files. If TLS is not used, it rejects every key that is
// set. enabledBy names the setting that turns TLS on, for the message.
func (s *clientTLS) tlsProblems(used bool, enabledBy string) checks.Problems {
	var ps checks.Problems
	if !used {
		for _, key := range []struct {
			name string
			set  bool
		}{
			{"ca_file", s.CAFile != ""}, {"cert_file", s.CertFile != ""}, {"key_file", s.KeyFile != ""},
			{"server_name", s.ServerName != ""}, {"skip_verify", s.SkipVerify},
			{"min_version", cmp.Or(s.MinVersion, "1.2") != "1.2"}, {"legacy_ciphers", s.LegacyCiphers},
		} {
			if key.set {
				ps.Add(key.name, "has no effect without %s", enabledBy)
			}
		}
		return ps
	}
	if (s.CertFile == "") != (s.KeyFile == "") {
		key := "key_file"
		if s.CertFile == "" {
			key = "cert_file"
		}
		ps.Add(key, "is missing: a client certificate needs cert_file and key_file")
	}
	if s.LegacyCiphers && s.MinVersion == "1.3" {
		ps.Add("legacy_ciphers", "has no effect with min_version 1.3; leave one of them out")
	}
	if s.SkipVerify && s.CAFile != "" {
		ps.Add("ca_file", "has no effect with skip_verify; leave one of them out")
	}
	if strings.ContainsAny(s.ServerName, ":/ ") {
		ps.Add("server_name", "%q is not a name; a port does not belong here", s.ServerName)
	}
	return ps
}

// tlsConfig reads the certificate files. A renewed client certificate is picked up at
// each handshake, a renewed ca_file by withCurrentCAs.
func (s *clientTLS) tlsConfig(protocols ...string) (*tls.Config, error) {
	c := &tls.Config{
		MinVersion:         cmp.Or(tlsVersions[s.MinVersion], tls.VersionTLS12),
		ServerName:         s.ServerName,
		InsecureSkipVerify: s.SkipVerify, // only where the configuration asks for it
		NextProtos:         protocols,
	}
	if s.LegacyCiphers {
		c.CipherSuites = legacyCipherSuites()
	}
	if s.CAFile != "" {
		if err := s.useCAFile(c); err != nil {
			return nil, err
		}
	}
	if s.CertFile != "" {
		if err := s.useClientCertificate(c); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// legacyCipherSuites are all that Go implements except RC4, which RFC 7465 prohibits.
func legacyCipherSuites() []uint16 {
	var ids []uint16
	for _, suite := range append(tls.CipherSuites(), tls.InsecureCipherSuites()...) {
		if !strings.Contains(suite.Name, "RC4") {
			ids = append(ids, suite.ID)
		}
	}
	return ids
}

// handshakeFailure explains a failed TLS handshake or certificate verification for the server name.
func (s *session) handshakeFailure(err error, name string, now time.Time) *checks.Failure {
	var record tls.RecordHeaderError
	var invalid x509.CertificateInvalidError
	var host x509.HostnameError
	var unknown x509.UnknownAuthorityError
	var verify *tls.CertificateVerificationError
	switch {
	case errors.As(err, &record):
		return checks.Failf(checks.CauseTLS, "the target does not speak TLS on this port")
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return checks.Failf(checks.CauseTLS, "the target closed the connection during the TLS handshake")
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		if c := invalid.Cert; now.Before(c.NotBefore) {
			return checks.Failf(checks.CauseTLS, "certificate is not valid before %s (in %s)",
				c.NotBefore.UTC().Format("2006-01-02 15:04 MST"), span(c.NotBefore.Sub(now)))
		}
		return checks.Failf(checks.CauseTLS, "certificate expired %s ago", span(now.Sub(invalid.Cert.NotAfter)))
	case errors.As(err, &host):
		return checks.Failf(checks.CauseTLS, "certificate is for %s, not for %s", certNames(host.Certificate), name)
	case errors.As(err, &unknown) && unknown.Cert != nil:
		return checks.Failf(checks.CauseTLS, "certificate comes from an authority that is not trusted: %s",
			checks.Cut(unknown.Cert.Issuer.String(), 120))
	case errors.As(err, &verify):
		return checks.Failf(checks.CauseTLS, "certificate was not accepted: %s",
			checks.Cut(strings.TrimPrefix(verify.Err.Error(), "x509: "), 120))
	}
	return s.connFailure(err, "connected, but the TLS handshake did not end within "+s.Within())
}

func certNames(c *x509.Certificate) string {
	names := c.DNSNames
	for _, ip := range c.IPAddresses {
		names = append(names[:len(names):len(names)], ip.String())
	}
	if len(names) == 0 {
		return "no name at all"
	}
	return checks.Cut(strings.Join(names, ", "), 120)
}

// span formats a duration in minutes, hours or days.
func span(d time.Duration) string {
	n := int(d / time.Minute)
	unit := "minute"
	switch {
	case d >= 48*time.Hour:
		n = int(d / (24 * time.Hour))
		unit = "day"
	case d >= 2*time.Hour:
		n = int(d / time.Hour)
		unit = "hour"
	}
	if n != 1 {
		unit += "s"
	}
	return fmt.Sprintf("%d %s", n, unit)
}
