//go:build integration

package probe

import (
	"crypto/x509"
	"testing"
	"time"
)

// certFiles issues a certificate and writes it and its key to PEM files, for external servers.
func (a *authority) certFiles(t *testing.T, from, to time.Duration, names ...string) (cert, key string) {
	t.Helper()
	c := a.issue(t, from, to, names...)
	der, err := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return writePEM(t, "CERTIFICATE", c.Certificate[0]), writePEM(t, "PRIVATE KEY", der)
}
