//go:build integration

package clients

import (
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	// partialLossLimit is how long after such a fault a client may still fail.
	partialLossLimit = 10 * time.Second

	// halfOfFlows matches the same half of the TCP and UDP flows in both directions. It spares BGP, BFD and gossip, whose loss
	// would cause an ordinary failover.
	halfOfFlows = "meta l4proto { tcp, udp } th sport != { 179, 7946 } th dport != { 179, 3784, 7946 } symhash mod 2 == 0"
)

// lossLab is the reference deployment.
type lossLab struct{ *bank }

func TestPartialLoss(t *testing.T) {
	l := lossLab{startDeployment(t, banklab.Deployment{Protocol: banklab.BGP})}
	l.step("a bond is half dead", func() {
		repair := l.expectOneMove(bankATM, "lb-bj-2", func() func() { return l.DropOnLink("lb-bj-1:eth1", halfOfFlows) })
		l.expectAlarm(control.AlarmSteppedDown, "lb-bj-1", alarm.CauseLossyLink)
		repair()
	})
	l.step("the bond of a node with scope: site is half dead", func() {
		const esign = "10.255.0.40:8004"
		l.expectOneMove(esign, "lb-bj-1", func() func() { return l.DropOnLink("lb-bj-2:eth1", halfOfFlows) })()
	})
	l.step("a conntrack table is full", func() {
		repair := l.expectOneMove(bankATM, "lb-bj-2", func() func() { return l.Node("lb-bj-1").FillConntrack() })
		// HAProxy's own checks may fail too, so the code of the alarm varies.
		namesTable := func(a control.Alarm) bool { return a.What == "atm@lb-bj-1" && a.Cause == alarm.CauseConntrackFull }
		if !slices.ContainsFunc(l.Status(l.Node("lb-sh-1")).Alarms, namesTable) {
			l.t.Error("no alarm about atm names the conntrack table")
		}
		repair()
	})
	l.step("the links between the sites lose half of the flows", l.halveWAN)
}

func TestLossThatMovesNothing(t *testing.T) {
	l := lossLab{startDeployment(t, banklab.Deployment{Protocol: banklab.BGP})}
	l.Node("lb-bj-1").Rhid("switch", "pos", "--to", "lb-bj-1", "--wait", "30s") // lb-bj-2 is then only a standby.
	l.Node("lb-bj-1").Rhid("switch", "esign", "--to", "lb-bj-1", "--wait", "30s")
	const probeSYNs = "tcp sport 61440-61695 tcp flags syn "
	// A proxy's connection crosses six links to its server and back. If each lost 5 %, a quarter of HAProxy's health checks would fail.
	// HAProxy would then drop a server now and then, and that is a real outage. So that path has a step of its own, with one lossy link.
	const notToServers = "ip saddr != 10.9.0.0/16 ip daddr != 10.9.0.0/16 "
	vip := netip.MustParseAddrPort(bankATM)
	for name, begin := range map[string]func() (end func()){
		"a SYN flood": func() func() { return l.sendSYNs(2000, func(int) netip.AddrPort { return vip }) },
		"a scanner": func() func() {
			return l.sendSYNs(200, func(i int) netip.AddrPort { return netip.AddrPortFrom(vip.Addr(), uint16(7990+i%20)) })
		},
		"a branch loses 30 %":  func() func() { return l.DropOnLink("client-bj:eth1", "numgen random mod 100 < 30") },
		"every link loses 5 %": func() func() { return l.DropOnEveryLink(notToServers + "numgen random mod 100 < 5") },
		"the servers' links lose 3 %": func() func() {
			var repairs []func()
			for _, router := range []string{"tor-bj", "tor-bj2", "tor-sh", "tor-sh2"} {
				repairs = append(repairs, l.DropOnLink(router+":servers", "numgen random mod 100 < 3"))
			}
			return func() {
				for _, repair := range repairs {
					repair()
				}
			}
		},
		"a rate limit on the probes": func() func() {
			return filter("input", probeSYNs+"meter each { ip saddr . tcp dport limit rate over 3/second } drop", l.Hosts...)
		},
	} {
		l.step(name, func() { l.expectNothing(nil, begin) })
	}
	l.step("a rate limit that starves the probes", func() { // They are then lost for seconds, and only the clients vouch for a port.
		l.expectNothing([]string{"atm", "pos", "counter", "esign"}, func() func() {
			return filter("input", probeSYNs+"limit rate over 5/second drop", l.Hosts...)
		})
	})
	// Only that standby's probes test esign in Beijing. If it loses them, esign is unverified until it has found its own link at fault.
	l.step("a standby's bond is half dead", func() {
		l.expectNothing([]string{"esign"}, func() func() {
			repair := l.DropOnLink("lb-bj-2:eth1", halfOfFlows)
			return func() {
				l.expectAlarm(control.AlarmStandbyBlocked, "lb-bj-2", alarm.CauseLossyLink)
				if slices.ContainsFunc(l.Status(l.Node("lb-sh-1")).Services, func(s control.Service) bool { return s.State != control.StateUp }) {
					l.t.Errorf("want every service up, now that the link is known to be at fault:\n%s", l.statusText())
				}
				repair()
			}
		})
	})
}

