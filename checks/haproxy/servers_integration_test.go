//go:build integration

package haproxy

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/internal/test/lab"
)

func TestHAProxyServersThatTakeNoClients(t *testing.T) {
	const (
		one      = "server a 127.0.0.1:8404\n"
		checked  = "server m 127.0.0.1:8404 check\n"
		backup   = "server b 127.0.0.1:8404 backup\n"
		disabled = "server-template s 128 0.0.0.0:8404 check disabled\n"
		unnamed  = "server-template s 128 atm.invalid:8404 check resolvers dns init-addr none\n"
		healthy  = "backend is UP: 1 of 1 active servers up with 100 % of the weight"
		backups  = "only backup servers take clients (active servers: "
	)
	tests := []struct {
		servers, state string // The state is set for the server m.
		minWeight      int
		ok, onBackups  bool
		sentence       string
	}{
		{one + disabled, "", 50, true, false, healthy},
		{one + unnamed + backup, "", 50, true, false, healthy},
		{one + "server m 127.0.0.1:8404 check weight 256\n", "maint", 0, true, false, "1 of 2 active servers up"},
		{one + checked, "maint", 51, false, false, "50 % of the active servers' weight is up"},
		{unnamed + backup, "", 0, true, true, backups + "127 disabled or without an address, 1 with a name that DNS does not resolve)"},
		{checked + backup, "maint", 0, true, true, backups + "1 in maintenance)"},
		{checked + backup, "drain", 0, true, true, backups + "1 draining)"},
		{"server z 127.0.0.1:8404 weight 0\n" + backup, "", 0, true, true, backups + "1 with weight 0)"},
		{"server z 127.0.0.1:8404 weight 0\n", "", 0, false, false, "the backend is DOWN (active servers: 1 with weight 0)"},
	}
	lab.InNamespace(t, func(t *testing.T) {
		proxies := "resolvers dns\n nameserver closed 127.0.0.1:53\n"
		for i, tt := range tests {
			proxies += fmt.Sprintf("backend b%d\n%s", i, tt.servers)
		}
		h := newReloadableHAProxy(t)
		h.load(t, proxies)
		for i, tt := range tests {
			backend := fmt.Sprint("b", i)
			if tt.state != "" {
				h.setState(t, backend+"/m", tt.state)
			}
			access := accessOptions{Socket: filepath.Join(h.dir, "user.sock"), Backend: backend}
			options := options{accessOptions: access, WatchServers: true, MinWeight: tt.minWeight}
			p, err := newProber(&options, checks.Target{Limit: probeLimit})
			if err != nil {
				t.Fatal(err)
			}
			res := checktest.ProbeWithin(t, p, probeLimit)
			if res.OK != tt.ok || res.OnBackups != tt.onBackups || !strings.Contains(res.Detail, tt.sentence) {
				t.Errorf("got %+v, want %+v", res, tt)
			}
		}
	})
}

func (h *reloadableHAProxy) setState(t *testing.T, server, state string) {
	t.Helper()
	conn, err := net.Dial("unix", filepath.Join(h.dir, "admin.sock"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "set server %s state %s\n", server, state)
	if answer, err := io.ReadAll(conn); err != nil || strings.TrimSpace(string(answer)) != "" {
		t.Fatalf("set server %s: %v: %s", server, err, answer)
	}
}
