//go:build integration

package bgp

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const acceptedFile = "testdata/accepted/accepted.clab.yml"

// acceptedRouters lists the topology's routers in the order of their networks: frr-bmp receives the VIPs in
// 10.255.1.0/24, and so on.
var acceptedRouters = []string{"frr-bmp", "frr-back", "frr-mute", "bird"}

const (
	refusalSeen   = 45 * time.Second // until a host detects the refusal and the other serves
	refusalOutage = 8 * time.Second  // accept_timeout, the start of both hosts, and a busy machine
	refusalProbe  = 50 * time.Millisecond
)

// acceptedConfig has five services for each router. The main node is lb2 for service b, and lb1 for the others.
// The first two routers also share a service, which the first rejects. They receive service f in a separate
// session, in which lb1 sets an unreachable next hop.
func acceptedConfig() string {
	var out strings.Builder
	out.WriteString(`cluster: {name: accepted, insecure: true, detection: fast, settle_timeout: 2s}
bgp: {asn: 65010, hold: 3s}
bmp: {listen: "0.0.0.0:11019"}
stop: {drain_time: 300ms}
vip: {linger: 300ms}
nodes:
`)
	for host := 1; host <= 2; host++ {
		fmt.Fprintf(&out, "  - {name: lb%d, id: %d, address: 10.9.9.%d, routers: [", host, host, host)
		for i, name := range acceptedRouters {
			n := i + 1
			fmt.Fprintf(&out,
				"\n      {name: %s, address: 10.%d.%d.2, asn: 65000, source: 10.%d.%d.1, families: [ipv4], services: [a%d, b%d, c%d, d%d, e%d%s]},",
				name, n, host, n, host, n, n, n, n, n, []string{", two", ", two", "", ""}[i])
			if n <= 2 {
				fmt.Fprintf(&out, "\n      {name: far-%s, address: 10.%d.%d.6, asn: 65000, source: 10.%d.%d.5, families: [ipv4], services: [f%d]%s},",
					name, n, host, n, host, n, []string{"", ", next_hop: 10.66.66.66", ""}[host])
			}
		}
		out.WriteString("]}\n")
	}
	out.WriteString("checks:\n  own: {type: tcp, address: \"127.0.0.1:9100\", interval: 200ms, timeout: 150ms, fall: 2, rise: 1}\nservices:\n")
	for i := range acceptedRouters {
		for at, s := range []struct{ name, order string }{{"a", "lb1, lb2"}, {"b", "lb2, lb1"}, {"c", "lb1, lb2"},
			{"d", "lb1, lb2"}, {"e", "lb1, lb2"}, {"f", "lb1, lb2"}} {
			if s.name == "f" && i >= 2 {
				continue
			}
			fmt.Fprintf(&out,
				"  - {name: %s%d, vips: [10.255.%d.%d/32], order: [%s], check: own, failback: {delay: 500ms}, damping: {penalty: 0}}\n",
				s.name, i+1, i+1, at+1, s.order)
		}
	}
	out.WriteString("  - {name: two, vips: [10.255.2.9/32], order: [lb1, lb2], check: own, failback: {delay: 500ms}, damping: {penalty: 0}}\n")
	return out.String()
}

// accepted is the topology with rhid on both hosts.
type accepted struct {
	*labcluster.Cluster
	t    *testing.T
	rows []string
}

// startAccepted starts the topology, with the services' server on both hosts. One router runs the output of `rhid config router`.
func startAccepted(t *testing.T) *accepted {
	t.Helper()
	a := &accepted{Cluster: labcluster.Start(t, acceptedFile, "lb1", "lb2"), t: t}
	for _, n := range a.Hosts {
		n.Serve(":9100")
		n.WriteFile(configFile, acceptedConfig())
	}
	text := a.Hosts[0].Rhid("config", "router", configFile, "--for", "frr", "--router", "frr-bmp")
	_, bmp, _ := strings.Cut(text, "/etc/frr/daemons.\n")
	labcluster.LoadFRRText(t, a.Node("frr-bmp"), nil, bmp)
	return a
}