// step runs a subtest, and then waits until rhid has noticed its repair.
func (l lossLab) step(name string, run func()) {
	parent := l.t
	parent.Run(name, func(t *testing.T) {
		l.t = t
		run()
	})
	l.t = parent
	l.Await("no alarm", 2*patience, func(s control.Status) bool { return len(s.Alarms) == 0 })
	l.Node("lb-sh-1").Rhid("failback", "--wait", "60s")
	time.Sleep(aftermath)
}

// expectOneMove makes a fault at the node that serves Beijing's branch, which only successor may replace.
func (l lossLab) expectOneMove(address, successor string, fault func() (repair func())) (repair func()) {
	client := l.client.Probe(address, 25*time.Millisecond)
	time.Sleep(time.Second)
	repair = fault()
	began := time.Now()
	time.Sleep(partialLossLimit + aftermath)
	client.Stop()
	var servers []string
	var lastFailure time.Duration
	failed := 0
	for _, period := range labcluster.Periods(client.Attempts()) {
		if period.IsOutage() {
			lastFailure = period.To.Sub(began).Round(10 * time.Millisecond)
			failed += len(period.Attempts)
		} else {
			servers = append(servers, period.Server)
		}
	}
	if strings.HasSuffix(address, ":8004") { // Until the standby's route has arrived, the routers may use the other site's.
		servers = slices.DeleteFunc(servers, func(node string) bool { return node == "lb-sh-2" })
	}
	servers = slices.Compact(servers)
	l.t.Logf("%d connections have failed, the last after %v; served by %v\n%s", failed, lastFailure, servers, l.statusText())
	if failed == 0 || lastFailure > partialLossLimit || len(servers) != 2 || servers[1] != successor {
		l.t.Errorf("want failures for at most %v, and one move to %s", partialLossLimit, successor)
	}
	return repair
}

func (l lossLab) statusText() string {
	return l.Node("lb-sh-1").Must("sh", "-c", "rhid status || true")
}

func (l lossLab) expectAlarm(code, node string, cause alarm.Cause) {
	l.t.Helper()
	alarms := l.Status(l.Node("lb-sh-1")).Alarms
	if !slices.ContainsFunc(alarms, func(a control.Alarm) bool { return a.Code == code && a.AffectedNode == node && a.Cause == cause }) {
		l.t.Errorf("want the alarm %s about %q with the cause %s:\n%s", code, node, cause, l.statusText())
	}
}

