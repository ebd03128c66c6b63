package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestProbeExitStatus(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	const get = `--send=GET\x20/\x20HTTP/1.0\r\n\r\n `
	for _, tt := range []struct {
		flags string
		code  int
		want  string
	}{
		{"", 0, "0 failed"},
		{get + "--expect=404 --json", 0, `"outages":0`},
		{get + "--expect=welcome -o json", exitNo, `"kind":"outage","cause":"answer"`},
		{"--for=-1s", exitUsage, "--for"},
		{"--interval=0s", exitUsage, "at least 10ms"},
		{"--timeout=0s", exitUsage, "at least 1ms"},
		{"--timeout=1d", exitUsage, "raise --interval"},
		{"--held=-1", exitUsage, "between 0 and 1000"},
		{"--held=1001", exitUsage, "between 0 and 1000"},
		{"--held-timeout=1s", exitUsage, "between 2s and 2m"},
		{"--held-interval=1ms", exitUsage, "at least 10ms"},
		{"--held-interval=1s", exitUsage, "needs --send"},
		{`--send=a\q`, exitUsage, "--send: invalid escape at byte 2"},
		{`--expect=\`, exitUsage, "--expect: invalid escape at byte 1"},
	} {
		var out strings.Builder
		args := strings.Fields("probe --for=1ms --timeout=1m --held=0 " + server.Listener.Addr().String() + " " + tt.flags)
		if code := run(args, &out, &out); code != tt.code || !strings.Contains(out.String(), tt.want) {
			t.Errorf("%s: exit status %d, want %d and %q in:\n%s", tt.flags, code, tt.code, tt.want, &out)
		}
	}
}
