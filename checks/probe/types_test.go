package probe

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
)

// An invalid target or file is reported when the prober is created.
func TestNewProberRejectsInvalidSettings(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "empty.pem")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	near := checks.Target{Host: "10.0.0.1"}
	far := checks.Target{Host: "fd00::1", Port: 1, Source: netip.MustParseAddr("10.0.0.1")}
	port := checks.Target{Host: "10.0.0.1", Port: 1}
	soon := checks.Target{Host: "10.0.0.1", Limit: 800 * time.Millisecond}
	tests := []struct {
		opts checks.Options
		to   checks.Target
		want string
	}{
		{&tcpOptions{}, checks.Target{}, "the check needs a target"},
		{&tcpOptions{}, near, "target 10.0.0.1 has no port"},
		{&tcpOptions{}, far, "different address families"},
		{&tcpOptions{SendHex: "0"}, port, "send_hex must be pairs"},
		{&icmpOptions{}, checks.Target{}, "the check needs a target"},
		{&icmpOptions{Count: 9}, soon, "9 echo requests every 100ms take 800ms, which must be shorter than the timeout 800ms"},
		{&icmpOptions{Spacing: time.Microsecond}, near, "icmp check: spacing 1µs is shorter"},
		{&tlsOptions{FailDays: 14}, port, "fail_days 14 must be below"},
		{&httpsOptions{CAFile: "/no/such.pem"}, port,
			"https check: read ca_file: /no/such.pem cannot be read: no such file or directory"},
		{&httpsOptions{CAFile: empty}, port, "has no certificate in PEM form"},
		{&httpsOptions{CertFile: empty, KeyFile: empty}, port, "https check: load cert_file and key_file: "},
		{&httpsOptions{KeyFile: empty}, port, "https check: cert_file is missing"},
		{&tlsOptions{CAFile: "/no/such.pem"}, port, "tls check: read ca_file"},
	}
	for _, tt := range tests {
		if _, err := newProber(tt.opts, tt.to); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("error %v, want %q", err, tt.want)
		}
	}
}

