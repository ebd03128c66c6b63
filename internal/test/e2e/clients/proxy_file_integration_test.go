//go:build integration

package clients

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

// TestInitsHAProxyLogsClientsAndHoldsMany has the file of `rhid init`, whose log goes to a socket of the test.
func TestInitsHAProxyLogsClientsAndHoldsMany(t *testing.T) {
	t.Parallel()
	const socket, crowd = "/tmp/syslog.sock", 4100
	b := startBank(t, func(text string) string { return replaceOnce(t, text, "log /dev/log ", "log "+socket+" ") })
	syslog := b.Node("lb-bj-1").Start("syslog", "socat", "-u", "UNIX-RECV:"+socket+",mode=666", "-")
	b.WaitFor("the socket", patience, func() bool { _, err := b.Node("lb-bj-1").Run("test", "-S", socket); return err == nil })
	b.rhid("doctor")
	b.awaitNewConnections("client-bj", "lb-bj-1")
	b.WaitFor("a client in the log", patience, func() bool { return strings.Contains(syslog.Output(), " atm atm/atm-") })
	// Each line of a connection has its source after the process's ID. All probes come from the nodes or the VIPs.
	for _, source := range []string{"]: 10.1.0.", "]: 10.2.0.", "]: 10.255.0.", "]: 127.", "]: unix"} {
		if strings.Contains(syslog.Output(), source) {
			t.Errorf("rhid's own connections are in the log:\n%s", syslog.Output())
		}
	}

	for range crowd {
		conn, err := b.client.Dial(netip.MustParseAddrPort(bankATM), 5*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
	}
	b.client.CountNewConnections(bankATM, 3)
	b.wantActive("atm", "lb-bj-1")
}
