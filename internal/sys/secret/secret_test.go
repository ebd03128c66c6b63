package secret

import (
	"strings"
	"testing"
)

func TestCredentialsAreRecognised(t *testing.T) {
	for v, want := range map[Value]string{
		{Password, "password", "p"}:                                        "p",
		{Password, "password", "${file:/p}"}:                               "",
		{Text, "Authorization", "Basic b3A6cHc="}:                          "Basic b3A6cHc=",
		{Text, "Authorization", "Bearer ${file:/p}"}:                       "",
		{Text, "Content-Type", "application/json"}:                         "",
		{Text, "MYSQL_PWD", "swordfish"}:                                   "swordfish",
		{Text, "SSH_KEY", "/etc/rhid/id"}:                                  "",
		{Text, "BYPASS", "1"}:                                              "",
		{Text, "send", "PING\r\n"}:                                         "",
		{Text, "send", "AUTH hunter2\r\n"}:                                 "hunter2",
		{Text, "send", "AUTH ${file:/p}\r\n"}:                              "",
		{Text, "body", `{"user": "u", "password": "swordfish"}`}:           "swordfish",
		{Text, "body", "<pan>4111111111111111</pan>"}:                      "4111111111111111",
		{Hex, "send_hex", "30 0a ff"}:                                      "",
		{Hex, "send_hex", "415554482070"}:                                  "415554482070",
		{Command, "command", "/usr/bin/check -p 3306 -print --key-file x"}: "",
		{Command, "command", "systemctl is-active haproxy"}:                "",
		{Command, "command", "mysqladmin -u op -pswordfish ping"}:          "swordfish",
		{Command, "command", "mysqladmin -u op -p${file:/p} ping"}:         "",
		{Command, "command", "/check.sh -pHunter2"}:                        "Hunter2",
		{Command, "command", "/check.sh --password swordfish"}:             "swordfish",
		{Command, "command", "curl -u op:swordfish http://a/"}:             "swordfish",
		{Command, "command", "curl -H token=$TOKEN http://a/"}:             "",
		{URL, "url", "http://10.0.0.9:9093/api/v2/alerts"}:                 "",
		{URL, "url", "https://a/send?access_token=t"}:                      "t",
		{URL, "url", "https://a/send?access_token=${file:/p}"}:             "",
		{URL, "url", "https://bot:pw@a/"}:                                  "pw",
		{URL, "url", "https://a/services/T0/B0/a1B2c3D4e5F6g7H8i9J0"}:      "a1B2c3D4e5F6g7H8i9J0",
		{Path, "path", "/health?full=1"}:                                   "",
		{Path, "path", "/health?token=abc"}:                                "abc",
		{SQL, "query", "select 1"}:                                         "",
		{CardFields, "41", "00000001"}:                                     "",
		{CardFields, "2", "6222000000000001"}:                              "6222000000000001",
	} {
		got := v.Credentials()
		if (len(got) == 0) != (want == "") || (want != "" && got[0] != want) {
			t.Errorf("%v has the credentials %q, want %q", v, got, want)
		}
	}
}

func TestRedactKeepsWhatIsHarmless(t *testing.T) {
	r := NewRedactor([]Value{
		{Command, "command", "check-db --verbose /etc/db.conf db.example.com 10.100.1.1 unreachable Xy7-token-1234"},
		{Path, "path", "/health?token=a%2Fb%2Fcd"},
	}, nil)
	const harmless = "check-db --verbose: /etc/db.conf: db.example.com (10.100.1.1) is unreachable"
	for text, want := range map[string]string{
		harmless:                   harmless,
		"bad token Xy7-token-1234": "bad token " + Mask,
		`answered "no Xy7-tok"…`:   `answered "no ` + Mask + `"…`,
		"no Xy7-tok…":              "no " + Mask + "…",
		"unknown a/b/cd":           "unknown " + Mask,
	} {
		if got := r.Redact(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func TestRedactUnknown(t *testing.T) {
	const text = `path: "/a?token=old" -> http://u:p@h/; fields.2: "4111111111111111"; 1700000000000000000`
	const want = `path: "/a?token=********" -> http://********@h/; fields.2: "********"; 1700000000000000000`
	if got := RedactUnknown(text); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzRedact(f *testing.F) {
	f.Add("mysql -pHunter2 https://u:pw12@a/b?token=${file:/p}&key=abcd…")
	f.Fuzz(func(t *testing.T, text string) {
		for _, kind := range []Kind{Password, Text, Hex, Command, URL, Path, SQL, CardFields} {
			v := Value{Kind: kind, Text: text}
			r := NewRedactor([]Value{v}, nil)
			r.Redact(v.Masked())
			for _, credential := range v.Credentials() {
				if len(strings.TrimSpace(credential)) >= shortest && !strings.Contains(r.Redact(credential), Mask) {
					t.Errorf("%s: %q is not masked", kind, credential)
				}
			}
		}
	})
}
