//go:build integration

package lab_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/lab"
)

const terminalsProxy = `global
  maxconn 4000
listen atm
  mode tcp
  timeout connect 30s
  timeout client 1h
  timeout server 1h
  bind :::9101 v4v6
  server backend 10.0.0.1:9101
`

func TestTerminalsCountLosses(t *testing.T) {
	l := lab.Start(t, pair, lab.Options{})
	a, b := l.Node("a"), l.Node("b")
	for _, n := range l.Nodes() { // a's is there for ServeBackend to replace
		n.WriteFile("/tmp/haproxy.cfg", terminalsProxy)
		n.Must("haproxy", "-D", "-f", "/tmp/haproxy.cfg")
	}
	a.ServeBackend(9101)
	for _, addr := range []string{"10.0.0.2:9101", "[fd00::2]:9101"} {
		terminals := a.StartTerminals(addr, lab.TerminalOptions{Held: 1000, Idle: 200, TransactionEvery: tick})
		l.WaitFor("transactions", 30*time.Second, func() bool { return terminals.Result().Transactions["b"] > 2 })
		if r := terminals.Stop(); r.Losses() != 0 || r.Held["b"] != 1000 || r.Requests < 1000 {
			t.Errorf("%s, undisturbed: %v", addr, r)
		}
		if diff := cmp.Diff(map[string]int{"b": 50}, a.CountNewConnections(addr, 50)); diff != "" {
			t.Errorf("%s, new connections (-want +got):\n%s", addr, diff)
		}
	}
	for _, fault := range []struct {
		kind    lab.ConnError
		inject  func(port int)
		timeout time.Duration
	}{{lab.ConnReset, b.RefuseTCP, 0}, {lab.ConnTimeout, b.DropTCP, 200 * time.Millisecond}} {
		server := b.Serve(":9100")
		terminals := a.StartTerminals("10.0.0.2:9100", lab.TerminalOptions{
			Held: 10, Idle: 3, RequestEvery: tick, TransactionEvery: tick, Timeout: fault.timeout,
		})
		fault.inject(9100)
		l.WaitFor("losses", 30*time.Second, func() bool {
			r := terminals.Result()
			return len(r.Lost) == 7 && len(r.FailedTransactions) > 0
		})
		if r := terminals.Stop(); lab.CountKinds(r.Lost)[fault.kind] != 7 || lab.CountKinds(r.LostIdle)[fault.kind] != 3 {
			t.Errorf("want 7 sending and 3 idle connections lost by %s: %v", fault.kind, r)
		}
		b.AcceptTCP(9100)
		server.Stop()
	}
}
