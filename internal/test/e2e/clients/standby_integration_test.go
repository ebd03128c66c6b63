//go:build integration

package clients

import (
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

func TestPortMissingFromStandbysFirewall(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{})
	p.loadProductionFirewall(toVIP + " tcp dport 8583 accept")
	terminals := p.client.StartTerminals(secondPort, lab.TerminalOptions{Held: 6, RequestEvery: 200 * time.Millisecond})
	connections := p.client.Probe(secondPort, 100*time.Millisecond)
	p.lb2.Must("sh", "-c", "sed -i /8583/d /etc/nftables.conf && nft -f /etc/nftables.conf")
	took := p.WaitFor("the alarm", time.Minute, func() bool { return len(p.observe(time.Second)) > 0 })
	t.Logf("reported after %v", took)
	if web := p.Status(p.lb1).Services[0]; web.State != control.StateDegraded || web.Delivery != control.DeliveryServed {
		t.Errorf("want a degraded service whose clients are served, got %s and %s", web.State, web.Delivery)
	}
	wantNamed := func(command string, succeeds bool) {
		out, err := p.lb1.Run("sh", "-c", "rhid "+command+" 2>&1")
		t.Logf("rhid %s\n%s", command, out)
		if !strings.Contains(strings.Join(strings.Fields(out), " "), "port 8583 of "+vip+"/32: its firewall") || (err == nil) != succeeds {
			t.Errorf("rhid %s does not name the port, or has the wrong exit status: %v", command, err)
		}
	}
	wantNamed("status", false)
	wantNamed("status standbys", false)
	wantNamed("explain web", true)
	wantNamed("doctor", false)
	wantNamed("plan --fail node:lb-1", false)
	p.wantNoMove()
	if held, fresh := terminals.Stop(), connections.Stop(); held.Losses() > 0 || fresh.Failed > 0 {
		t.Errorf("clients have noticed: %v, %+v", held, fresh)
	}
	wantNamed("drain node:lb-1", false) // Without a terminal, nobody can confirm it.
	wantNamed("drain node:lb-1 --yes", true)
}
