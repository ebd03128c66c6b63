package probe

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"rhid/checks"
)

const (
	tlsWarnDays = 14 // by default
	day         = 24 * time.Hour
)

type tlsOptions struct {
	clientTLS `yaml:",inline"`
	WarnDays  int `yaml:"warn_days" default:"14" min:"-1" max:"3650" doc:"degraded this many days before a certificate expires; -1: never"`
	FailDays  int `yaml:"fail_days" min:"0" max:"3650" doc:"fail this many days before expiry; an expired certificate always fails"`
}

func (o *tlsOptions) Problems() checks.Problems {
	ps := o.tlsProblems(true, "")
	if warn := cmp.Or(o.WarnDays, tlsWarnDays); warn >= 0 && o.FailDays >= warn {
		ps.Add("fail_days", "%d must be below warn_days %d, or no warning is raised", o.FailDays, warn)
	}
	return ps
}

func (o *tlsOptions) Prober(t checks.Target) (checks.Prober, error) {
	cfg, err := o.tlsConfig()
	return checks.ProbeFunc(func(ctx context.Context) checks.Result {
		s := dialer{t}.connect(ctx, "tcp")
		defer s.close()
		s.secure(cfg)
		s.awaitClientAuth(true)
		if s.failed != nil {
			return s.failed.Result("")
		}
		return o.evaluate(s.bounded.Conn.(*tls.Conn).ConnectionState(), time.Now())
	}), err
}

func (o *tlsOptions) evaluate(cs tls.ConnectionState, now time.Time) checks.Result {
	cert, which := endsFirst(cs)
	left := cert.NotAfter.Sub(now)
	warn := cmp.Or(o.WarnDays, tlsWarnDays)
	until := fmt.Sprintf("%s ends in %s, on %s", which, span(left), cert.NotAfter.UTC().Format(time.DateOnly))
	switch {
	case left <= 0: // seen with skip_verify only
		return checks.Failf(checks.CauseTLS, "%s expired %s ago", which, span(-left)).Result("")
	case left < time.Duration(o.FailDays)*day:
		return checks.Failf(checks.CauseTLS, "%s; fail_days is %d", until, o.FailDays).Result("")
	case warn >= 0 && left < time.Duration(warn)*day:
		return checks.Result{OK: true, Degraded: true, Detail: fmt.Sprintf("%s; warn_days is %d", until, warn)}
	}
	return checks.Result{OK: true, Detail: fmt.Sprintf("%s; %s", tls.VersionName(cs.Version), until)}
}

// endsFirst returns the certificate that limits the target's validity: the first to expire in the
// longest-lived chain.
func endsFirst(cs tls.ConnectionState) (cert *x509.Certificate, which string) {
	cert = cs.PeerCertificates[0] // a TLS server always has one
	var last time.Time
	for _, chain := range cs.VerifiedChains {
		first := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if first.NotAfter.After(last) {
			cert = first
			last = first.NotAfter
		}
	}
	if cert.Equal(cs.PeerCertificates[0]) {
		return cert, "certificate"
	}
	return cert, "the authority's certificate " + checks.Cut(cert.Subject.String(), 120)
}