// TestDrainWaitsForTheLastRoute drains a node while one of its routers is frozen and may still send it traffic.
// The node is not safe to stop until that router has dropped its routes.
func TestDrainWaitsForTheLastRoute(t *testing.T) {
	t.Parallel()
	a := startAccepted(t)
	for _, n := range a.Hosts {
		n.StartRhid(configFile, "--node", n.Name)
	}
	a.WaitFor("a at lb1", networkUp, func() bool {
		return !slices.ContainsFunc([]string{"a1", "a2", "a3", "a4"}, func(s string) bool { return a.activeNodes(s) != "lb1" })
	})
	atLB1 := func() (left []string) {
		for i, router := range acceptedRouters {
			for _, r := range a.Node(router).Kernel(fmt.Sprintf("10.255.%d.1/32", i+1)) {
				if r.Dev == "eth1" {
					left = append(left, router)
				}
			}
		}
		return left
	}
	a.WaitFor("a in the routers", networkUp, func() bool { return len(atLB1()) == len(acceptedRouters) })
	a.Node("frr-back").Freeze("bgpd")
	out, err := a.Hosts[1].Run("/usr/bin/rhid", "drain", "node:lb1", "--wait", "4s")
	left := regexp.MustCompile(`not safe to stop[^$]*lb1 (still announces|has withdrawn) a2\b`) // before or after the hold time
	if err == nil || !left.MatchString(fmt.Sprint(err, out)) {
		t.Errorf("with a frozen router: %v, %s", err, out)
	}
	if left := atLB1(); !slices.Equal(left, []string{"frr-back"}) {
		t.Errorf("routers that still lead to lb1: %v", left)
	}
	a.Node("frr-back").Thaw("bgpd")
	began := time.Now()
	a.Hosts[1].Rhid("drain", "node:lb1", "--wait", "20s")
	if left := atLB1(); len(left) > 0 {
		t.Errorf("said to be safe to stop, and routers still lead to lb1: %v", left)
	}
	t.Logf("safe to stop %v after the router goes on", time.Since(began).Round(time.Millisecond))
}

// TestRefusedRoutesCauseFailover covers a VIP that a router rejects although the session is up and TCP
// acknowledged the UPDATE. It records what the status reports and when, which node announces in the end, and the
// client outage.
func TestRefusedRoutesCauseFailover(t *testing.T) {
	t.Parallel()
	a := startAccepted(t)
	for i := range 3 {
		a.frr(i, "ip prefix-list DENY seq 1 deny 10.255.N.1/32", "ip prefix-list DENY seq 100 permit any",
			"router bgp 65000", "address-family ipv4 unicast", "neighbor 10.N.1.1 prefix-list DENY in")
	}
	a.birdRefuses("10.255.4.1/32")
	w, far := a.watch("a"), a.watch("f")
	var daemons []*lab.Proc
	for _, n := range a.Hosts {
		daemons = append(daemons, n.StartRhid(configFile, "--node", n.Name))
	}
	a.row("filter, from the start", "route-refused", 4, 0, w)
	for i, d := range daemons {
		if !strings.Contains(d.Output(), "a router reports by BMP") {
			t.Errorf("frr-bmp does not report to %s with the lines that were printed", a.Hosts[i].Name)
		}
	}
	a.row("next hop out of reach", "route-refused", 2, 0, far)
	for i, n := range a.Hosts { // only lb1 sets another next hop
		for _, service := range []string{"f1", "f2"} {
			// The successor's failover event quotes lb1's reason, so only the other events are a node's own.
			said := regexp.MustCompile(`.* failover .*`).ReplaceAllString(n.Rhid("events", "--service", service, "-o", "wide"), "")
			if strings.Contains(said, "no route to the next hop 10.66.66.66") != (i == 0) {
				t.Errorf("%s on why %s is not taken:\n%s", n.Name, service, said)
			}
		}
	}
	a.oneOfTwo()

	w = a.watch("c")
	for i := range 3 {
		a.frr(i, "ip prefix-list DENY seq 2 deny 10.255.N.3/32")
		a.Node(acceptedRouters[i]).Must("vtysh", "-c", "clear bgp * soft in") // else FRR waits for 5 s
	}
	a.birdRefuses("10.255.4.1/32, 10.255.4.3/32")
	a.row("filter, in operation", "route-refused", 4, 0, w)

	for i := range 3 { // suppressed at its first return; by default it takes one more flap
		a.frr(i, "router bgp 65000", "address-family ipv4 unicast", "bgp dampening 15 750 1000 60")
	}
	a.switchTo("b", "--to", "lb1")
	a.WaitFor("b at lb1", refusalSeen, func() bool {
		for i := range acceptedRouters {
			if a.activeNodes(fmt.Sprint("b", i+1)) != "lb1" {
				return false
			}
		}
		return true
	})
	w = a.watch("b")
	a.switchTo("b", "--auto")
	a.row("dampening", "route-refused", 3, 1, w)
	for i := range 3 { // the following steps move services too
		a.frr(i, "router bgp 65000", "address-family ipv4 unicast", "no bgp dampening")
	}

	w = a.watch("d")
	for i := range 3 {
		a.frr(i, "router bgp 65000", "address-family ipv4 unicast", "neighbor 10.N.1.1 maximum-prefix 1")
	}
	a.row("prefix limit", "no-router", 3, 0, w)

	w = a.watch("e")
	for i := range 3 {
		out := []string{"VIPS", "VIPS", "NOTHING"}[i]
		a.frr(i, "router bgp 65000", "address-family ipv4 unicast", "no neighbor 10.N.1.1 maximum-prefix 1",
			"no neighbor 10.N.1.1 route-map VIPS in", "no neighbor 10.N.1.1 prefix-list DENY in", "no neighbor 10.N.1.1 route-map "+out+" out")
		a.Node(acceptedRouters[i]).Must("vtysh", "-c", "clear bgp *")
	}
	a.row("no policy (RFC 8212)", "route-refused", 3, 0, w)
	t.Logf("| the router | | status of the host | announces | clients without it |\n|---|---|---|---|---|\n%s", strings.Join(a.rows, "\n"))
}

