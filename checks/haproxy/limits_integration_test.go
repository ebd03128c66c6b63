//go:build integration

package haproxy

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/internal/test/lab"
)

const twoServicesConfig = `
global
  stats socket %s level user
  nbthread 1
  %s
defaults
  timeout connect 30s
  timeout client 1m
  timeout server 1m
listen atm
  %s
listen pos
  bind 127.0.0.1:8002
  server a 127.0.0.1:9001
`

// limitCase is a limit that a crowd at the service atm reaches.
type limitCase struct {
	global, atm string
	shell       string // runs before HAProxy
	want        string
	locksOutPOS bool
}

func TestHAProxyIsFullAtEachLimit(t *testing.T) {
	const bind, server = "\n  bind 127.0.0.1:8001", "\n  server a 127.0.0.1:9001"
	for name, limit := range map[string]limitCase{
		"global":       {global: "maxconn 10", atm: "maxconn 99" + bind + server, want: "the global maxconn is 10", locksOutPOS: true},
		"frontend":     {atm: "maxconn 10" + bind + server, want: "frontend atm is full: 10 connections"},
		"listener":     {atm: "option socket-stats" + bind + " maxconn 10" + server, want: "listener sock-1 is FULL"},
		"servers":      {atm: bind + server + " maxconn 10", want: "its servers are at their maxconn"},
		"rate":         {global: "maxconnrate 2", atm: bind + server, want: "maxconnrate is 2", locksOutPOS: true},
		"session rate": {global: "maxsessrate 2", atm: bind + server, want: "maxsessrate is 2", locksOutPOS: true},
		"open files": {
			global: "maxconn 1000\n  no strict-limits", atm: bind + server, shell: "ulimit -n 60;", want: "open files", locksOutPOS: true,
		},
	} {
		t.Run(name, func(t *testing.T) { lab.InNamespace(t, limit.test) })
	}
}

func (l limitCase) test(t *testing.T) { //nolint:thelper // it is the test
	lab.Command(t, "ip link set lo up")
	checktest.Accept(t, "tcp", "127.0.0.1:9001", func(conn net.Conn) {
		go func() {
			defer conn.Close()
			_, _ = io.Copy(conn, conn) // until HAProxy closes
		}()
	})
	dir := t.TempDir()
	file, socket := filepath.Join(dir, "haproxy.cfg"), filepath.Join(dir, "sock")
	if err := os.WriteFile(file, fmt.Appendf(nil, twoServicesConfig, socket, l.global, l.atm), 0o600); err != nil {
		t.Fatal(err)
	}
	p := &limitedProxy{Server: checktest.StartServer(t, "tcp 8002", "sh", "-c", l.shell+"exec haproxy -db -f "+file), t: t}
	check := func(backend string) checks.Prober {
		return p.prober(&options{Socket: socket, Backend: backend, WatchMaxconn: true}, "", 0, nil)
	}
	atm, pos := check("atm"), check("pos")
	checktest.Eventually(t, "HAProxy answers", func() bool { return p.probe(atm).OK })
	if res := p.probe(atm); res.Full {
		t.Fatalf("without clients: %+v", res)
	}
	for range 40 { // Some may find the accept queue full.
		if conn, err := net.DialTimeout("tcp", "127.0.0.1:8001", 20*time.Millisecond); err == nil {
			t.Cleanup(func() { conn.Close() })
		}
	}
	var res checks.Result
	if _, ok := lab.Poll(10*time.Second, func() bool {
		res = p.probe(atm)
		return !res.OK || (res.Full && strings.Contains(res.Detail, l.want))
	}); !ok || !res.OK {
		t.Fatalf("got %+v, want a full proxy with %q", res, l.want)
	}
	if res := p.probe(pos); !res.OK || res.Full != l.locksOutPOS {
		t.Errorf("the other service: got %+v, want full: %t", res, l.locksOutPOS)
	}
}
