//go:build integration

package gslb

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
)

// checkResolvers is checkAnswers without the nodes, which may be stopped or cut off.
func (n *network) checkResolvers(names expected) error {
	for name, want := range names {
		for i, u := range []user{northTelecom, northUnicom, southTelecom, southUnicom} {
			for resolver, want := range map[string]string{publicResolver: want[i], telecomResolver: want[0], unicomResolver: want[3]} {
				if got := n.resolve(u, resolver, name); got != want {
					return fmt.Errorf("%s for %s through %s: %s, want %s", name, u.address, resolver, got, want)
				}
			}
		}
	}
	return nil
}

// waitSteadyAnswers waits for the resolvers' answers, and verifies that they last while
// the caches expire several times. unbound picks either name server for each new query.
func (n *network) waitSteadyAnswers(what string, names expected) {
	n.t.Helper()
	n.eventually(what, func() error { return n.checkResolvers(names) })
	<-time.After(cacheLifetime)
	for end := time.Now().Add(2 * cacheLifetime); time.Now().Before(end); <-time.After(100 * time.Millisecond) {
		if err := n.checkResolvers(names); err != nil {
			n.t.Fatalf("%s does not last: %v", what, err)
		}
	}
}

func (n *network) waitStatus(node, command, want string) {
	n.t.Helper()
	n.eventually(node+" reports "+want, func() error {
		if got, _ := n.Node(node).Run(append([]string{"rhid"}, strings.Fields(command)...)...); !strings.Contains(got, want) {
			return fmt.Errorf("rhid %s:\n%s", command, got)
		}
		return nil
	})
}

func TestFailedSiteDefersToSilentOne(t *testing.T) {
	t.Parallel()
	n := startNetwork(t)
	n.Blackhole("edge-bj:eth4")
	n.waitStatus("sh1", "explain name:ebank", "out of contact")
	n.Node("srv-sh").RefuseTCP(webPort)
	n.waitStatus("sh1", "explain name:ebank", "web: pool-down")
	n.waitStatus("sh2", "explain name:ebank", "web: pool-down")
	n.waitSteadyAnswers("Shanghai cut off and down", expected{"ebank": allBeijing})
}

func TestMinorityDoesNotBecomeActive(t *testing.T) {
	t.Parallel()
	n := startNetwork(t, "cluster: {name: gslb,", "cluster: {partition: quorum, name: gslb,")
	n.Blackhole("edge-bj:eth4")
	n.waitStatus("sh1", "explain name:pay", "out of contact")
	n.waitSteadyAnswers("Shanghai without quorum", expected{"pay": allBeijing})
}

// pinNS2 gives sh1 the address of ns2 for good, as on a host whose name server is not behind a VIP.
func (n *network) pinNS2() {
	n.t.Helper()
	n.reload(regexp.MustCompile(`  - \{name: ns2,.*\n`).FindString(n.config), "")
	n.eventually("ns2 withdrawn", func() error {
		if routes := n.Node("edge-sh").Kernel(ns2 + "/32"); len(routes) > 0 || strings.Contains(n.Node("sh1").Must("ip", "addr"), ns2) {
			return fmt.Errorf("it is still bound, or has the routes %v", routes)
		}
		return nil
	})
	n.Node("sh1").Must("ip", "addr", "add", ns2+"/32", "dev", "eth1")
	n.Node("edge-sh").Must("ip", "route", "add", ns2+"/32", "via", nodeAddresses["sh1"])
	if got := n.lookup(southUnicom, ns2, "ebank", ""); got != shUnicom {
		n.t.Fatalf("ns2 answers %s", got)
	}
}

