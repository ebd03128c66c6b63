package probe

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/checks/checktest"
)

// site is a web server with a path for each test case.
func site(t *testing.T) *httptest.Server {
	t.Helper()
	mux := http.NewServeMux()
	mux.HandleFunc("/ok", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "status: UP") })
	mux.HandleFunc("/busy", func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	mux.HandleFunc("/moved", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/ok", http.StatusFound) })
	mux.HandleFunc("/loop", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/loop", http.StatusFound) })
	mux.HandleFunc("/astray", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "ftp://x/")
		w.WriteHeader(http.StatusFound)
	})
	mux.HandleFunc("/nowhere", func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(http.StatusFound) })
	mux.HandleFunc("/early", func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusEarlyHints)
		fmt.Fprint(w, "late")
	})
	mux.HandleFunc("/big", func(w http.ResponseWriter, r *http.Request) {
		for range 300 {
			fmt.Fprint(w, strings.Repeat("x", 1024))
		}
		fmt.Fprint(w, "END")
	})
	mux.HandleFunc("/slow", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "begun")
		if f, ok := w.(http.Flusher); ok {
			f.Flush()
		}
		<-r.Context().Done()
	})
	mux.HandleFunc("/mute", func(w http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	mux.HandleFunc("/echo", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s %s host=%s agent=%s key=%s close=%v proto=%s", r.Method, r.URL.RequestURI(), r.Host,
			r.UserAgent(), r.Header.Get("X-Key"), r.Close, r.Proto)
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s
}

func serverTarget(t *testing.T, s *httptest.Server, limit time.Duration) checks.Target {
	t.Helper()
	return targetOf(addrPort(t, s.Listener.Addr()), limit)
}

func TestHTTP(t *testing.T) {
	t.Parallel()
	s := site(t)
	at := addrPort(t, s.Listener.Addr())
	wantStates(t, []state{
		{"ok", &httpOptions{Path: "/ok"}, at, "ok: HTTP status 200"},
		{"not found", &httpOptions{}, at, "answer: HTTP status 404, wanted 200-299"},
		{"unavailable", &httpOptions{Path: "/busy", ExpectStatus: []string{"200-299", "301"}}, at,
			"answer: HTTP status 503, wanted 200-299, 301"},
		{"wanted 503", &httpOptions{Path: "/busy", ExpectStatus: []string{"503"}}, at, "ok: HTTP status 503"},
		{"redirect is an answer", &httpOptions{Path: "/moved"}, at, "answer: HTTP status 302, wanted 200-299"},
		{"redirect followed", &httpOptions{Path: "/moved", FollowRedirects: true, ExpectBody: "UP"}, at, "ok: HTTP status 200"},
		{"redirected for ever", &httpOptions{Path: "/loop", FollowRedirects: true}, at,
			"answer: more than 5 redirects, the last to " + s.URL + "/loop"},
		{"redirected astray", &httpOptions{Path: "/astray", FollowRedirects: true}, at,
			"answer: redirected to ftp://x/, which is not HTTP"},
		{"redirected nowhere", &httpOptions{Path: "/nowhere", FollowRedirects: true}, at,
			"answer: HTTP status 302 without a usable Location"},
		{"interim answer", &httpOptions{Path: "/early", ExpectBody: "late"}, at, "ok: HTTP status 200"},
		{"body", &httpOptions{Path: "/ok", ExpectBody: "^status: (UP|OK)$"}, at, "ok: HTTP status 200"},
		{"wrong body", &httpOptions{Path: "/ok", ExpectBody: "DOWN"}, at, `answer: the body "status: UP" does not match "DOWN"`},
		{"body beyond the limit", &httpOptions{Path: "/big", ExpectBody: "END"}, at,
			`answer: the body "` + strings.Repeat("x", 60) + `"… does not match "END"`},
		{"slow body is not read", &httpOptions{Path: "/slow"}, at, "ok: HTTP status 200"},
		{"slow body", &httpOptions{Path: "/slow", ExpectBody: "END"}, at, "timeout: only 5 bytes of the body within 1s"},
		{"mute", &httpOptions{Path: "/mute"}, at, "timeout: connected, but no answer within 300ms"},
		{"HEAD", &httpOptions{Path: "/ok", Method: "HEAD"}, at, "ok: HTTP status 200"},
		{"what is sent", &httpOptions{
			Path: "/echo?a=1", Method: "OPTIONS", Host: "atm.bank.example", Headers: map[string]string{"X-Key": "k"},
			ExpectBody: `^OPTIONS /echo\?a=1 host=atm.bank.example agent=rhid key=k close=true proto=HTTP/1.1$`,
		}, at, "ok: HTTP status 200"},
	})
}

func TestHTTPBadServers(t *testing.T) {
	fine := &httpOptions{ExpectBody: "fine"}
	wantStates(t, []state{
		{"not HTTP", fine, halfCloses("SSH-2.0-x\r\n\r\n"), `answer: the answer is not HTTP: malformed HTTP response "SSH-2.0-x"`},
		{"nothing", fine, halfCloses(""), "answer: the target closed the connection without a whole answer"},
		{"half", fine, halfCloses("HTTP/1.1 200 OK\r\nA: b"), "answer: the target closed the connection without a whole answer"},
		{"endless headers", fine, halfCloses("HTTP/1.1 200 OK\r\nA: " + strings.Repeat("b", 65<<10)),
			"answer: the target sends more than 65536 bytes and no whole answer"},
		{"only interim answers", fine, halfCloses(strings.Repeat("HTTP/1.1 100 Continue\r\n\r\n", 20)),
			"answer: more than 8 interim answers (HTTP status 1xx)"},
		{"body breaks off", fine, halfCloses("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nUP"),
			`answer: the body broke off after 2 bytes and does not match "fine"`},
		{"refused", fine, checktest.ClosedPort(t), "refused: connection refused"},
		{"black hole", fine, blackHole(t), "timeout: no answer within 300ms (SYN not answered)"},
	})
}

// Each probe opens its own connection, and ignores proxy settings.
func TestHTTPFreshConnections(t *testing.T) {
	t.Setenv("http_proxy", "http://127.0.0.1:1")
	t.Setenv("HTTP_PROXY", "http://127.0.0.1:1")
	from := make(chan string, 3)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { from <- r.RemoteAddr }))
	defer s.Close()
	to := serverTarget(t, s, probeLimit)
	to.Source = netip.MustParseAddr("127.0.0.78")
	p, err := newProber(&httpOptions{}, to)
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for range 3 {
		if res := p.Probe(t.Context()); !res.OK {
			t.Fatalf("%+v", res)
		}
		addr := <-from
		if !strings.HasPrefix(addr, "127.0.0.78:") {
			t.Errorf("the probe came from %s", addr)
		}
		seen[addr] = true
	}
	if len(seen) != 3 {
		t.Errorf("3 probes on %d connections", len(seen))
	}
}

