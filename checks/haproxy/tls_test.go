package haproxy

import (
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"rhid/checks"
	"rhid/checks/probe"
)

func TestHAProxyPageOverTLS(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password == "p" {
			_, _ = io.WriteString(w, statsText)
		}
	}))
	defer server.Close()
	access := accessOptions{Backend: "app", User: "u", Password: "p", TLS: new(true)}
	address := netip.MustParseAddrPort(server.Listener.Addr().String())
	target := checks.Target{Host: address.Addr().String(), Port: address.Port(), Limit: probeLimit}
	reader, err := access.reader(target)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, failure := reader.read(t.Context()); failure == nil {
		t.Error("a certificate of an unknown authority is accepted")
	}
	trusting := probe.PageOptions{Path: defaultPath, User: "u", Password: "p", TLS: true, RootCAs: x509.NewCertPool()}
	trusting.RootCAs.AddCert(server.Certificate())
	if reader.page, err = probe.NewPage(target, trusting); err != nil {
		t.Fatal(err)
	}
	if _, row, failure := reader.read(t.Context()); failure != nil || row.status != "UP" {
		t.Errorf("got %+v, %v; want a backend that is UP", row, failure)
	}
}
