//go:build integration

package planned_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
)

// scheduledDrill runs the command of the drill's unit, with a shorter failure. It returns the output.
// An alarm that the previous drill has left for a moment skips the drill, so it waits until one has started.
func scheduledDrill(t *testing.T, n *banklab.Network) (output string) {
	t.Helper()
	unit, err := os.ReadFile("../../../../packaging/systemd/rhid-drill.service")
	if err != nil {
		t.Fatal(err)
	}
	command := regexp.MustCompile(`ExecStart=/usr/bin/(.*)`).FindStringSubmatch(string(unit))[1]
	command = strings.Replace(command, "--for 15s", "--for 8s", 1)
	if _, ok := lab.Poll(30*time.Second, func() bool {
		output = n.Node("lb-bj-1").Must("sh", "-c", command+" 2>&1; echo exit status $?")
		return !strings.HasPrefix(output, "skipped:")
	}); !ok {
		t.Fatal(output)
	}
	t.Log(output)
	return output
}

// countAsAccepted counts the drills of a report that have passed, with the command of the acceptance page.
func countAsAccepted(t *testing.T, node *lab.Node, report string) string {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/how-to/acceptance.md")
	if err != nil {
		t.Fatal(err)
	}
	command := regexp.MustCompile(`\$ (cat acceptance-report.txt \| grep -c .*)`).FindSubmatch(page)
	if command == nil {
		t.Fatal("the acceptance page counts no drills")
	}
	node.WriteFile("/etc/rhid/acceptance-report.txt", report)
	return strings.TrimSpace(node.Must("sh", "-c", "cd /etc/rhid && "+string(command[1])))
}

// The routers have a hidden fault for the first standby of atm, pos and counter. That of esign works.
func TestScheduledDrillsFindBrokenStandbys(t *testing.T) {
	t.Parallel()
	n := banklab.StartDeployment(t, banklab.Deployment{Protocol: banklab.BGP})
	n.Node("srv-bj").ServeBackend(9000)
	n.Node("srv-sh").ServeBackend(9000)
	drop := func(router, match string) {
		n.Node(router).Must("nft", "table ip fault { chain out { type filter hook postrouting priority 0; "+match+" drop; }; }")
	}
	for _, router := range []string{"tor-bj", "tor-bj2"} {
		drop(router, "ip daddr 10.255.0.10 rt ip nexthop 10.1.0.12")
		n.Node(router).Must("vtysh", "-c", "configure",
			"-c", "ip prefix-list pos permit 10.255.0.20/32", "-c", "ip prefix-list standby permit 10.1.0.11/32",
			"-c", "route-map fault deny 10", "-c", "match ip address prefix-list pos", "-c", "match ip next-hop prefix-list standby",
			"-c", "route-map fault permit 20", "-c", "exit", "-c", "ip protocol bgp route-map fault")
	}
	for _, router := range []string{"tor-sh", "tor-sh2"} {
		drop(router, "tcp dport 8003 rt ip nexthop 10.2.0.12")
	}
	var reports string
	for _, want := range []string{
		`RTO of 10s missed: standby lb-bj-2 failed to serve atm, and lb-sh-\d served.* exit status 1$`,
		`RTO of 10s missed: standby lb-bj-1 failed to serve pos, and lb-sh-\d served.* exit status 1$`,
		`RTO of 10s missed: standby lb-sh-2 failed to serve counter, .* exit status 1$`,
		`RTO of 10s met: .*Service esign: RTO met.* takeover \S+ s by lb-sh-1 .* exit status 0$`,
	} {
		output := scheduledDrill(t, n)
		if !regexp.MustCompile(want).MatchString(strings.Join(strings.Fields(output), " ")) {
			t.Errorf("the report does not match %s", want)
		}
		reports += output
	}
	if count := countAsAccepted(t, n.Node("lb-bj-1"), reports); count != "1" {
		t.Errorf("the acceptance run counts %s of these drills, want only that of esign", count)
	}
	audit := n.Node("lb-sh-1").Must("sh", "-c", "rhid audit show --since 1h --kind drill -o json")
	if !strings.Contains(audit, "standby lb-bj-2 failed to serve atm, and lb-sh-") {
		t.Errorf("the journal does not name the node that served:\n%s", audit)
	}
	n.WaitFor("the alarm on the mail route", 2*time.Minute, func() bool {
		return strings.Contains(n.Node("monitor").Must("amtool", "--alertmanager.url=http://127.0.0.1:9093",
			"alert", "query", "--receiver", "mail", "code=drill-failed"), "RhidAlarm")
	})
}