// oneOfTwo covers a VIP that one of two routers rejects. An alarm names that router, and the node stays active
// because the other router reaches it.
func (a *accepted) oneOfTwo() {
	a.t.Helper()
	refused := func() bool {
		return slices.ContainsFunc(a.MustStatus(a.Hosts[0]).Alarms, func(al control.Alarm) bool {
			return al.Code == control.AlarmRouteRefused && al.What == "10.255.2.9/32 at 10.1.1.2"
		})
	}
	a.WaitFor("an alarm of the router that refuses a VIP", refusalSeen, refused)
	clients := a.Node("client").Probe("10.255.2.9:9100", refusalProbe) // behind the other router
	time.Sleep(time.Second)
	got := clients.Stop()
	by := a.activeNodes("two")
	if by != "lb1" || got.OK == 0 || got.Failed > 0 {
		a.t.Errorf("one of two routers refuses a VIP: it is announced by %q, and clients of the other router found %+v", by, got)
	}
	a.rows = append(a.rows, fmt.Sprintf("| filter at one of two | frr-bmp, frr-back | `route-refused` at frr-bmp | %s | %.1f s at frr-back |",
		by, got.LongestOutage.Seconds()))
}

// watchedVIPs are the clients of one service behind each router, with their start time.
type watchedVIPs struct {
	service string
	since   time.Time
	probes  []*lab.Prober
}

// watch starts clients of a service behind each router.
func (a *accepted) watch(service string) watchedVIPs {
	a.t.Helper()
	w := watchedVIPs{service: service, since: time.Now()}
	for i := range acceptedRouters {
		w.probes = append(w.probes, a.Node("client").Probe(fmt.Sprintf("10.255.%d.%d:9100", i+1, service[0]-'a'+1), refusalProbe))
	}
	return w
}

// birdRefuses makes BIRD reject VIPs from lb1.
func (a *accepted) birdRefuses(vips string) {
	a.t.Helper()
	a.bird("neighbor 10.4.1.1 as 65010;",
		"neighbor 10.4.1.1 as 65010; ipv4 { import filter { if net ~ [ "+vips+" ] then reject; accept; }; export filter vips; };")
}

// switchTo runs rhid switch for one service of every router.
func (a *accepted) switchTo(service string, how ...string) {
	a.t.Helper()
	for i := range acceptedRouters {
		a.Hosts[0].Rhid(append([]string{"switch", fmt.Sprint(service, i+1)}, how...)...)
	}
}

