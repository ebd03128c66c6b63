package probe

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"rhid/checks"
)

type httpOptions struct {
	// The request uses this HTTP method.
	Method string `yaml:"method" default:"GET"`

	// The check requests this path, which may include a query. Choose one that creates no session, because the check keeps no
	// cookies.
	Path string `yaml:"path" default:"/" secret:"path"`

	// The request has this `Host` header, which selects a virtual host. The default is the target.
	Host string `yaml:"host"`

	// The request has these additional headers.
	Headers map[string]string `yaml:"headers" secret:"text"`

	// The request carries this body, usually with `method: POST`. Give its `Content-Type` in `headers`.
	Body string `yaml:"body" secret:"text"`

	// The response must have one of these status codes. Ranges are allowed, as in `[200-299, 301]`.
	ExpectStatus []string `yaml:"expect_status" default:"200-299"`

	// This regular expression (RE2) must match within the first 256 KiB of the response's body.
	ExpectBody string `yaml:"expect_body"`

	// The check follows up to five redirects and judges the last response. Otherwise it judges the redirect itself.
	FollowRedirects bool `yaml:"follow_redirects"`
}

const (
	httpBodyLimit    = 256 << 10 // bytes of a body that expect_body sees
	httpMaxRedirects = 5
	httpMaxInterim   = 8 // 1xx responses before the final one
)

// httpProbe is an http or https check. It speaks HTTP/1.1 itself, on a new connection for each request, so
// that it knows which phase failed and no state carries over.
type httpProbe struct {
	dialer
	req      *http.Request
	encoded  []byte // req as it is sent
	want     []statusRange
	wantText string
	body     *regexp.Regexp
	follow   bool
	tls      *tls.Config // its ServerName, if set, also applies after redirects
	expiry   expiryWarning
}

func (o *httpOptions) Prober(t checks.Target) (checks.Prober, error) {
	return o.probeOf(t, "http", &clientTLS{})
}

// probeOf creates the prober for both http and https.
func (o *httpOptions) probeOf(t checks.Target, scheme string, secure *clientTLS) (*httpProbe, error) {
	var err error
	p := &httpProbe{dialer: dialer{t}, follow: o.FollowRedirects, expiry: noExpiryWarning()}
	if p.want, p.wantText, err = parseStatuses(o.ExpectStatus); err != nil {
		return nil, err
	}
	if o.ExpectBody != "" {
		if p.body, err = regexp.Compile(o.ExpectBody); err != nil {
			return nil, fmt.Errorf("expect_body: %w", err)
		}
	}
	if p.tls, err = secure.tlsConfig("http/1.1"); err != nil { // http needs it after a redirect to https
		return nil, err
	}
	if p.req, err = o.request(scheme, net.JoinHostPort(t.Host, strconv.Itoa(int(t.Port)))); err != nil {
		return p, err
	}
	p.encoded = encodeRequest(p.req)
	return p, nil
}

func encodeRequest(req *http.Request) []byte {
	var b bytes.Buffer
	if req.GetBody != nil { // An earlier request has read the body.
		req.Body, _ = req.GetBody() //nolint:errcheck // it is a string
	}
	_ = req.Write(&b) // writes to memory
	return b.Bytes()
}

func (o *httpOptions) request(scheme, authority string) (*http.Request, error) {
	ref, err := url.ParseRequestURI(cmp.Or(o.Path, "/"))
	if err != nil {
		return nil, fmt.Errorf("path: %w", err)
	}
	ref.Scheme = scheme
	ref.Host = authority
	req, err := http.NewRequest(cmp.Or(o.Method, http.MethodGet), ref.String(), strings.NewReader(o.Body))
	if err != nil {
		return nil, fmt.Errorf("make the request: %w", err)
	}
	req.Close = true
	req.Host = cmp.Or(o.Host, req.Host)
	req.Header.Set("User-Agent", "rhid")
	for k, v := range o.Headers {
		req.Header.Set(k, v)
	}
	return req, nil
}

func (p *httpProbe) Probe(ctx context.Context) checks.Result {
	to, f := p.Resolve(ctx)
	req := p.req
	var end certificateEnd // the earliest of all hops
	for hops := 0; f == nil; hops++ {
		s := p.connectFor(ctx, req, to)
		var next *http.Request
		var good string
		good, next, f = p.exchange(s, req)
		end = end.earlier(s.certificateEnd)
		if f != nil || next == nil {
			return p.expiry.warnOfExpiry(f.Result(good), end)
		}
		if hops == httpMaxRedirects {
			return checks.Failf(checks.CauseAnswer, "more than %d redirects, the last to %s",
				httpMaxRedirects, checks.Cut(next.URL.String(), 120)).Result("")
		}
		req = next
		to, f = p.locate(ctx, req.URL)
	}
	return f.Result("")
}

// connectFor opens the session for one request.
func (p *httpProbe) connectFor(ctx context.Context, req *http.Request, to netip.AddrPort) *session {
	if req.URL.Scheme == "https" {
		return p.connectTo(ctx, "tcp", to)
	}
	return p.connectPlain(ctx, to)
}