// Configured headers are not sent to another host after a redirect.
func TestHTTPRedirectToAnotherHost(t *testing.T) {
	got := make(chan *http.Request, 1)
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { got <- r }))
	defer other.Close()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, other.URL+"/there", http.StatusSeeOther)
	}))
	defer s.Close()
	o := httpOptions{
		Method: "POST", Host: "inside.example", FollowRedirects: true,
		Headers: map[string]string{"Authorization": "Basic eDp5", "X-Key": "k"},
	}
	if res := probeOnce(t, &o, serverTarget(t, s, probeLimit)); !res.OK {
		t.Fatalf("%+v", res)
	}
	r := <-got
	want := []string{"GET", "/there", strings.TrimPrefix(other.URL, "http://"), "", ""}
	if d := cmp.Diff(want, []string{r.Method, r.URL.Path, r.Host, r.Header.Get("Authorization"), r.Header.Get("X-Key")}); d != "" {
		t.Errorf("second request (-want +got):\n%s", d)
	}
}

func TestHTTPLocate(t *testing.T) {
	p := &httpProbe{}
	tests := []struct{ in, want string }{
		{"http://10.0.0.1/", "10.0.0.1:80"},
		{"https://10.0.0.1/", "10.0.0.1:443"},
		{"http://[fd00::1]:8080/", "[fd00::1]:8080"},
	}
	for _, tt := range tests {
		u, err := url.Parse(tt.in)
		if err != nil {
			t.Fatal(err)
		}
		got, f := p.locate(context.Background(), u)
		if f != nil || got.String() != tt.want {
			t.Errorf("%s leads to %s (%v), want %s", tt.in, got, f, tt.want)
		}
	}
}

func TestHTTPLeavesNothingOpen(t *testing.T) {
	s := site(t)
	run := func(n int) {
		for range n {
			probeOnce(t, &httpOptions{Path: "/ok", ExpectBody: "UP"}, serverTarget(t, s, probeLimit))
			probeOnce(t, &httpOptions{Path: "/mute"}, serverTarget(t, s, 5*time.Millisecond))
		}
	}
	run(1)
	before := checktest.OpenFiles(t)
	run(20)
	checktest.Eventually(t, "all connections are closed", func() bool { return checktest.OpenFiles(t) <= before })
}

func FuzzStatuses(f *testing.F) {
	for _, s := range []string{"200", "200-299", "100-599", "2xx", "-", "600", "300-200", " 200 - 204 "} {
		f.Add(s, 204)
	}
	f.Fuzz(func(t *testing.T, s string, code int) {
		rs, text, err := parseStatuses([]string{s})
		if err == nil && (len(rs) != 1 || text != s || (included(rs, code) && (code < 100 || code > 599))) {
			t.Errorf("%q became %v, %q", s, rs, text)
		}
	})
}
