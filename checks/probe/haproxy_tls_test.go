package probe

import (
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestHAProxyPageOverTLS(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password == "p" {
			_, _ = io.WriteString(w, haproxyText)
		}
	}))
	defer server.Close()
	access := haproxyAccess{Backend: "app", User: "u", Password: "p", TLS: new(true)}
	reader, err := access.reader(serverTarget(t, server, probeLimit))
	if err != nil {
		t.Fatal(err)
	}
	if _, _, failure := reader.read(t.Context()); failure == nil {
		t.Error("a certificate of an unknown authority is accepted")
	}
	reader.http.tls.RootCAs = x509.NewCertPool()
	reader.http.tls.RootCAs.AddCert(server.Certificate())
	if _, row, failure := reader.read(t.Context()); failure != nil || row.status != "UP" {
		t.Errorf("got %+v, %v; want a backend that is UP", row, failure)
	}
}
