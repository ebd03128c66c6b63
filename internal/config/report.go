package config

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/internal/config/strict"
	"rhid/internal/sys/textfile"
)

// Bounds of a token in bytes.
const (
	minToken = 16
	maxToken = 4096
)

func (v *validator) endpoint(p strict.Path, e *Endpoint) {
	_, err := parseListenAddress(e.Listen, netip.Addr{})
	v.refuse(err != nil,
		p.With("listen"), "%q is not an IP address and port, as 127.0.0.1:9151, or self:9151", e.Listen)
	v.refuse(e.TLS == nil && v.onNetwork(e.Listen),
		p.With("listen"), "%q is on the network, where the token could be read: it needs tls, or 127.0.0.1 in its place", e.Listen)
	if e.TLS != nil {
		v.absolute(p.With("tls", "cert_file"), e.TLS.CertFile)
		v.absolute(p.With("tls", "key_file"), e.TLS.KeyFile)
		readUsable(v, p.With("tls"), e.TLS.Certificate)
	}
	v.vrf(p, e.VRF)
}

func (v *validator) tokenFile(p strict.Path, path string) {
	if v.absolute(p, path) {
		readUsable(v, p, func(readFile func(string) ([]byte, error)) (string, error) { return Token(path, readFile) })
	}
}

// onNetwork reports whether a valid listen address can be reached from other hosts. For the address self, one node
// that is not on loopback is enough.
func (v *validator) onNetwork(listen string) bool {
	address, _ := parseListenAddress(listen, netip.Addr{}) //nolint:errcheck // endpoint reports it first
	if address.Addr().IsValid() {
		return !address.Addr().IsLoopback()
	}
	return slices.ContainsFunc(v.cfg.Nodes, func(n Node) bool { return !n.Address.Unmap().IsLoopback() })
}

// Certificate loads the certificate and its key. Errors never contain the key.
func (t *EndpointTLS) Certificate(readFile func(string) ([]byte, error)) (*tls.Certificate, error) {
	cert, err := textfile.ReadWith(t.CertFile, readFile)
	if err != nil {
		return nil, err
	}
	key, err := textfile.ReadSecret(t.KeyFile, readFile)
	if err != nil {
		return nil, err
	}
	c, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("the certificate in %s with the key in %s: %w", t.CertFile, t.KeyFile, err)
	}
	return &c, nil
}

func firstLine(kind, path string, readFile func(string) ([]byte, error)) (string, error) {
	data, err := textfile.ReadSecret(path, readFile)
	if err != nil {
		return "", fmt.Errorf("%s file %w", kind, err)
	}
	first, _ := textfile.FirstLine(data)
	return first, nil
}

// Token returns the first line of a token file. Errors never contain the token.
func Token(path string, readFile func(string) ([]byte, error)) (string, error) {
	token, err := firstLine("token", path, readFile)
	n := len(token)
	switch {
	case err != nil:
		return "", err
	case n < minToken:
		return "", fmt.Errorf("the token in %s has %d bytes; it must have %d, as openssl rand -hex 16 makes", path, n, minToken)
	case n > maxToken:
		return "", fmt.Errorf("the token in %s has %d bytes; it may have %d", path, n, maxToken)
	case strings.ContainsAny(token, " \t"):
		return "", fmt.Errorf("the token in %s contains whitespace", path)
	}
	return token, nil
}

func (v *validator) web(p strict.Path, w *Web) {
	if w == nil {
		return
	}
	v.endpoint(p, &w.Endpoint)
	v.refuse(w.Viewer == nil && w.Operator == nil && v.onNetwork(w.Listen),
		p.With("listen"), "%q is on the network, where anyone could read it: it needs viewer or operator", w.Listen)
	if at := p.With("client_ca_file"); w.ClientCA != "" && v.absolute(at, w.ClientCA) {
		v.refuse(w.TLS == nil, at, "has no effect without tls")
		readUsable(v, at, w.ClientCAs)
	}
	v.webRole(p.With("viewer"), w, w.Viewer)
	v.webRole(p.With("operator"), w, w.Operator)
}

func (v *validator) webRole(p strict.Path, w *Web, r *WebRole) {
	if r == nil {
		return
	}
	if r.TokenFile != "" {
		v.tokenFile(p.With("token_file"), r.TokenFile)
	}
	v.refuse(r.TokenFile == "" && len(r.Certificates) == 0, p, "needs token_file or certificates")
	v.refuse(len(r.Certificates) > 0 && w.ClientCA == "", p.With("certificates"), "need client_ca_file, which lists the trusted CAs")
}

// ClientCAs returns the CAs for client certificates, or nil if none are configured.
func (w *Web) ClientCAs(readFile func(string) ([]byte, error)) (*x509.CertPool, error) {
	return readCAs(w.ClientCA, readFile)
}

func readCAs(path string, readFile func(string) ([]byte, error)) (*x509.CertPool, error) {
	if path == "" {
		return nil, nil
	}
	b, err := textfile.ReadWith(path, readFile)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(b) {
		return nil, fmt.Errorf("%s has no certificate in PEM form", path)
	}
	return pool, nil
}
