//go:build integration

package workloads

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/labcluster"
)

const (
	accountRepair = 17 * sec // A stalled router recovers here, so that its site's records reach the report.
	accountEnd    = 27 * sec
)

// accountedFault is a fault from the manual's table of how long clients wait. It strikes the service of its name.
type accountedFault struct {
	name   string
	cause  control.OutageCause
	port   int            // of the clients; the service has this port and port 80
	strike func(*service) // runs at faultStart
}

// TestAccountAgreesWithTheClients compares the clients' failed time with the availability report and the counter, and checks the cause.
// Faults of single services share a lab, and each fault of a whole node or site has its own.
func TestAccountAgreesWithTheClients(t *testing.T) {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "FAULT\tCLIENTS\tREPORT\tCOUNTER\tCAUSE")
	groups := [][]accountedFault{faultsOfOneService()}
	for _, fault := range faultsOfAllServices() {
		groups = append(groups, []accountedFault{fault})
	}
	for _, faults := range groups {
		t.Run(faults[0].name, func(t *testing.T) {
			var workloads []workload
			for _, fault := range faults {
				workloads = append(workloads, fault.workload())
			}
			l := startLab(t, workloads)
			l.run(accountEnd, func() {})
			l.judge(func(t *testing.T, o outcome) { fmt.Fprintln(table, o.wantTrueAccount(t, faults[o.number-1].cause)) })
		})
	}
	if err := table.Flush(); err != nil {
		t.Fatal(err)
	}
	t.Log("\n" + text.String())
}

func (f accountedFault) workload() workload {
	w := workload{name: f.name, proxy: twoServers, ports: []int{80}}
	if f.port != 0 {
		w.ports = append(w.ports, f.port)
	}
	// The clients give up before TCP repeats a lost SYN, which would hide a second of each outage.
	w.crowds = []crowd{{every: 100 * ms, port: f.port, patience: 900 * ms}}
	w.events = func(s *service) {
		s.at(faultStart)
		f.strike(s)
	}
	return w
}

func faultsOfOneService() []accountedFault {
	return []accountedFault{
		{name: "servers-refuse", cause: control.OutageOfServers, strike: func(s *service) { s.serversAt("a", appPort).stop() }},
		{name: "servers-silent", cause: control.OutageOfServers, strike: func(s *service) {
			s.serversAt("a", appPort).ignore(accountEnd - faultStart)
		}},
		{name: "black-hole", cause: control.OutageOfFirewall, strike: func(s *service) { s.drop("a1", "input", "tcp dport 80") }},
		{name: "single-port", cause: control.OutageOfFirewall, port: 81, strike: func(s *service) { s.drop("a1", "input", "tcp dport 81") }},
		{name: "comes-and-goes", cause: control.OutageOfFirewall, strike: func(s *service) {
			const gap, every = 1500 * ms, 3500 * ms
			for start := faultStart; start < accountRepair; start += every {
				s.at(start)
				undo := s.drop("a1", "input", "tcp dport 80")
				s.at(start + gap)
				undo()
			}
		}},
		{name: "lost-flows", cause: control.OutageOfRouters, strike: func(s *service) {
			s.drop("router-a", "forward", "oifname lan jhash ip saddr . th sport mod 2 seed 1 == 0")
		}},
		{name: "refused-route", cause: control.OutageOfRouters, strike: (*service).refuseRoute},
	}
}

func faultsOfAllServices() []accountedFault {
	return []accountedFault{
		{name: "haproxy-exits", cause: control.OutageOfProxy, strike: func(s *service) { s.lab.Node("a1").KillAll("haproxy") }},
		{name: "haproxy-hangs", cause: control.OutageOfProxy, strike: func(s *service) { s.lab.Node("a1").Freeze("haproxy") }},
		{name: "every-haproxy-restarts", cause: control.OutageOfProxy, strike: func(s *service) {
			for _, n := range s.lab.Hosts {
				n.KillAll("haproxy")
			}
			s.at(faultStart + 6*sec)
			for _, n := range s.lab.Hosts {
				startProxy(n)
			}
		}},
		{name: "host-stalls", cause: control.OutageOfNode, strike: func(s *service) {
			a1 := s.lab.Node("a1")
			a1.Freeze("haproxy")
			a1.Freeze("rhid")
			s.at(faultStart + 1500*ms)
			a1.Thaw("rhid")
			a1.Thaw("haproxy")
		}},
		{name: "last-node-of-site", cause: control.OutageOfFirewall, strike: func(s *service) {
			s.lab.powerOff("a2:eth1", "a2")
			s.at(faultStart + 8*sec)
			s.drop("a1", "input", "tcp dport 80")
		}},
		{name: "host-dies", cause: control.OutageOfNode, strike: func(s *service) { s.lab.powerOff("a1:eth1", "a1") }},
		{name: "lost-site", cause: control.OutageOfSite, strike: func(s *service) { s.lab.powerOff("router-a:eth3", "a1", "a2") }},
		{name: "stalled-router", cause: control.OutageOfRouters, strike: func(s *service) {
			s.lab.Node("router-a").Sysctl("net.ipv4.ip_forward", "0")
			s.at(accountRepair)
			s.lab.Node("router-a").Sysctl("net.ipv4.ip_forward", "1")
		}},
	}
}

