package daemon

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"rhid/checks/checktest"
	"rhid/internal/config"
)

func TestRenewedClientCAIsUsedWithoutReload(t *testing.T) {
	dir := t.TempDir()
	roots := x509.NewCertPool()
	issue := func(name string) *config.EndpointTLS {
		files := &config.EndpointTLS{CertFile: filepath.Join(dir, name+".crt"), KeyFile: filepath.Join(dir, name+".key")}
		roots.AddCert(certify(t, files, time.Now().Add(time.Hour)))
		return files
	}
	newClient := func(files *config.EndpointTLS) *http.Client {
		cert, err := files.Certificate(os.ReadFile)
		if err != nil {
			t.Fatal(err)
		}
		// The session cache shows that resumption does not outlive the CA.
		return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{
			RootCAs: roots, Certificates: []tls.Certificate{*cert}, ClientSessionCache: tls.NewLRUClientSessionCache(1),
		}}}
	}
	oldCA, renewedCA := issue("old"), issue("renewed")
	oldClient, renewedClient := newClient(oldCA), newClient(renewedCA)
	conf := &config.Web{TLS: issue("server"), ClientCA: oldCA.CertFile}
	d := reporting(t)
	e := d.webEndpoint(conf)
	e.listen = fmt.Sprint("127.0.0.1:", freePort(t, "127.0.0.1"))
	e.log = d.log
	e.retry = 10 * time.Millisecond
	e.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.TLS.VerifiedChains) == 0 {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() {
		if err := e.serve(t.Context()); err != nil {
			t.Error(err)
		}
	})
	verified := func(c *http.Client) bool {
		resp, err := c.Get("https://" + e.listen)
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	}

	checktest.Eventually(t, "the old CA is trusted", func() bool { return verified(oldClient) })
	if verified(renewedClient) {
		t.Error("the renewed CA is trusted before it is installed")
	}
	put(t, conf.ClientCA, "half written")
	if err := e.renewClientCAs(); err == nil {
		t.Error("an unusable file is not reported")
	}
	checktest.Eventually(t, "the old CA outlasts an unusable file", func() bool { return verified(oldClient) })
	if err := os.Rename(renewedCA.CertFile, conf.ClientCA); err != nil {
		t.Fatal(err)
	}
	checktest.Eventually(t, "the renewed CA is trusted", func() bool { return verified(renewedClient) })
	if verified(oldClient) {
		t.Error("the old CA is still trusted")
	}
}