// row waits until a fault in a host's routes is detected, and records the outcome for the first routers in the
// list. Clients must recover wherever the router uses BMP or advertises VIPs back.
func (a *accepted) row(fault, code string, routers, host int, w watchedVIPs) {
	a.t.Helper()
	of, other := a.Hosts[host], a.Hosts[1-host]
	lab.Poll(refusalSeen, func() bool {
		for i, router := range acceptedRouters[:routers] {
			if router != "frr-mute" && (a.detection(of, other, w, i, code) == "" || a.activeNodes(fmt.Sprint(w.service, i+1)) == of.Name) {
				return false
			}
		}
		return true
	})
	time.Sleep(2 * time.Second) // the recovery must last
	for i, router := range acceptedRouters {
		got := w.probes[i].Stop()
		if i >= routers {
			continue
		}
		name := fmt.Sprint(w.service, i+1)
		outage := fmt.Sprintf("%.1f s", got.LongestOutage.Seconds())
		last := w.probes[i].Attempts()
		if last[len(last)-1].Error != "" {
			outage = "until somebody sees it"
		}
		said := a.detection(of, other, w, i, code)
		if router != "frr-mute" && (said == "" || last[len(last)-1].Error != "" || got.LongestOutage > refusalOutage) {
			a.t.Errorf("%s at %s: %s is announced by %q in the end, clients were without it for %s; %s says %s, %s says %s",
				fault, router, name, a.activeNodes(name), outage, of.Name, a.routeState(of, name), other.Name, a.routeState(other, name))
			for _, n := range a.Hosts {
				a.t.Logf("%s:\n%s%s", n.Name, n.Rhid("explain", name), n.Rhid("events", "--service", name))
			}
			if router != "bird" {
				a.t.Log(a.Node(router).Must("vtysh", "-c", fmt.Sprintf("show bgp ipv4 unicast 10.255.%d.%d/32", i+1, w.service[0]-'a'+1)))
			}
		}
		a.rows = append(a.rows, fmt.Sprintf("| %s | %s | %s | %s | %s |",
			fault, router, cmp.Or(said, a.routeState(of, name)), a.activeNodes(name), outage))
	}
}

// detection describes which node detected that a router rejects a service, and after how long. It returns "" if neither has.
func (a *accepted) detection(of, other *lab.Node, w watchedVIPs, i int, code string) string {
	a.t.Helper()
	service := fmt.Sprint(w.service, i+1)
	for _, e := range a.eventsSince(of, w.since) {
		if e.Code == code && strings.HasPrefix(e.Subject, service) {
			return fmt.Sprintf("`%s` after %.1f s", code, e.Time.Sub(w.since).Seconds())
		}
	}
	for _, e := range a.eventsSince(other, w.since) { // not its status: the alarm ends when the route is withdrawn
		if e.Code == "route-gone" && e.Subject == service+"@"+of.Name {
			return fmt.Sprintf("`route-gone` at %s after %.1f s", other.Name, e.Time.Sub(w.since).Seconds())
		}
	}
	return ""
}

func (a *accepted) eventsSince(n *lab.Node, since time.Time) []control.Event {
	a.t.Helper()
	var events []control.Event
	if err := n.Ask("/v1/events?since=0", &events); err != nil {
		a.t.Fatal(err)
	}
	return slices.DeleteFunc(events, func(e control.Event) bool { return !e.Time.After(since) })
}

// routeState returns the state that a host reports for a VIP at its router.
func (a *accepted) routeState(n *lab.Node, service string) string {
	a.t.Helper()
	for _, s := range a.MustStatus(n).Services {
		if s.Name != service {
			continue
		}
		for _, v := range s.VIPs {
			for _, p := range v.Routes["bgp"].Places {
				if p.State != announce.Gone {
					return strings.TrimSuffix(fmt.Sprintf("`%s` (%s)", p.State, p.Why), " ()")
				}
			}
		}
	}
	return "nothing"
}

// activeNodes returns the nodes that announce a service.
func (a *accepted) activeNodes(service string) string {
	a.t.Helper()
	for _, s := range a.MustStatus(a.Hosts[0]).Services {
		if s.Name == service {
			var out []string
			for _, h := range s.Holders {
				out = append(out, h.Node)
			}
			return strings.Join(out, "+")
		}
	}
	return ""
}

// frr applies configuration lines to an FRR router.
func (a *accepted) frr(i int, lines ...string) {
	a.t.Helper()
	argv := []string{"vtysh", "-c", "configure terminal"}
	for _, line := range lines {
		argv = append(argv, "-c", strings.ReplaceAll(line, "N", fmt.Sprint(i+1)))
	}
	a.Node(acceptedRouters[i]).Must(argv...)
}

// bird edits and reloads the BIRD router's configuration.
func (a *accepted) bird(old, now string) {
	a.t.Helper()
	n := a.Node("bird")
	text, err := n.ReadFile("/etc/bird/bird.conf")
	if err != nil {
		a.t.Fatal(err)
	}
	n.WriteFile("/tmp/bird.conf", strings.Replace(text, old, now, 1))
	n.Must("birdc", "configure", `"/tmp/bird.conf"`)
}
