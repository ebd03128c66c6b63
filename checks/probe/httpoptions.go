package probe

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"rhid/checks"
)

type statusRange struct{ from, to int }

// parseStatuses parses ranges such as 200-299 and single codes, and also returns them as text for
// messages. An empty list means 200-299.
func parseStatuses(list []string) ([]statusRange, string, error) {
	if len(list) == 0 {
		list = []string{"200-299"}
	}
	var out []statusRange
	for _, s := range list {
		lo, hi, isRange := strings.Cut(s, "-")
		if !isRange {
			hi = lo
		}
		from, err1 := strconv.Atoi(strings.TrimSpace(lo))
		to, err2 := strconv.Atoi(strings.TrimSpace(hi))
		if err1 != nil || err2 != nil || from < 100 || to > 599 || from > to {
			return nil, "", fmt.Errorf("expect_status: %q is neither a status code nor a range such as 200-299", s)
		}
		out = append(out, statusRange{from, to})
	}
	return out, strings.Join(list, ", "), nil
}

func included(rs []statusRange, code int) bool {
	return slices.ContainsFunc(rs, func(r statusRange) bool { return r.from <= code && code <= r.to })
}

func (o *httpOptions) Problems() checks.Problems {
	var ps checks.Problems
	if o.Method != "" && (!httpguts.ValidHeaderFieldName(o.Method) || o.Method != strings.ToUpper(o.Method)) {
		ps.Add("method", "%q is not a request method in capitals", o.Method)
	}
	if o.Path != "" {
		if _, err := url.ParseRequestURI(o.Path); err != nil || o.Path[0] != '/' || strings.ContainsAny(o.Path, " #") {
			ps.Add("path", "%q must begin with / and have neither blank nor fragment", o.Path)
		}
	}
	if o.Host != "" && (!httpguts.ValidHostHeader(o.Host) || strings.ContainsAny(o.Host, "/ @?#")) {
		ps.Add("host", "%q is not a host name or host:port", o.Host)
	}
	for _, k := range slices.Sorted(maps.Keys(o.Headers)) {
		if msg := headerProblem(k, o.Headers[k]); msg != "" {
			ps.Add("headers", "%q %s", k, msg)
		}
	}
	if _, _, err := parseStatuses(o.ExpectStatus); err != nil {
		ps.Add("expect_status", "%s", strings.TrimPrefix(err.Error(), "expect_status: "))
	}
	if _, err := regexp.Compile(o.ExpectBody); err != nil {
		ps.Add("expect_body", "is not a regular expression: %v", err)
	}
	return append(ps, o.bodyProblems()...)
}

func (o *httpOptions) bodyProblems() (ps checks.Problems) {
	if len(o.Body) > httpBodyLimit {
		ps.Add("body", "has %d bytes; the limit is %d", len(o.Body), httpBodyLimit)
	}
	if method := cmp.Or(o.Method, http.MethodGet); o.Body != "" && (method == http.MethodGet || method == http.MethodHead) {
		ps.Add("body", "has no meaning in a %s request; add method: POST", method)
	}
	if o.ExpectBody != "" && o.Method == "HEAD" {
		ps.Add("expect_body", "cannot be met: an answer to HEAD has no body")
	}
	return ps
}

func headerProblem(name, value string) string {
	switch {
	case !httpguts.ValidHeaderFieldName(name):
		return "is not a header name"
	case !httpguts.ValidHeaderFieldValue(value):
		return "has a value with characters that no header may have"
	}
	switch strings.ToLower(name) {
	case "host":
		return "is set with host"
	case "connection", "content-length", "transfer-encoding", "upgrade", "trailer", "te":
		return "is set by rhid"
	}
	return ""
}
