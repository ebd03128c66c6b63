package probe

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"sync"

	"rhid/internal/sys/textfile"
)

// renewable is a value that is loaded from files, and again when they change.
type renewable[T any] struct {
	paths []string
	load  func() (T, error)

	mu       sync.Mutex
	value    T
	versions []os.FileInfo // of the files that value came from
}

func newRenewable[T any](load func() (T, error), paths ...string) (*renewable[T], error) {
	versions := statFiles(paths)
	value, err := load()
	return &renewable[T]{paths: paths, load: load, value: value, versions: versions}, err
}

// current returns the value, after loading it again if the files have changed. It keeps the last good value while
// the files are unusable, so that a half-finished renewal fails no probe.
func (r *renewable[T]) current() T {
	r.mu.Lock()
	defer r.mu.Unlock()
	if versions := statFiles(r.paths); !slices.EqualFunc(versions, r.versions, sameFileVersion) {
		if value, err := r.load(); err == nil {
			r.value = value
			r.versions = versions
		}
	}
	return r.value
}

func statFiles(paths []string) []os.FileInfo {
	versions := make([]os.FileInfo, len(paths))
	for i, path := range paths {
		versions[i], _ = os.Stat(path) // nil after an error, which sameFileVersion treats as a change
	}
	return versions
}

func sameFileVersion(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

func (s *clientTLS) useCAFile(c *tls.Config) error {
	roots, err := newRenewable(s.loadCAs, s.CAFile)
	if err != nil {
		return err
	}
	c.RootCAs = roots.current()
	// crypto/tls has no callback for a client's root certificates. GetConfigForClient is used in its place to
	// carry them to withCurrentCAs: a TLS client never calls it, and Clone keeps it.
	c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return &tls.Config{RootCAs: roots.current()}, nil
	}
	return nil
}

// withCurrentCAs returns a copy of a tlsConfig result that trusts what ca_file holds now.
func withCurrentCAs(c *tls.Config) *tls.Config {
	c = c.Clone()
	if c.GetConfigForClient != nil {
		if current, err := c.GetConfigForClient(nil); err == nil {
			c.RootCAs = current.RootCAs
		}
	}
	return c
}

func (s *clientTLS) loadCAs() (*x509.CertPool, error) {
	pem, err := textfile.Read(s.CAFile)
	if err != nil {
		return nil, fmt.Errorf("read ca_file: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("ca_file %s has no certificate in PEM form", s.CAFile)
	}
	return pool, nil
}

func (s *clientTLS) useClientCertificate(c *tls.Config) error {
	pair, err := newRenewable(func() (tls.Certificate, error) { return loadKeyPair(s.CertFile, s.KeyFile) }, s.CertFile, s.KeyFile)
	if err != nil {
		return fmt.Errorf("load cert_file and key_file: %w", err)
	}
	c.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if cert := pair.current(); request.SupportsCertificate(&cert) == nil {
			return &cert, nil
		}
		return &tls.Certificate{}, nil // send none, as crypto/tls does
	}
	return nil
}

// loadKeyPair is tls.LoadX509KeyPair for files that may have a BOM or be UTF-16.
func loadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := textfile.Read(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.ReadSecretInUse(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