// powerOff silences a link, and kills the daemons behind it.
func (l *workloadLab) powerOff(link string, nodes ...string) {
	l.Blackhole(link)
	for _, node := range nodes {
		l.daemons[l.Node(node)].Kill()
	}
}

// drop lets a host's firewall drop some packets to the service's VIP.
func (s *service) drop(host, hook, match string) (undo func()) {
	n := s.lab.Node(host)
	table := fmt.Sprint("table ip fault", s.number)
	n.Must("nft", fmt.Sprintf("%s {\n chain c {\n type filter hook %s priority 0;\n ip daddr %s %s drop\n }\n }", table, hook, s.vip(), match))
	return func() { n.Must("nft", "delete "+table) }
}

// refuseRoute lets site a's router reject the route that a1 announces for this service.
func (s *service) refuseRoute() {
	s.lab.Node("router-a").Must("vtysh", "-c", "configure terminal",
		"-c", fmt.Sprintf("access-list refusal seq 5 deny %s/32", s.vip()), "-c", "access-list refusal seq 10 permit any",
		"-c", "router bgp 65000", "-c", "address-family ipv4 unicast", "-c", "neighbor 10.1.0.11 distribute-list refusal in",
		"-c", "end", "-c", "clear bgp ipv4 10.1.0.11 soft in")
}

// wantTrueAccount allows the report and the counter to differ from the clients by a second or a tenth. It returns a row of the table.
func (o outcome) wantTrueAccount(t *testing.T, cause control.OutageCause) string {
	t.Helper()
	if len(o.moves) == 0 && len(o.visits[0].failures()) == 0 {
		t.Error("the fault has had no effect")
	}
	failed := disturbedTime(labcluster.Outages(o.visits[0].sorted()), o.name == "lost-flows").Seconds()
	var reported float64
	words := "-"
	for _, outage := range o.outages {
		reported += outage.Seconds
		words = outage.Explain()
		if outage.Blame.Cause != cause {
			t.Errorf("the outage at %v has the cause %+v (%s), want %s", o.lab.offset(outage.From), outage.Blame, outage.Cause, cause)
		}
	}
	counted := o.countedSeconds(t)
	if limit := max(1, failed/10); math.Abs(reported-failed) > limit || math.Abs(counted-failed) > limit {
		t.Errorf("clients have failed for %.2f s, the report has %.2f s, and the counter %.2f s", failed, reported, counted)
	}
	return fmt.Sprintf("%s\t%.2f s\t%.2f s\t%.2f s\t%s", o.name, failed, reported, counted, words)
}

// disturbedTime returns for how long clients have failed. A fault that hits a share of them lasts from the first failure to the last.
func disturbedTime(outages []labcluster.Period, hitsShare bool) (total time.Duration) {
	if hitsShare && len(outages) > 0 {
		return outages[len(outages)-1].To.Sub(outages[0].From)
	}
	for _, outage := range outages {
		total += outage.Length()
	}
	return total
}

// countedSeconds returns the highest of the nodes' counters of failed seconds, as Prometheus has scraped it.
func (o outcome) countedSeconds(t *testing.T) (highest float64) {
	t.Helper()
	counters := o.lab.query(fmt.Sprintf("rhid_service_failed_seconds_total{service=%q}[5s]", o.name))
	if len(counters) == 0 {
		t.Fatal("Prometheus has no counter of failed seconds")
	}
	for _, counter := range counters {
		seconds, err := strconv.ParseFloat(fmt.Sprint(counter.Values[len(counter.Values)-1][1]), 64)
		if err != nil {
			t.Fatal(err)
		}
		highest = max(highest, seconds)
	}
	return highest
}
