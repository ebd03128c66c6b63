package probe

import (
	"crypto/tls"
	"reflect"
	"strings"
	"testing"
	"time"

	"rhid/checks"
)

// warnedEarly is the outcome of a check from warningEarly, for a certificate of 90 days.
const warnedEarly = "ok: ...; certificate ends in ... days, on ...; warn_days is 100"

// warningEarly returns a copy of a check's options with warn_days set to 100.
func warningEarly[T any](options *T) *T {
	early := *options
	reflect.ValueOf(&early).Elem().FieldByName("WarnDays").SetInt(100)
	return &early
}

func TestEveryTypeWithTLSKeysHasWarnDays(t *testing.T) {
	for _, checkType := range Types() {
		options := reflect.TypeOf(checkType.New()).Elem()
		_, speaksTLS := options.FieldByName("CAFile")
		if _, warns := options.FieldByName("WarnDays"); warns != speaksTLS {
			t.Errorf("%s: has ca_file: %t, has warn_days: %t", checkType.Name, speaksTLS, warns)
		}
	}
}

// The result must not be degraded, because `degraded: down` would then move the service.
func TestExpiringCertificateWarnsAndDoesNotDegrade(t *testing.T) {
	ca := newAuthority(t, "Bank CA")
	to := secure(t, &tls.Config{Certificates: []tls.Certificate{ca.issue(t, -day, 10*day+time.Hour, "atm.example")}})
	trust := clientTLS{CAFile: ca.file, ServerName: "atm.example"}
	for days, warns := range map[int]bool{0: true, 11: true, 10: false, -1: false} {
		warning := expiryWarning{WarnDays: days}
		held, _ := heldProber(t, &heldOptions{TLS: true, clientTLS: trust, expiryWarning: warning}, to)
		for name, res := range map[string]checks.Result{
			"https":       probeOnce(t, &httpsOptions{clientTLS: trust, expiryWarning: warning}, to),
			"held":        held.Probe(t.Context()),
			"held, again": held.Probe(t.Context()),
		} {
			warned := strings.HasPrefix(res.Expiring, "certificate ends in 10 days") && strings.HasSuffix(res.Detail, res.Expiring)
			if !res.OK || res.Degraded || warned != warns {
				t.Errorf("%s with warn_days %d: %+v", name, days, res)
			}
		}
	}
}

func TestWarnDaysNeedsTLS(t *testing.T) {
	problems := warningEarly(&grpcOptions{}).Problems()
	if len(problems) != 1 || problems[0].Key != "warn_days" {
		t.Errorf("problems: %+v", problems)
	}
}
