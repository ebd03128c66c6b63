//go:build integration

package twodc

import (
	"strings"
	"testing"

	"rhid/services"
)

const paymentsGroup = "groups: [{name: payments, services: [atm, pos], colocate: site, check: transactions}]\n"

func TestGroups(t *testing.T) {
	t.Parallel()
	play(t, scenario{"Payments", func(d *dc) {
		text := d.config(settings{drain: "1s", failback: "failback: {mode: auto, delay: 1h}", more: paymentsGroup})
		text = strings.Replace(text, "\nchecks:\n", "\nchecks:\n  transactions: {type: report, rate: {over: 5m, min: 95%}}\n", 1)
		for _, h := range dcHosts() {
			d.Node(h.name).WriteFile(dcConfig, text)
		}
		d.start("a1", "a2", "b1", "b2")
		d.awaitFitness(services.Trial, "a1", "a2", "b1", "b2")
		d.commandPrints("failback --wait 90s", "atm: announced by a1") // a slow starter may be in hold-down
		d.paymentsOn("a1", "a2")
		testGroupRefusals(d)
		testGroupCommands(d)
		testGroupCheck(d)
	}})
}

func (d *dc) commandPrints(command, want string) {
	d.t.Helper()
	out, err := d.Node("b2").Run("sh", "-c", "rhid "+command+" 2>&1")
	d.t.Logf("rhid %s\n%s", command, out)
	if err != nil || !strings.Contains(out, want) {
		d.t.Fatalf("rhid %s: %v, want %q", command, err, want)
	}
}

func (d *dc) paymentsOn(atm, pos string) {
	d.t.Helper()
	d.waitActive("atm", atm)
	d.waitActive("pos", pos)
}

func testGroupRefusals(d *dc) {
	for command, want := range map[string]string{
		"drain group:cards --yes":       `no group "cards"`,
		"drain group:payments@":         `no node ""`,
		"switch group:payments --to c1": `does not name "c1"`,
		"switch atm --to site:c":        `site "c"`,
		"switch site:a --to b1":         "another site",
		"switch site:a --to site:a":     "another site",
	} {
		if out, err := d.Node("b2").Run("sh", "-c", "rhid "+command+" 2>&1"); err == nil || !strings.Contains(out, want) {
			d.t.Errorf("rhid %s: %v: %s, want a refusal with %q", command, err, out, want)
		}
	}
	for _, i := range d.status("b2").Cluster.Intents {
		if i.Kind != "failback" {
			d.t.Errorf("a refused command has set %+v", i)
		}
	}
}

func testGroupCommands(d *dc) {
	d.commandPrints("plan --fail group:payments", "group payments: colocated in site b")
	d.commandPrints("switch group:payments --to site:b --wait 90s", "atm: announced by b1\npos: announced by b2\n")
	d.paymentsOn("b1", "b2")
	d.commandPrints("switch site:b --to site:a --wait 90s", "esign: announced by a2\n")
	d.paymentsOn("a1", "a2")
	d.waitActive("counter", "a1")
	d.commandPrints("switch group:payments --auto", "cleared")
	d.commandPrints("switch site:b --auto", "cleared")
	d.commandPrints("drain group:payments@a1 --wait 90s", "safe to stop\natm: announced by a2\n")
	d.commandPrints("undrain group:payments@a1 --wait 90s", "atm: announced by a1\n")
}

// testGroupCheck reports failures for the group on one node, and for a member on the other.
func testGroupCheck(d *dc) {
	d.Node("a1").Must("rhid", "report", "group:payments", "fail", "--count", "1000")
	d.Node("a2").Must("rhid", "report", "pos", "fail", "--count", "1000")
	d.paymentsOn("b1", "b2")
	d.commandPrints("explain atm -o wide", "group-check")
	for _, host := range []string{"a1", "a2"} {
		d.Node(host).Must("rhid", "report", "group:payments", "ok", "--count", "1000000")
	}
	d.until("the group's check recovers", func() string {
		if out := d.Node("b2").Must("rhid", "explain", "atm", "-o", "wide"); strings.Contains(out, "group-check") {
			return out
		}
		return ""
	})
	d.commandPrints("failback group:payments --wait 90s", "atm: announced by a1\npos: announced by a2\n")
	d.paymentsOn("a1", "a2")
}
