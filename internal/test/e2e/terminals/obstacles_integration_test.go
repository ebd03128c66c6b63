//go:build integration

package terminals

import (
	"fmt"
	"strings"
	"testing"
)

const closeTunnelPort = `nft 'table inet bank { chain input { type filter hook input priority 0; udp dport 4151 drop; }; }'`

// TestObstacleResetsTerminalsAtOnce has hosts on which forwarding cannot work. The file has not asked for it, so that is no fault.
func TestObstacleResetsTerminalsAtOnce(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"closed port":       closeTunnelPort,
		"bind to interface": `sed -i '/^  bind /s/$/ interface eth1/' ` + proxyFile,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := startBank(t, variant{prepare: func(b *bank) {
				for _, h := range b.hosts {
					h.Run(script)
				}
			}})
			b.drainAndWantResets("node:a1", "a1", "a2")
			b.rhid("undrain node:a1")
			b.awaitRest()
		})
	}
}

// TestPortClosedJustBeforeDrainHangsNoTerminal has a tunnel that has worked until now, so the drain cannot foresee the resets.
func TestPortClosedJustBeforeDrainHangsNoTerminal(t *testing.T) {
	t.Parallel()
	b := startBank(t, variant{})
	terminals := b.connectBranch("atm", "a1")
	for _, h := range b.hosts {
		h.Run(closeTunnelPort)
	}
	if out := b.rhid("drain node:a1 --wait 30s"); strings.Contains(out, "remain") {
		t.Error("the drain says that connections remain")
	}
	b.awaitActive("atm", "a2")
	terminals.wantSendersLost()
	terminals.closeAndWantResets(terminalsPerFamily)
	b.wantNoAlarm()
}

// TestStrictURPFHangsNoTerminal has routers that drop a packet unless their route to its source leads back over the same link.
// A drained node's answers pass that test while another node of its LAN is active, and would fail it while the other site is.
func TestStrictURPFHangsNoTerminal(t *testing.T) {
	t.Parallel()
	b := startBank(t, variant{prepare: func(b *bank) {
		for _, router := range []string{"router-a", "router-b"} {
			b.Node(router).Sysctl("net.ipv4.conf.all.rp_filter", "1")
			b.Node(router).Must("nft", `table ip6 urpf { chain prerouting { type filter hook prerouting priority 0
				ip6 saddr fd00::/16 fib saddr . iif oif missing drop; }; }`)
		}
	}})
	terminals := b.connectBranch("atm", "a1")
	b.drainAndWantKept("a1", terminalsPerBranch)
	b.awaitActive("atm", "a2")
	terminals.wantWorking("a drain within the LAN")
	b.rhid("undrain node:a1")
	b.awaitRest()
	terminals.closeAndWantResets(0)

	b.drainAndWantResets("site:a", "a1", "b1")
}

// drainAndWantResets connects terminals, and drains their node. The command must announce their loss first, and they must all be reset.
func (b *bank) drainAndWantResets(subject, active, successor string) {
	b.t.Helper()
	terminals := b.connectBranch("atm", active)
	out := b.rhid("drain " + subject + " --wait 30s")
	want := fmt.Sprintf("warning: atm: the drain will reset %d connections on %s,", terminalsPerBranch, active)
	if !strings.HasPrefix(out, want) || strings.Count(out, "warning") != 1 {
		b.t.Errorf("want the drain to begin with %q, and to warn of nothing else", want)
	}
	if strings.Contains(out, "remain") || !strings.Contains(out, "safe to stop") {
		b.t.Error("want the drain to say that it is safe to stop, and that no connection remains")
	}
	b.awaitActive("atm", successor)
	terminals.wantSendersLost()
	terminals.closeAndWantResets(terminalsPerFamily)
	b.wantNoAlarm()
}

func (b *bank) wantNoAlarm() {
	b.t.Helper()
	for name, h := range b.hosts {
		if status := h.Status(); len(status.Services) == 0 || len(status.Alarms) > 0 {
			b.t.Errorf("want a status without alarms from %s, got %+v", name, status.Alarms)
		}
	}
}