func TestResolversLeaveServerWithoutDaemon(t *testing.T) {
	t.Parallel()
	n := startNetwork(t, "\ndns:\n", "\ndns:\n  stale_after: 3s\n")
	n.pinNS2()
	n.Node("sh1").StopRhid(n.daemons["sh1"], waitLimit)
	n.Node("srv-sh").RefuseTCP(webPort)
	n.waitHealthCode("sh1", dns.RcodeServerFailure)
	n.waitStatus("bj1", "explain name:ebank", "web: pool-down")
	n.waitSteadyAnswers("ns2 is stale", expected{"ebank": allBeijing})
}

func TestResolversLeaveServerWithoutDNSSection(t *testing.T) {
	t.Parallel()
	n := startNetwork(t)
	n.pinNS2()
	withoutDNS, _, _ := strings.Cut(n.config, "  # Between the sites")
	n.Node("sh1").WriteFile(configFile, withoutDNS)
	n.Node("sh1").Rhid("reload", "--yes")
	n.Node("srv-sh").RefuseTCP(webPort)
	n.waitStatus("bj1", "explain name:ebank", "web: pool-down")
	n.waitSteadyAnswers("ns2 is retired", expected{"ebank": allBeijing})
}

func TestRestartHasNoHoldDown(t *testing.T) {
	t.Parallel()
	n := startNetwork(t)
	// The fail-back of the start stays in force for a minute, and would end any hold-down.
	endFailback := control.Intent{Kind: "failback", Subject: "cluster", Clear: true}
	if err := controlhttp.NewClient(n.Node("sh2").ControlSocket()).Intend(t.Context(), endFailback); err != nil {
		t.Fatal(err)
	}
	n.reload("{delay: 1s}", "{delay: 1h}")
	n.Node("bj2").StopRhid(n.daemons["bj2"], waitLimit)

	n.Node("bj1").StopRhid(n.daemons["bj1"], waitLimit)
	n.daemons["bj1"] = n.Node("bj1").StartRhid(configFile)
	n.waitRoute(bjTelecom, "bj1")
	n.waitSteadyAnswers("a restart", expected{"ebank": nearest, "pay": allBeijing})

	n.daemons["bj1"].Kill()
	n.waitStatus("sh1", "explain name:ebank", "out of contact")
	n.daemons["bj1"] = n.Node("bj1").StartRhid(configFile)
	n.waitStatus("sh1", "explain name:ebank", "failback-hold")
	n.waitSteadyAnswers("the hold-down after a crash", expected{"ebank": allShanghai, "pay": allShanghai})
}

func TestDrainNamesTheFamilyThatCannotMove(t *testing.T) {
	t.Parallel()
	n := startNetwork(t, "weight: 10}\n", "weight: 10}\n            - {address: \"2001:db8::10\", site: beijing}\n")
	n.rhid("drain service:web@bj1 --wait 30s")
	out, err := n.Node("sh2").Run("rhid", "drain", "service:web@bj2", "--wait", "3s")
	if want := "ebank." + zone + " still gives AAAA answers in site beijing"; err == nil || !strings.Contains(out+err.Error(), want) {
		t.Errorf("drain: %v, want a failure with %q:\n%s", err, want, out)
	}
	n.waitStatus("sh2", "status", control.AlarmDNSFamilyDown)
	n.waitStatus("sh2", "plan --fail node:sh1", "AAAA clients cannot move")
}

// Only Beijing's nodes have service probes for Beijing's VIPs, and those never pass the edge.
func TestOtherSiteProbesASitesOwnVIPs(t *testing.T) {
	t.Parallel()
	n := startNetwork(t)
	n.waitStatus("bj1", "explain name:ebank -o wide", "shanghai connect to port 80 of "+bjTelecom)
	n.Node("edge-bj").Must("nft", "table ip cut { chain c { type filter hook forward priority 0; iif { eth5, eth6 } tcp dport 80 drop; }; }")
	n.waitAnswers("the edge drops the port", expected{"ebank": allShanghai, "pay": allShanghai})
	n.Node("edge-bj").Must("nft", "delete table ip cut")
	n.waitAnswers("the repair", expected{"ebank": nearest, "pay": allBeijing})
}
