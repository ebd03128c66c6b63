package probe

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"

	"rhid/checks"
)

// PageOptions say how to fetch a page from a target.
type PageOptions struct {
	Path string // may include a query

	// The request logs in with basic authentication if User is set.
	User, Password string

	TLS     bool
	RootCAs *x509.CertPool // nil for the authorities of the system

	// Reading the body fails after about this many bytes.
	BodyLimit int
}

// Problems validates the path.
func (o PageOptions) Problems() checks.Problems { return (&httpOptions{Path: o.Path}).Problems() }

// Page fetches a document over HTTP as an http check does, for a check type that judges the document itself.
type Page struct {
	http      *httpProbe
	bodyLimit int
}

// NewPage prepares the request for a page. It sends nothing.
func NewPage(t checks.Target, o PageOptions) (*Page, error) {
	request := httpOptions{Path: o.Path}
	if o.User != "" {
		request.Headers = map[string]string{"Authorization": "Basic " + base64.StdEncoding.EncodeToString([]byte(o.User+":"+o.Password))}
	}
	scheme := "http"
	if o.TLS {
		scheme = "https"
	}
	p, err := request.probeOf(t, scheme, &clientTLS{})
	if err != nil {
		return nil, err
	}
	if o.RootCAs != nil {
		p.tls.RootCAs = o.RootCAs
	}
	return &Page{http: p, bodyLimit: o.BodyLimit}, nil
}

// Key returns a text that is equal for pages that send the same request over the same path. It includes the password.
func (p *Page) Key() string {
	h := p.http
	return fmt.Sprintln(h.req.URL, h.req.Header, h.Addr, h.Source, h.Device, h.Mark, h.ProxyProtocol)
}

// Query returns the query of the page's path, without the question mark.
func (p *Page) Query() string { return p.http.req.URL.RawQuery }

// Get fetches the page on a new connection, with the given query instead of its own. Unless it fails, the caller must close the body.
func (p *Page) Get(ctx context.Context, query string) (status int, body io.ReadCloser, failure *checks.Failure) {
	req := p.http.req
	if query != p.Query() {
		req = req.Clone(ctx)
		req.URL.RawQuery = query
	}
	s := p.http.connect(ctx, "tcp")
	resp := p.http.ask(s, req)
	if s.failed != nil {
		s.close()
		return 0, nil, s.failed
	}
	s.bounded.byteLimit = p.bodyLimit + answerLimit // allow for the headers
	return resp.StatusCode, pageBody{Reader: resp.Body, session: s}, nil
}

// pageBody closes the connection without reading the rest of the body.
type pageBody struct {
	io.Reader
	session *session
}

func (b pageBody) Close() error {
	b.session.close()
	return nil
}
