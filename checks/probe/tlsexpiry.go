package probe

import (
	"cmp"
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

// certificateEnd is the time at which a server's certificate chain stops being valid. It is zero without TLS.
type certificateEnd struct {
	at    time.Time
	which string // names the certificate in a message
}

// certificateEndOf finds the certificate that limits the server's validity: the first to expire in the longest-lived chain.
func certificateEndOf(cs tls.ConnectionState) certificateEnd {
	cert := cs.PeerCertificates[0] // a TLS server always has one
	var last time.Time
	for _, chain := range cs.VerifiedChains {
		first := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if first.NotAfter.After(last) {
			cert = first
			last = first.NotAfter
		}
	}
	if cert.Equal(cs.PeerCertificates[0]) {
		return certificateEnd{at: cert.NotAfter, which: "certificate"}
	}
	return certificateEnd{at: cert.NotAfter, which: "the authority's certificate " + checks.Cut(cert.Subject.String(), 120)}
}

// earlier returns the end that comes first, and ignores one that is zero.
func (e certificateEnd) earlier(other certificateEnd) certificateEnd {
	if e.at.IsZero() || (!other.at.IsZero() && other.at.Before(e.at)) {
		return other
	}
	return e
}

func (e certificateEnd) describe(now time.Time) string {
	left := e.at.Sub(now)
	if left <= 0 { // seen with skip_verify, or on a held connection
		return fmt.Sprintf("%s expired %s ago", e.which, span(-left))
	}
	return fmt.Sprintf("%s ends in %s, on %s", e.which, span(left), e.at.UTC().Format(time.DateOnly))
}

// warning returns the warning that is due with this value of warn_days, or "".
func (e certificateEnd) warning(warnDays int, now time.Time) string {
	days := cmp.Or(warnDays, tlsWarnDays)
	if e.at.IsZero() || days < 0 || e.at.Sub(now) >= time.Duration(days)*day {
		return ""
	}
	return fmt.Sprintf("%s; warn_days is %d", e.describe(now), days)
}

// expiryWarning is embedded by the check types that speak another protocol over TLS. Unlike the tls check, they do not
// become degraded, because a service with `degraded: down` would then move although its clients are served.
type expiryWarning struct {
	// rhid raises the alarm `certificate-expiring` when the server's certificate or its chain has fewer days left than this. That
	// moves no service. Set -1 for no warning.
	WarnDays int `yaml:"warn_days" default:"14" min:"-1" max:"3650"`
}

// noExpiryWarning is for the types that have no TLS keys, and so could not turn the warning off.
func noExpiryWarning() expiryWarning { return expiryWarning{WarnDays: -1} }

// optionalTLSProblems is tlsProblems for a type in which TLS can be off. It also rejects warn_days then.
func (s *clientTLS) optionalTLSProblems(w expiryWarning, used bool, enabledBy string) checks.Problems {
	ps := s.tlsProblems(used, enabledBy)
	if !used && cmp.Or(w.WarnDays, tlsWarnDays) != tlsWarnDays {
		ps.Add("warn_days", "has no effect without %s", enabledBy)
	}
	return ps
}

// warnOfExpiry adds the warning to a successful result, if it is due.
func (w expiryWarning) warnOfExpiry(res checks.Result, end certificateEnd) checks.Result {
	if warning := end.warning(w.WarnDays, time.Now()); res.OK && warning != "" {
		res.Expiring = warning
		res.Detail += "; " + warning
	}
	return res
}

// newTLSProber is newSessionProber for a protocol over TCP that may use TLS.
func (w expiryWarning) newTLSProber(t checks.Target, protocol string, talk func(s *session) (good string)) checks.Prober {
	return &sessionProber{dialer: dialer{t}, network: "tcp", protocol: protocol, talk: talk, expiry: w}
}
