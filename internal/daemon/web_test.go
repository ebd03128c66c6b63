package daemon

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"rhid/internal/api/control"
)

// web adds a loopback HTTP listener to the configuration, and returns a function that GETs a path from it.
func (r *rig) web() func(path string) (int, string) {
	r.t.Helper()
	at := fmt.Sprint("127.101.0.2:", freePort(r.t, "127.101.0.2"))
	r.edit("control:", fmt.Sprintf("web: {listen: %q}\ncontrol:", at))
	return func(path string) (int, string) {
		req, err := http.NewRequestWithContext(r.t.Context(), http.MethodGet, "http://"+at+path, nil)
		if err != nil {
			r.t.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return 0, err.Error()
		}
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		if err != nil {
			r.t.Fatal(err)
		}
		return resp.StatusCode, strings.TrimSpace(string(b))
	}
}

// /readyz fails without BGP sessions, while /healthz still passes. A port in use raises an alarm, but the service is announced.
func TestHealthOverHTTP(t *testing.T) {
	r := newRig(t)
	a := listen(t, "")
	r.write(svc("a", vipA, a.Addr().String()))
	ask := r.web()
	b, err := os.ReadFile(r.file())
	if err != nil {
		t.Fatal(err)
	}
	_, at, _ := strings.Cut(string(b), `web: {listen: "`)
	at, _, _ = strings.Cut(at, `"`)
	busy, err := net.Listen("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	r.start()
	r.routes(vipA)
	alarm := func(s control.Status) bool {
		return slices.ContainsFunc(s.Alarms, func(a control.Alarm) bool {
			return a.Code == control.AlarmWeb && strings.Contains(a.Detail, "address already in use")
		})
	}
	r.until("the port that is in use is an alarm", alarm)
	busy.Close() //nolint:errcheck,gosec // it is a test server
	r.until("the alarm is over", func(s control.Status) bool { return !alarm(s) })

	for _, path := range []string{"/healthz", "/readyz"} {
		if code, text := ask(path); code != http.StatusOK || text != "ok" {
			t.Errorf("%s: %d %s", path, code, text)
		}
	}
	if code, text := ask("/api/v1/status"); code != http.StatusOK || !strings.Contains(text, `"exportable":["`+vipA+`"]`) {
		t.Errorf("status: %d %s", code, text)
	}
	if code, text := ask("/"); code != http.StatusOK || strings.Count(text, `class="holder`) != 1 {
		t.Errorf("the page of a single host: %d %s", code, text)
	}
	if err := r.router.Stop(context.Background()); err != nil {
		t.Fatal(err)
	}
	const want = "0 BGP sessions of the 1 that are needed"
	r.eventually("not ready without its router", func() error {
		if code, text := ask("/readyz"); code != http.StatusServiceUnavailable || text != want {
			return fmt.Errorf("%d %s, want %s", code, text, want)
		}
		return nil
	})
	if code, text := ask("/healthz"); code != http.StatusOK {
		t.Errorf("alive without its router: %d %s", code, text)
	}
}