func TestProblems(t *testing.T) {
	tests := []struct {
		name string
		opts checks.Options
		want []string // key: beginning of the message
	}{
		{"tcp both sends", &tcpOptions{Send: "x", SendHex: "00"}, []string{"send_hex: cannot be combined with send"}},
		{"tcp both expects", &tcpOptions{Expect: "x", ExpectHex: "00"}, []string{"expect_hex: cannot be combined with expect"}},
		{"tcp bad hex", &tcpOptions{SendHex: "0g", ExpectHex: "123"}, []string{"send_hex: must be pairs", "expect_hex: must be pairs"}},
		{"tcp too much expected", &tcpOptions{Expect: strings.Repeat("x", 65537)}, []string{"expect: is longer than the 65536 bytes"}},
		{"tcp prefix of nothing", &tcpOptions{Match: "prefix"}, []string{"match: needs expect"}},
		{"http method", &httpOptions{Method: "get"}, []string{`method: "get" is not a request method`}},
		{"http method with blank", &httpOptions{Method: "GET /"}, []string{`method: "GET /" is not`}},
		{"http path", &httpOptions{Path: "health"}, []string{`path: "health" must begin with /`}},
		{"http path with blank", &httpOptions{Path: "/a b"}, []string{`path: "/a b" must`}},
		{"http path is a URL", &httpOptions{Path: "http://x/"}, []string{"path: "}},
		{"http host", &httpOptions{Host: "http://x"}, []string{`host: "http://x" is not`}},
		{"http header name", &httpOptions{Headers: map[string]string{"a b": "x"}}, []string{`headers: "a b" is not a header name`}},
		{"http header value", &httpOptions{Headers: map[string]string{"a": "x\r\ny: z"}}, []string{`headers: "a" has a value`}},
		{"http header host", &httpOptions{Headers: map[string]string{"Host": "x"}}, []string{`headers: "Host" is set with host`}},
		{"http header connection", &httpOptions{Headers: map[string]string{"connection": "x"}}, []string{`headers: "connection" is set by rhid`}},
		{"http status", &httpOptions{ExpectStatus: []string{"200", "2xx"}}, []string{`expect_status: "2xx" is neither`}},
		{"http status backwards", &httpOptions{ExpectStatus: []string{"299-200"}}, []string{`expect_status: "299-200"`}},
		{"http body", &httpOptions{ExpectBody: "("}, []string{"expect_body: is not a regular expression"}},
		{"http body of HEAD", &httpOptions{Method: "HEAD", ExpectBody: "x"}, []string{"expect_body: cannot be met"}},
		{"https key alone", &httpsOptions{KeyFile: "k"}, []string{"cert_file: is missing"}},
		{"https cert alone", &httpsOptions{CertFile: "c"}, []string{"key_file: is missing"}},
		{"https CA of no use", &httpsOptions{CAFile: "c", SkipVerify: true}, []string{"ca_file: has no effect"}},
		{"https name with port", &httpsOptions{ServerName: "a:443"}, []string{`server_name: "a:443" is not a name`}},
		{"https has those of http", &httpsOptions{Path: "x"}, []string{"path: "}},
		{"icmp spacing", &icmpOptions{Spacing: time.Microsecond}, []string{"spacing: 1µs is shorter"}},
		{"udp nothing", &udpOptions{}, []string{"send: is missing"}},
		{"udp both", &udpOptions{Send: "x", SendHex: "00", Expect: "x", ExpectHex: "00"},
			[]string{"send_hex: cannot be combined", "expect_hex: cannot be combined"}},
		{"udp too much", &udpOptions{Send: strings.Repeat("x", 65508), Expect: strings.Repeat("x", 8193)},
			[]string{"send: is longer than the 65507 bytes", "expect: is longer than the 8192 bytes"}},
		{"udp silence expected", &udpOptions{Send: "x", Expect: "x", Silence: "ok"}, []string{"silence: cannot be ok"}},
		{"held keepalive", &heldOptions{Keepalive: 1500 * time.Millisecond}, []string{"keepalive: 1.5s is not whole seconds"}},
		{"held without TLS", &heldOptions{CAFile: "c", CertFile: "c", KeyFile: "k", ServerName: "a", SkipVerify: true},
			[]string{"ca_file: has no effect without tls", "cert_file: has", "key_file: has", "server_name: has", "skip_verify: has"}},
		{"held TLS", &heldOptions{CertFile: "c", TLS: true}, []string{"key_file: is missing"}},
		{"tls days", &tlsOptions{WarnDays: 7, FailDays: 7}, []string{"fail_days: 7 must be below warn_days 7"}},
		{"tls has those of all", &tlsOptions{SkipVerify: true, CAFile: "c"}, []string{"ca_file: has no effect"}},
		{"smtp name", &smtpOptions{Helo: "a b"}, []string{`helo: "a b" is not a name`}},
		{"smtp without TLS", &smtpOptions{CAFile: "c"},
			[]string{"ca_file: has no effect without tls: starttls or implicit"}},
		{"ftp all wrong", &ftpOptions{User: "a\r\nDELE x", Password: "p", PasswordFile: "f", File: "a\n"},
			[]string{"password_file: cannot be combined", "user: has characters", "file: has characters"}},
		{"ftp without TLS", &ftpOptions{ServerName: "a"}, []string{"server_name: has no effect without tls: explicit"}},
		{"radius nothing", &radiusOptions{}, []string{"secret: is missing", "user: is missing"}},
		{"radius all wrong", &radiusOptions{Secret: "s", SecretFile: "f", User: "u", Password: "p", PasswordFile: "f",
			NASID: strings.Repeat("x", 254)},
			[]string{"secret_file: cannot be combined", "nas_identifier: has 254 bytes", "password_file: cannot be combined"}},
		{"radius status", &radiusOptions{Request: "status", Secret: "s", User: "u", Password: "p", Expect: "reject"},
			[]string{"user: has no effect", "password: has no effect", "expect: cannot be reject"}},
		{"radius long password", &radiusOptions{Secret: "s", User: "u", Password: strings.Repeat("x", 129)},
			[]string{"password: is longer than the 128 bytes"}},
		{"dns no name", &dnsOptions{Query: "a..b"}, []string{`query: "a..b" is not`}},
		{"dns records", &dnsOptions{Query: "a.example", Expect: []string{"10.0.0.1", "fd00::1", "10.0.0.1\n$INCLUDE /etc/passwd", "10.0.0.1 x"}},
			[]string{`expect: "fd00::1" is not a record of type A`, `expect: "10.0.0.1\n$INCLUDE`, `expect: "10.0.0.1 x" is not`}},
		{"dns no record", &dnsOptions{Query: "a.example", ExpectRcode: "NXDOMAIN", Expect: []string{"10.0.0.1"}},
			[]string{"expect: cannot be met"}},
		{"dns exactly nothing", &dnsOptions{Query: "a.example", Match: "exact"}, []string{"match: needs expect"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) { wantProblems(t, tt.opts, tt.want...) })
	}
}

func wantProblems(t *testing.T, o checks.Options, want ...string) {
	t.Helper()
	checktest.WantProblems(t, o, want...)
}
