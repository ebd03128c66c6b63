package probe

import (
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/checks/checktest"
)

const ldapInvalidCredentials = "\x30\x0c\x02\x01\x01\x61\x07\x0a\x01\x31\x04\x00\x04\x00"

func mustProber(t *testing.T, o checks.Options, to checks.Target) checks.Prober {
	t.Helper()
	p, err := newProber(o, to)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestBackoffSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b backoff
		var attempts []int
		for second := range 247 {
			if _, active := b.active(); !active {
				attempts = append(attempts, second)
				b.record(checks.Result{OK: second == 244}, maxLoginBackoff)
			}
			<-time.After(time.Second)
		}
		if diff := cmp.Diff([]int{0, 1, 2, 4, 8, 16, 32, 64, 124, 184, 244, 245, 246}, attempts); diff != "" {
			t.Error(diff)
		}
	})
}

func TestOnlyRejectedLoginsBackOff(t *testing.T) {
	t.Parallel()
	login := databaseLogin{Password: "b"}
	my := &mysqlOptions{User: "a", databaseLogin: login}
	postgres := &postgresOptions{User: "a", databaseLogin: login}
	for name, tt := range map[string]struct {
		options checks.Options
		server  any
		want    bool
	}{
		"mysql":             {my, inTurn(myGreeting(0xf7fe), myErrPacket(2, 1045, "#28000No")), true},
		"mysql full":        {my, inTurn(myErrPacket(0, 1040, "Too many connections")), false},
		"postgres":          {postgres, holds(pgErr("28P01", "no")), true},
		"postgres starting": {postgres, holds(pgErr("57P03", "starting")), false},
		"ftp":               {&ftpOptions{}, inTurn("220 a\r\n", "331 b\r\n", "530 no\r\n"), true},
		"ftp busy":          {&ftpOptions{}, inTurn("421 busy\r\n"), false},
		"ldap":              {&ldapOptions{BindDN: "cn=a", Password: "b"}, inTurn("", ldapInvalidCredentials), true},
	} {
		p := mustProber(t, tt.options, place(t, tt.server, probeLimit))
		backedOff := false
		for range 10 {
			res := checktest.ProbeWithin(t, p, probeLimit)
			checktest.WantOutcome(t, res, "answer: ...")
			backedOff = backedOff || strings.Contains(res.Detail, "backing off")
		}
		if backedOff != tt.want {
			t.Errorf("%s: backed off is %v", name, backedOff)
		}
	}
}

func TestRADIUSRejectBacksOffUnlessExpected(t *testing.T) {
	for expect, want := range map[string]time.Duration{"accept": maxLoginBackoff, "reject": 0, "any": 0} {
		var s session
		(&radiusOptions{Expect: expect}).evaluate(&s, &radiusReply{code: radiusAccessReject})
		if s.backoffLimit != want {
			t.Errorf("expect %s: backoff limit is %s, want %s", expect, s.backoffLimit, want)
		}
	}
}

func TestFailedProbeEndsItsSession(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		options               checks.Options
		greeting, reply, want string
	}{
		{&smtpOptions{}, "220 a\r\n", "550 no\r\n", "QUIT\r\n"},
		{&ftpOptions{}, "220 a\r\n", "530 no\r\n", "QUIT\r\n"},
		{&ldapOptions{BindDN: "cn=a", Password: "b"}, "", ldapInvalidCredentials, "\x42\x00"}, // UnbindRequest
	} {
		sent := make(chan []byte, 1)
		probeOnce(t, tt.options, place(t, func(c net.Conn) {
			_, _ = io.WriteString(c, tt.greeting)
			_, _ = c.Read(make([]byte, 1))
			_, _ = io.WriteString(c, tt.reply)
			rest, _ := io.ReadAll(c)
			sent <- rest
		}, probeLimit))
		if got := string(<-sent); !strings.HasSuffix(got, tt.want) {
			t.Errorf("%T sent %q, want it to end with %q", tt.options, got, tt.want)
		}
	}
}

func TestMySQLDelayedLoginUsesOneConnection(t *testing.T) {
	t.Parallel()
	for user, want := range map[string]string{"": "ok: ...delays this login...", "a": "timeout: ...no MySQL answer to the login..."} {
		var logins atomic.Int32
		p := mustProber(t, &mysqlOptions{User: user}, place(t, func(c net.Conn) {
			_, _ = io.WriteString(c, myGreeting(0xf7fe))
			if _, err := c.Read(make([]byte, 1)); err == nil {
				logins.Add(1)
			}
			<-t.Context().Done()
		}, time.Hour))
		checktest.Eventually(t, "the login is sent", func() bool {
			checktest.ProbeWithin(t, p, shortLimit)
			return logins.Load() > 0
		})
		for range 5 {
			checktest.WantOutcome(t, checktest.ProbeWithin(t, p, shortLimit), want)
		}
		if n := logins.Load(); n != 1 {
			t.Errorf("user %q: %d logins, want 1", user, n)
		}
	}
}
