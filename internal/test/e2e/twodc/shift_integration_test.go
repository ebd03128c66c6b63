//go:build integration

package twodc

import (
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/services"
)

// shareConnections makes 3 points about five standard deviations of a measured share.
const shareConnections = 8000

func TestTrafficShift(t *testing.T) {
	t.Parallel()
	play(t, scenario{"Shares", testShares})
}

func testShares(d *dc) {
	d.startForShifts()
	atm := serviceOf("atm")
	branch := d.Node("branch-a")
	terminals := branch.StartTerminals(atm.addr(), lab.TerminalOptions{Held: 200, Idle: 50})
	shift := func(percent int, flags ...string) {
		d.Node("b1").Must(append([]string{"rhid", "switch", "atm", "--to", "a2", "--percent", strconv.Itoa(percent)}, flags...)...)
	}

	shift(10) // the lab's routers use one path
	d.waitUnsharedAlarm(true)
	d.enableWeightedMultipath()
	d.waitUnsharedAlarm(false)

	steps := []int{10, 30, 80}
	if os.Getenv("RHID_FULL") != "" {
		steps = []int{10, 20, 30, 40, 50, 60, 70, 80, 90}
	}
	for _, percent := range steps {
		shift(percent, "--step", "20", "--every", "1s", "--wait", "1m")
		d.waitWeights("atm", percent)
		counts := branch.CountNewConnections(atm.addr(), shareConnections)
		share := 100 * float64(counts["a2"]) / shareConnections
		if d.t.Logf("at %d%%, a2 got %.1f%%", percent, share); math.Abs(share-float64(percent)) > 3 {
			d.t.Errorf("at %d%%: %v", percent, counts)
		}
	}
	if status := d.Node("b2").Must("rhid", "status"); !strings.Contains(status, "shift service:atm to a2") {
		d.t.Errorf("status lacks the shift:\n%s", status)
	}
	onBothNodes := branch.StartTerminals(atm.addr(), lab.TerminalOptions{Held: 200, Idle: 50})
	for i, only := range []string{"a2", "a1"} {
		shift(100-100*i, "--wait", "1m")
		d.waitActive("atm", only)
		if counts := branch.CountNewConnections(atm.addr(), 500); counts[only] != 500 {
			d.t.Errorf("only %s should get connections: %v", only, counts)
		}
	}
	for _, result := range []lab.TerminalResult{terminals.Stop(), onBothNodes.Stop()} {
		if d.t.Log(result); result.Losses() > 0 {
			d.t.Error("held connections were lost")
		}
	}
	if out := d.Node("b1").Must("rhid", "switch", "atm", "--auto"); !strings.Contains(out, "cleared: shift service:atm to a2 0%") {
		d.t.Errorf("switch --auto: %s", out)
	}

	d.Node("b1").Must("rhid", "switch", "group:payments", "--to", "a2", "--percent", "25", "--wait", "1m")
	d.waitWeights("atm", 25)
	d.waitWeights("pos", 25)
	d.Node("b1").Must("rhid", "drain", "service:atm@a2") // ends the shift of the whole group
	d.waitWire("atm", "a1")
	d.waitWire("pos", "a2")
}

// startForShifts relaxes failure detection, because the test's own load must not fail the target.
func (d *dc) startForShifts() {
	for _, server := range []string{"srv-a", "srv-b"} {
		d.Node(server).ServeBackend(9101, 9102, 9103, 9104)
	}
	for _, node := range []string{"branch-a", "a1", "a2"} {
		d.Node(node).Sysctl("net.ipv4.tcp_max_tw_buckets", "0")
		d.Node(node).Sysctl("net.ipv4.ip_local_port_range", "10000 65000")
	}
	// Policy 1 would reuse the sending socket's hash, which survives a veth link.
	d.Node("core-a").Sysctl("net.ipv4.fib_multipath_hash_policy", "3")
	d.Node("core-a").Sysctl("net.ipv4.fib_multipath_hash_fields", "0x37")
	text := d.config(settings{
		announcers: "keep_connections: true", failback: "failback: {delay: 1s}", drain: "1s",
		more: "groups: [{name: payments, services: [atm, pos]}]\n",
	})
	for _, h := range dcHosts() {
		d.Node(h.name).WriteFile(dcConfig, text)
	}
	d.start("a1", "a2", "b1", "b2")
	d.awaitFitness(services.Ready, "a1", "a2", "b1", "b2")
	d.waitWire("atm", "a1")
	d.waitActive("atm", "a1")
	d.WaitFor("a route at the branch", dcUp, func() bool { return len(d.Node("branch-a").Kernel(serviceOf("atm").vip)) > 0 })
}

// enableWeightedMultipath gives core-a the commands that --weighted adds to the generated text.
func (d *dc) enableWeightedMultipath() {
	generate := []string{"rhid", "config", "router", dcConfig, "--for", "frr", "--router-wide"}
	plain := d.Node("a1").Must(generate...)
	vtysh := []string{"vtysh", "-c", "configure terminal", "-c", "router bgp 65001", "-c", "address-family ipv4 unicast"}
	for line := range strings.SplitSeq(d.Node("a1").Must(append(generate, "--weighted")...), "\n") {
		if !strings.Contains(plain, line) && !strings.Contains(line, "!") {
			vtysh = append(vtysh, "-c", line)
		}
	}
	d.Node("core-a").Must(vtysh...)
}

func (d *dc) waitUnsharedAlarm(want bool) {
	d.t.Helper()
	d.until(fmt.Sprint(control.AlarmNotShared, " is ", want), func() string {
		alarms := d.status("b1").Alarms
		if slices.ContainsFunc(alarms, func(a control.Alarm) bool { return a.Code == control.AlarmNotShared }) == want {
			return ""
		}
		return fmt.Sprint(alarms)
	})
}

func (d *dc) waitWeights(service string, ofA2 int) {
	d.t.Helper()
	want := map[string]int{"a1": 100 - ofA2, "a2": ofA2}
	d.until(fmt.Sprint("core-a has the weights ", want), func() string {
		weights := map[string]int{}
		for _, m := range hopWeight.FindAllStringSubmatch(d.Node("core-a").Must("ip", "route", "show", serviceOf(service).vip), -1) {
			weights[hostAt(m[1])], _ = strconv.Atoi(m[2])
		}
		if maps.Equal(weights, want) {
			return ""
		}
		return fmt.Sprint(weights)
	})
}
