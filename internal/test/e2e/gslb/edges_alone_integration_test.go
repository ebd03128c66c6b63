//go:build integration

package gslb

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
)

func TestNameServersLeaveOutUnreachableAddress(t *testing.T) {
	const limit = 5 * time.Second
	e := buildEdges(t)
	e.startDaemons(control.StateUp)
	began := time.Now()
	repair := e.drop("edge-bj", `iifname "eth2" tcp dport 443`)
	e.awaitAnswers(onlyShanghai)
	took := time.Since(began)
	if t.Logf("both name servers have left out Beijing after %v", took); took > limit {
		t.Errorf("that is later than %v", limit)
	}
	e.awaitAlarms(control.AlarmDNSAddressDown+" 2001:db8:1::10", control.AlarmDNSAddressDown+" 203.0.113.10")
	t.Log(e.report("bj", "status"))
	if out := e.report("bj", "drill site:shanghai --why test"); !strings.Contains(out, "there is an outage") {
		t.Errorf("a drill of the only reachable site is not refused:\n%s", out)
	}

	// Shanghai's node is the only one that probes Beijing.
	e.Node("sh").Rhid("reload")
	e.expectAnswers("a reload", time.Second, onlyShanghai)
	e.Node("sh").StopRhid(e.daemons["sh"], waitLimit)
	avoidsBeijing := func(period time.Duration) { // Meanwhile ns1 may fail the queries, so that resolvers ask ns2.
		for end := time.Now().Add(period); time.Now().Before(end); <-time.After(50 * time.Millisecond) {
			if got := e.dig(); (got[0] != "" && got[0] != onlyShanghai) || got[1] != onlyShanghai {
				t.Fatalf("during a restart, the name servers give %q", got)
			}
		}
	}
	avoidsBeijing(time.Second)
	e.Node("sh").StartRhid("/etc/rhid/rhid.yaml")
	avoidsBeijing(5 * time.Second)

	repair()
	e.expectAnswers("the hold-down", 3*time.Second, onlyShanghai)
	e.awaitCalm(control.StateUp)
}

func TestGapsBetweenSitesChangeNoAnswer(t *testing.T) {
	e := buildEdges(t)
	e.startDaemons(control.StateUp)
	const gap, gatewayFailover = 900 * time.Millisecond, 3500 * time.Millisecond
	for _, length := range []time.Duration{gap, gap, gap, gatewayFailover} {
		// The kernel ends each gap by itself, when the element of the set expires.
		rules := `table inet gap { set on { type inet_proto; flags timeout; }
			chain %HOOK { type filter hook %HOOK priority 0; %MATCH meta l4proto @on drop; }; }`
		for node, place := range map[string]*strings.Replacer{
			"internet": strings.NewReplacer("%HOOK", "forward", "%MATCH", ""),
			"bj":       strings.NewReplacer("%HOOK", "input", "%MATCH", `iifname "eth9"`),
			"sh":       strings.NewReplacer("%HOOK", "input", "%MATCH", `iifname "eth9"`),
		} {
			timeout := fmt.Sprintf(" timeout %dms", length.Milliseconds())
			e.Node(node).Must("nft", place.Replace(rules)+"; add element inet gap on { tcp"+timeout+", udp"+timeout+" }")
		}
		e.expectAnswers("a gap of "+length.String(), length+3*time.Second, bothSites)
	}
	for _, host := range e.Hosts {
		events := e.report(host.Name, "events")
		if !strings.Contains(events, "dead") {
			t.Errorf("%s has not noticed the gaps:\n%s", host.Name, events)
		}
		if strings.Contains(events, control.AlarmRouteGone) || strings.Contains(events, "failover") {
			t.Errorf("%s has acted on the gaps:\n%s", host.Name, events)
		}
	}
}
