//go:build integration

package haproxy

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/internal/test/lab"
)

// Each frontend comes before the backend of its name, so that the socket finds the backend only by its ID.
const listedBehindHAProxy = `
defaults
  mode tcp
  timeout connect 600ms
frontend web
  bind 127.0.0.1:8001
frontend atm
  bind 127.0.0.1:8002
backend web
  server one 127.0.0.1:9100 check
backend api
  server one 127.0.0.1:9100 check
backend atm
  server one 127.0.0.1:9000 check
`

func TestHAProxyReadsListedBackends(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		h := newReloadableHAProxy(t)
		checktest.Accept(t, "tcp", "127.0.0.1:9000", func(conn net.Conn) { conn.Close() })
		h.load(t, listedBehindHAProxy)
		for entries, want := range map[string]string{
			"web:80 web:443 atm:9100":  "up; [80 443] partly false",
			"web:80 atm:80":            "up; [80] partly true",
			"web:80 api:80 atm:9100":   "up; [80] partly false; [80] partly false",
			"web:80 atm:9100 typo:443": "degraded; [80] partly false",
			"web:80 api:443":           "down; [80] partly false; [443] partly false",
		} {
			options := options{WatchServers: true, BackendPorts: strings.Fields(entries), Frontend: "atm",
				accessOptions: accessOptions{Socket: filepath.Join(h.dir, "user.sock"), Backend: "web"}}
			p, err := newProber(&options, checks.Target{Limit: probeLimit})
			if err != nil {
				t.Fatal(err)
			}
			gives := func() bool { return describePorts(checktest.ProbeWithin(t, p, probeLimit)) == want }
			checktest.Eventually(t, entries+" to give "+want, gives)
			if !gives() {
				t.Errorf("%s: the reading by the backends' IDs differs", entries)
			}
		}
	})
}

func describePorts(res checks.Result) string {
	text := "up"
	if !res.OK {
		text = "down"
	} else if res.Degraded {
		text = "degraded"
	}
	if res.ClientFailures != nil {
		for _, failure := range res.ClientFailures.List {
			text += fmt.Sprint("; ", failure.Ports, " partly ", failure.Partial)
		}
	}
	return text
}
