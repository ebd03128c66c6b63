//go:build integration

package gslb

import (
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// TestQueryFloodLeavesFailoverUnaffected saturates the DNS processes of both Beijing nodes
// for twice the BGP hold time, and fails a VIP over between them.
func TestQueryFloodLeavesFailoverUnaffected(t *testing.T) {
	const holdTime = 3 * time.Second
	n := startNetwork(t, "hold: 9s", "hold: "+holdTime.String(),
		"[bj1, bj2], check: haproxy", "[bj1, bj2], check: "+triggerCheck)
	edge := n.Node("edge-bj")
	n.WaitFor("both announcers of ns1", waitLimit, func() bool { return len(edge.BGPPaths(ns1+"/32")) == 2 })
	sessionChanges := func() string { return edge.Must("grep", "node[0-9]*: State changed", "/var/log/bird.log") }
	before := sessionChanges()
	quiet := n.timeFailover()

	source := n.Node(monitor.node)
	source.WriteFile("/tmp/queries", "ebank."+zone+" A\n")
	var floods []*lab.Proc
	for _, node := range []string{"bj1", "bj2"} {
		floods = append(floods, source.Start("flood-"+node,
			"dnsperf", "-s", nodeAddresses[node], "-d", "/tmp/queries", "-l", "120", "-c", "8", "-q", "1000", "-t", "1"))
	}
	route := edge.WatchFIB(bjTelecom + "/32")
	<-time.After(2 * holdTime)
	if events := route.Events(); len(events) > 0 {
		t.Errorf("the flood changed the VIP's route: %v", events)
	}
	flooded := n.timeFailover()
	for _, flood := range floods {
		n.stopFlood(flood)
	}
	if after := sessionChanges(); after != before {
		t.Errorf("BGP sessions changed state:\n%s", strings.TrimPrefix(after, before))
	}
	t.Logf("VIP failover: %v without the flood, %v with it", quiet, flooded)
	if lab.Measuring() && flooded > quiet+250*time.Millisecond {
		t.Errorf("the flood delayed the failover from %v to %v", quiet, flooded)
	}
}

// triggerCheck fails at its first probe after /run/fail appears.
const triggerCheck = "{type: file, path: /run/fail, absent: true, interval: 100ms, fall: 1, rise: 1, dependency: local}"

// timeFailover moves Beijing's VIP to bj2 and back. It returns the time from the fault to the router's new route.
func (n *network) timeFailover() time.Duration {
	route := n.Node("edge-bj").WatchFIB(bjTelecom + "/32")
	defer route.Close()
	began := time.Now()
	n.Node("bj1").WriteFile("/run/fail", "")
	moved := route.Wait("the route via bj2", waitLimit, func(e lab.FIBEvent) bool {
		return len(e.Hops) > 0 && e.Hops[0].Via.String() == nodeAddresses["bj2"]
	})
	n.logIn(northTelecom, bjTelecom)
	n.Node("bj1").Must("rm", "/run/fail")
	n.waitRoute(bjTelecom, "bj1")
	return moved.At.Sub(began).Round(time.Millisecond)
}

func (n *network) stopFlood(flood *lab.Proc) {
	flood.Signal(syscall.SIGINT)
	err := flood.Wait(waitLimit)
	match := regexp.MustCompile(`(?s)Queries completed: +(\d+).*Queries per second: +(\d+)`).FindStringSubmatch(flood.Output())
	if err != nil || match == nil {
		n.t.Fatalf("dnsperf: %v\n%s", err, flood.Output())
	}
	if answered, err := strconv.Atoi(match[1]); err != nil || answered < 1000 {
		n.t.Errorf("only %s queries were answered, so the flood missed the server", match[1])
	}
	n.t.Logf("flood of one node: %s answers a second", match[2])
}