// halveWAN makes a fault that no move can cure. It must be reported, page, and count as an outage.
func (l lossLab) halveWAN() {
	began := time.Now()
	repairs := []func(){l.DropOnLink("tor-bj:sites", halfOfFlows), l.DropOnLink("tor-bj2:sites", halfOfFlows)}
	time.Sleep(partialLossLimit + aftermath)
	l.t.Log(l.statusText())
	l.expectAlarm(control.AlarmClientsFailing, "", alarm.CausePartialLoss)
	for _, s := range l.Status(l.Node("lb-sh-1")).Services {
		if s.Name == "atm" && (s.State != control.StateDegraded || len(s.Holders) != 1 || s.Holders[0].Node != "lb-bj-1") {
			l.t.Errorf("want atm degraded at lb-bj-1, got %s at %v", s.State, s.Holders)
		}
	}
	var report struct{ Services []journal.Availability }
	text := l.Node("lb-sh-1").Rhid("audit", "availability", "--since", began.Format(time.RFC3339Nano), "-o", "json")
	if err := json.Unmarshal([]byte(text), &report); err != nil || report.Services[0].OutageSeconds < partialLossLimit.Seconds() {
		l.t.Errorf("the availability report does not count the loss (%v):\n%s", err, text)
	}
	for _, repair := range repairs {
		repair()
	}
}

// expectNothing keeps a disturbance up for a while. Every service must stay at its nodes without a critical alarm,
// and be up. Only the named services may also be unverified.
func (l lossLab) expectNothing(mayBeUnverified []string, begin func() (end func())) {
	const watchTime = 20 * time.Second
	describe := func(s control.Status) (text string) {
		for _, service := range s.Services {
			text += fmt.Sprintf("%s is %s at", service.Name, service.State)
			for _, holder := range service.Holders {
				text += " " + holder.Node
			}
			text += "; "
		}
		return text
	}
	var clients []*lab.Prober
	for _, address := range []string{bankATM, bankPOS, "10.255.0.30:8003", "10.255.0.40:8004"} {
		for _, branch := range []string{"client-bj", "client-sh"} {
			clients = append(clients, l.Node(branch).Probe(address, 500*time.Millisecond))
		}
	}
	defer func() {
		for _, client := range clients {
			client.Stop()
		}
	}()
	witness := l.Node("lb-sh-1")
	want := describe(l.Status(witness))
	defer begin()()
	warnings := map[string]bool{}
	for end := time.Now().Add(watchTime); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		status := l.Status(witness)
		pages := false
		for _, a := range status.Alarms {
			warnings[a.Code] = true
			pages = pages || control.Severity(a.Code) == control.Critical
		}
		got := describe(status)
		for _, name := range mayBeUnverified {
			got = strings.Replace(got, name+" is "+string(control.StateUnverified)+" ", name+" is up ", 1)
		}
		if pages || got != want || strings.Count(got, " is up ") != len(status.Services) {
			l.t.Fatalf("got %s\nwant %s\n%s%s", got, want, doubts(status), l.statusText())
		}
	}
	l.t.Logf("%salarms: %v", want, warnings)
}

// doubts lists the evidence that keeps services from being up.
func doubts(status control.Status) (text string) {
	for _, service := range status.Services {
		for _, e := range service.Evidence {
			if !e.Passes() {
				text += fmt.Sprintf("%s in %s: %s (%s, %s)\n", service.Name, e.Site, e.Detail, e.Basis, e.Cause)
			}
		}
	}
	return text
}

// sendSYNs sends SYNs from Beijing's branch, from an address that ignores the answers, until the result is called.
func (l lossLab) sendSYNs(perSecond int, destination func(i int) netip.AddrPort) (stop func()) {
	const batchesPerSecond = 50
	from := netip.MustParseAddr("10.3.0.66")
	l.client.Must("ip", "address", "replace", from.String()+"/24", "dev", "eth1")
	undoFilter := filter("input", "ip daddr "+from.String()+" drop", l.client)
	var conn net.PacketConn
	var err error
	l.client.Go(func() { conn, err = net.ListenPacket("ip4:tcp", from.String()) })
	if err != nil {
		l.t.Fatal(err)
	}
	go func() {
		tick := time.Tick(time.Second / batchesPerSecond)
		for i := 0; ; i++ {
			if i%(perSecond/batchesPerSecond) == 0 {
				<-tick
			}
			to := destination(i)
			if _, err := conn.WriteTo(syn(netip.AddrPortFrom(from, uint16(1024+i%60000)), to), &net.IPAddr{IP: to.Addr().AsSlice()}); err != nil {
				return
			}
		}
	}()
	return func() {
		conn.Close()
		undoFilter()
	}
}
