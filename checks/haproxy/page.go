package haproxy

import (
	"cmp"
	"context"
	"net/http"
	"regexp"
	"strings"

	"rhid/checks"
)

// defaultPath is where HAProxy has its statistics page, unless `stats uri` moves it.
const defaultPath = "/haproxy?stats;csv"

// scopePattern matches the end of a name, as far as HAProxy accepts it as a scope.
var scopePattern = regexp.MustCompile(`[A-Za-z0-9._-]{1,20}$`)

func (r *statsReader) readPage(ctx context.Context) (*backendStats, *checks.Failure) {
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

func (r *statsReader) getPage(ctx context.Context, proxy string) (*backendStats, *checks.Failure) {
	s := r.askPage(ctx, proxy)
	defer s.close()
	return r.parse(ctx, s)
}

// askPage requests the statistics of the proxies whose names contain that of proxy, or all statistics if proxy is empty.
func (r *statsReader) askPage(ctx context.Context, proxy string) *reply {
	status, body, failure := r.page.Get(ctx, r.scopedQuery(proxy))
	if failure != nil {
		return &reply{failed: failure}
	}
	s := &reply{in: body, end: func() { body.Close() }}
	switch {
	case status == http.StatusUnauthorized:
		s.failed = checks.Failf(checks.CauseAnswer, "HTTP status 401: HAProxy's statistics page rejected the user or password")
	case status != http.StatusOK:
		s.failed = checks.Failf(checks.CauseAnswer, "HTTP status %d instead of HAProxy's statistics", status)
	}
	return s
}

// scopedQuery returns the query that limits the page to the proxies whose names contain that of proxy.
// A path that has a scope already, or is not in HAProxy's own form, stays as it is.
func (r *statsReader) scopedQuery(proxy string) string {
	query := r.page.Query()
	path := cmp.Or(r.Path, defaultPath)
	scope := scopePattern.FindString(proxy)
	if scope == "" || !strings.Contains(path, ";csv") || strings.Contains(path, "scope=") {
		return query
	}
	if query != "" {
		query += ";"
	}
	return query + "scope=" + scope
}
