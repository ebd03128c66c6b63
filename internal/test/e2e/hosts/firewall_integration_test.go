//go:build integration

package hosts

import (
	"net/netip"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
)

func TestDrainDoesNotClaimToKeepConnections(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ cause, alarm string }{
		"published port": {publishPort, "DNAT"},
		"closed tunnel":  {closeTunnel, "through the tunnel"},
		"output chain":   {closeOutput, "output chain"},
		"IPv6_rpfilter":  {strictIPv6, "drops the IPv6 packets"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := prepare(t, keepConnections, "").start()
			shell(p.lb1, c.cause)
			p.waitServed("client", service4, p.lb1)
			p.waitAlarm(p.lb1, control.AlarmForwarding, c.alarm)
			out, ok := output(p.lb1, "rhid drain node:lb1 --wait-connections 30s")
			if ok || strings.Contains(out, "safe to stop") || !strings.Contains(out, "connections are not kept") {
				t.Errorf("want a failure that says why, got\n%s", out)
			}
		})
	}
}

func TestStrictIPv6FilterRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	p := prepare(t, "", "")
	for _, n := range p.Hosts {
		shell(n, strictIPv6)
	}
	p.start().lb1.Rhid("drain", "node:lb1", "--wait", "30s")
	p.waitServed("client", service6, p.lb2)
	p.lb1.Rhid("undrain", "node:lb1")
	p.waitServed("client", service6, p.lb1)
	// Such a filter drops forwarded packets, which is only a warning while the file does not ask to keep connections.
	if found := p.waitFinding(p.lb1, p.lb1, control.SeverityWarning, "connections-not-kept"); found.Cause != "reverse-path" {
		t.Errorf("doctor names the cause %s, want reverse-path", found.Cause)
	}
	if diagnosis := p.doctor(p.lb1); !diagnosis.OK {
		t.Errorf("doctor finds a problem: %+v", diagnosis.Findings)
	}
	p.wantNoAlarm()
}

// The manual's rule set is loaded as it stands.
func TestManualsRuleSet(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../../../docs/how-to/firewall.md")
	if err != nil {
		t.Fatal(err)
	}
	p := prepare(t, keepConnections, `dns:
  listen: ["10.255.0.10:53"]
  zones:
    - zone: gslb.bank.example
      nameservers: {ns1: [10.255.0.10]}
      names: [{name: atm, services: [atm], answers: [{address: 203.0.113.10, site: a}]}]`)
	rules := regexp.MustCompile("(?s)```nft[^\n]*\n(.*?)```").FindSubmatch(manual)[1]
	for _, n := range p.Hosts {
		n.WriteFile("/tmp/nftables.conf", string(rules))
		n.Must("nft", "-f", "/tmp/nftables.conf")
		n.Serve(":9999")
	}
	p.start()
	for _, n := range p.Hosts {
		n.Start("rhid-dns", "rhid", "dns")
	}
	resolve := func() {
		for _, transport := range []string{"+notcp", "+tcp"} {
			p.WaitFor("an answer with "+transport, patience, func() bool {
				out, _ := p.Node("client").Run("dig", transport, "+short", "+time=1", "+tries=1", "@10.255.0.10", "atm.gslb.bank.example")
				return strings.TrimSpace(out) == "203.0.113.10"
			})
		}
	}
	resolve()
	p.waitHealthy(p.lb1)
	if conn, err := p.Node("client").Dial(netip.MustParseAddrPort("10.255.0.10:9999"), time.Second); err == nil {
		conn.Close()
		t.Error("the firewall lets another port through")
	}
	p.drainKeepingConnections()
	resolve()
}
