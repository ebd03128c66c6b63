package probe

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strconv"
	"testing"

	"rhid/checks"
)

func TestHTTPSendsItsBody(t *testing.T) {
	const body = `{"ping": "支付"}`
	var elsewhere string
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got, _ := io.ReadAll(r.Body)
		if status, err := strconv.Atoi(r.URL.Path[1:]); err == nil {
			http.Redirect(w, r, "/", status)
		} else if r.URL.Path == "/away" {
			http.Redirect(w, r, elsewhere, http.StatusTemporaryRedirect)
		} else {
			fmt.Fprintf(w, "%s %d %s", r.Method, r.ContentLength, got)
		}
	})
	server, other := httptest.NewServer(handler), httptest.NewServer(handler)
	defer server.Close()
	defer other.Close()
	elsewhere = other.URL
	address := netip.MustParseAddrPort(server.Listener.Addr().String())
	sent := fmt.Sprint("POST ", len(body), " ", body)
	for path, want := range map[string]string{"/": sent, "/307": sent, "/303": "GET 0 ", "/away": "POST 0 "} {
		options := httpOptions{Method: "POST", Path: path, Body: body, FollowRedirects: true, ExpectBody: "^" + regexp.QuoteMeta(want) + "$"}
		p, err := options.Prober(checks.Target{Host: address.Addr().String(), Addr: address.Addr(), Port: address.Port()})
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if result := p.Probe(t.Context()); !result.OK {
				t.Errorf("%s: %s", path, result.Detail)
			}
		}
	}
	if problems := (&httpOptions{Body: body}).Problems(); len(problems) != 1 {
		t.Errorf("want one problem for a body with GET, got %v", problems)
	}
}
