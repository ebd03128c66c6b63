package probe

import (
	"context"
	"net/http"
	"regexp"
	"strings"

	"rhid/checks"
)

// haproxyScope matches the end of a name, as far as HAProxy accepts it as a scope.
var haproxyScope = regexp.MustCompile(`[A-Za-z0-9._-]{1,20}$`)

func (r *haproxyReader) readPage(ctx context.Context) (*haproxyBackend, *checks.Failure) {
	if len(r.listed.further) > 0 { // A scope selects only one name.
		return r.getPage(ctx, "")
	}
	b, failure := r.getPage(ctx, r.Backend)
	if failure != nil || !r.lacksFrontend(b) {
		return b, failure
	}
	other, failure := r.getPage(ctx, r.frontend)
	if failure != nil {
		return nil, failure
	}
	b.frontend = other.frontend
	return b, nil
}

func (r *haproxyReader) getPage(ctx context.Context, proxy string) (*haproxyBackend, *checks.Failure) {
	s := r.http.connect(ctx, "tcp")
	defer s.close()
	resp := r.http.ask(s, scopedRequest(ctx, r.http.req, proxy))
	switch {
	case s.failed != nil:
		return nil, s.failed
	case resp.StatusCode == http.StatusUnauthorized:
		s.fail(checks.CauseAnswer, "HTTP status 401: HAProxy's statistics page rejected the user or password")
	case resp.StatusCode != http.StatusOK:
		s.fail(checks.CauseAnswer, "HTTP status %d instead of HAProxy's statistics", resp.StatusCode)
	}
	return r.parse(ctx, s, resp.Body)
}

// scopedRequest limits the page to the proxies whose names contain that of proxy.
// A path that has a scope already, or is not in HAProxy's own form, stays as it is.
func scopedRequest(ctx context.Context, req *http.Request, proxy string) *http.Request {
	uri := req.URL.RequestURI()
	scope := haproxyScope.FindString(proxy)
	if scope == "" || !strings.Contains(uri, ";csv") || strings.Contains(uri, "scope=") {
		return req
	}
	req = req.Clone(ctx)
	if req.URL.RawQuery != "" {
		req.URL.RawQuery += ";"
	}
	req.URL.RawQuery += "scope=" + scope
	return req
}