// exchange sends one request, and closes the session. It returns the success message, or the next request after a redirect.
func (p *httpProbe) exchange(s *session, req *http.Request) (string, *http.Request, *checks.Failure) {
	defer s.close()
	resp := p.ask(s, req)
	if s.failed != nil {
		return "", nil, s.failed
	}
	if p.follow && isRedirect(resp.StatusCode) {
		next, f := redirected(req, resp)
		return "", next, f
	}
	if !included(p.want, resp.StatusCode) {
		return "", nil, checks.Failf(checks.CauseAnswer, "HTTP status %d, wanted %s", resp.StatusCode, p.wantText)
	}
	if p.body != nil {
		p.judgeBody(s, resp.Body)
	}
	return "HTTP status " + strconv.Itoa(resp.StatusCode), nil, s.failed
}

// ask sends a request and reads the response's status line and headers, skipping 1xx responses.
func (p *httpProbe) ask(s *session, req *http.Request) *http.Response {
	s.protocol = "HTTP"
	if req.URL.Scheme == "https" {
		cfg := p.tls.Clone()
		cfg.ServerName = cmp.Or(cfg.ServerName, (&url.URL{Host: req.Host}).Hostname())
		s.secure(cfg)
	}
	if req == p.req {
		s.send(p.encoded)
	} else {
		s.send(encodeRequest(req))
	}
	for range httpMaxInterim {
		if s.failed != nil {
			return nil
		}
		resp, err := http.ReadResponse(s.in, req)
		switch {
		case err != nil:
			s.failed = s.readFailure(err, "answer")
		case resp.StatusCode >= 200 || resp.StatusCode == http.StatusSwitchingProtocols:
			return resp
		}
	}
	s.fail(checks.CauseAnswer, "more than %d interim answers (HTTP status 1xx)", httpMaxInterim)
	return nil
}

func (p *httpProbe) judgeBody(s *session, body io.Reader) {
	s.bounded.byteLimit = httpBodyLimit + 2*answerLimit // allow for headers and chunk framing
	text, err := io.ReadAll(io.LimitReader(body, httpBodyLimit))
	switch {
	case p.body.Match(text): // a match wins over a later read error
	case errors.Is(err, io.ErrUnexpectedEOF) && len(text) < httpBodyLimit:
		s.fail(checks.CauseAnswer, "the body broke off after %d bytes and does not match %s", len(text), checks.Quoted(p.body.String()))
	case err != nil:
		s.failed = s.connFailure(err, fmt.Sprintf("only %d bytes of the body within %s", len(text), p.Within()))
	default:
		s.fail(checks.CauseAnswer, "the body %s does not match %s", checks.Quoted(text), checks.Quoted(p.body.String()))
	}
}

// locate resolves the target of a redirect.
func (p *httpProbe) locate(ctx context.Context, u *url.URL) (netip.AddrPort, *checks.Failure) {
	port, err := net.DefaultResolver.LookupPort(ctx, "tcp", cmp.Or(u.Port(), u.Scheme))
	if err != nil {
		return netip.AddrPort{}, checks.Failf(checks.CauseAnswer, "redirected to the bad port %s", checks.Cut(u.Port(), 20))
	}
	addr, f := p.Lookup(ctx, u.Hostname())
	return netip.AddrPortFrom(addr, uint16(port)), f
}

func isRedirect(code int) bool { return slices.Contains([]int{301, 302, 303, 307, 308}, code) }

// redirected makes the request that follows a redirect. The method and the body stay,
// except that 303 asks for GET (RFC 9110, 15.4.4).
func redirected(req *http.Request, resp *http.Response) (*http.Request, *checks.Failure) {
	u, err := resp.Location()
	if err != nil {
		return nil, checks.Failf(checks.CauseAnswer, "HTTP status %d without a usable Location", resp.StatusCode)
	}
	if u.Scheme != "http" && u.Scheme != "https" {
		return nil, checks.Failf(checks.CauseAnswer, "redirected to %s, which is not HTTP", checks.Cut(u.String(), 120))
	}
	next := req.Clone(req.Context())
	next.URL = u
	away := u.Host != req.URL.Host
	if away {
		next.Host = u.Host
	}
	if away || (req.URL.Scheme == "https" && u.Scheme == "http") {
		// Configured headers and bodies usually hold credentials, which must not go to another host or in clear text.
		dropBody(next)
		next.Header = http.Header{}
		for _, own := range []string{"User-Agent", "Accept", "Connection"} {
			if v := req.Header.Get(own); v != "" {
				next.Header.Set(own, v)
			}
		}
	}
	if resp.StatusCode == http.StatusSeeOther && req.Method != http.MethodHead {
		next.Method = http.MethodGet
		dropBody(next)
	}
	return next, nil
}

func dropBody(req *http.Request) {
	req.Body = nil
	req.GetBody = nil
	req.ContentLength = 0
}
