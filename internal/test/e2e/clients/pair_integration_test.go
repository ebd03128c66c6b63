//go:build integration

// Package clients tests that rhid moves a service when its clients fail, and only then. Each lab is a pair with
// the files of `rhid init`, FRR with BFD, and HAProxy.
package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	vip, vip6             = "10.255.0.10", "fd00:255::10"
	firstPort, secondPort = vip + ":443", vip + ":8583"
	lb1Address            = "10.1.0.11"
	lb2Address            = "10.1.0.12"
	spareAddress          = "10.1.0.13"
	clientNetwork         = "10.3.0.0/24"

	configFile = "/etc/rhid/rhid.yaml"
	patience   = 30 * time.Second
)

// design is how a pair differs from the default.
type design struct {
	serviceKeys []string // added to the service that `rhid init` writes
	activeBoth  bool
	dualStack   bool
	notified    bool        // The pair sends its notifications to a receiver; see pair.pages.
	synProxy    func(*pair) // installs one before rhid starts

	scraped         bool // Each node serves its metrics on the loopback address.
	noStandbyProbes bool
	withSpare       bool // A third node, spare-a, is the last in the takeover order.
}

// pair is a running lab. Unless both are active, lb1 is the active node and lb2 its standby.
type pair struct {
	*labcluster.Cluster
	design

	t                        *testing.T
	lb1, lb2, router, client *lab.Node
	daemons                  map[*lab.Node]*lab.Proc
	route                    *lab.FIBWatch // the router's, to the IPv4 VIP
	receiver                 receiver
}

// newPair starts the servers of a cluster whose first hosts are lb-1 and lb-2.
func newPair(t *testing.T, c *labcluster.Cluster, router string) *pair {
	t.Helper()
	c.Node("servers").ServeBackend(8443)
	return &pair{
		Cluster: c, t: t, daemons: map[*lab.Node]*lab.Proc{},
		lb1: c.Node("lb-1"), lb2: c.Node("lb-2"), router: c.Node(router), client: c.Node("client"),
	}
}

func startPair(t *testing.T, d design) *pair {
	t.Helper()
	var p *pair
	if d.withSpare { // Site b has no node here, and only connects the client and the servers.
		p = newPair(t, labcluster.Start(t, "testdata/sites.clab.yml", "lb-1", "lb-2", "spare-a"), "router-a")
		p.Node("router-b").Must("ip", "route", "add", vip, "via", "10.0.0.1")
	} else {
		p = newPair(t, labcluster.Start(t, "testdata/clients.clab.yml", "lb-1", "lb-2"), "router")
	}
	p.design = d
	p.configure()
	if d.notified {
		p.startReceiver()
	}
	if d.synProxy != nil {
		d.synProxy(p)
	}
	for _, n := range p.hosts() {
		p.startHAProxy(n, "::")
		p.daemons[n] = n.StartRhid(configFile)
	}
	t.Cleanup(p.explainFailure)
	if slices.Contains(d.serviceKeys, neverFailBack().serviceKeys[0]) {
		p.beginAtFirstNode()
	}
	p.awaitSteadyState()
	if d.notified {
		p.awaitSender()
	}
	p.route = p.router.WatchFIB(vip + "/32")
	return p
}

// beginAtFirstNode is for a pair that never fails back. A new FRR resets each first session, and either may return first.
func (p *pair) beginAtFirstNode() {
	p.Await("a verified service with a standby", patience, func(s control.Status) bool {
		return s.Services[0].Verified == control.ServiceVerified && s.Services[0].Standbys == 1
	}, p.lb1)
	p.lb1.Rhid("switch", "web", "--to", "lb-1", "--wait", "30s")
	p.lb1.Rhid("switch", "web", "--auto")
}

func (p *pair) hosts() []*lab.Node { return p.Hosts }

// configure runs `rhid init`, and installs its files on the hosts and the router.
func (p *pair) configure() {
	p.t.Helper()
	args := "init --dir /tmp --node lb-1=" + lb1Address + " --node lb-2=" + lb2Address +
		" --router 10.1.0.1 --router-asn 65000 --asn 65010 --port 443 --port 8583 --vip " + vip
	if p.withSpare {
		args += " --node spare-a=" + spareAddress
	}
	if p.dualStack {
		args += " --router fd00:1::1 --vip " + vip6
	}
	p.lb1.Rhid(strings.Fields(args)...)

	keys := p.serviceKeys
	if p.activeBoth {
		keys = append(keys, "announcers: 2", "metric: {step: 0}", "prepend: 0")
	}
	const service = "  - name: web\n"
	before, after, found := strings.Cut(p.lb1.Must("cat", "/tmp/rhid.yaml"), service)
	if !found {
		p.t.Fatalf("rhid init wrote no service web:\n%s", before)
	}
	if p.noStandbyProbes {
		before = replaceOnce(p.t, before, "cluster: {", "cluster: {standby_probes: false, ")
	}
	config := before + service
	for _, key := range keys {
		config += "    " + key + "\n"
	}
	if p.notified {
		after += receiverConfig
	}
	if p.scraped {
		after += "\nweb: {listen: \"127.0.0.1:9152\"}\n"
	}
	gossipKeys := p.lb1.Must("cat", "/tmp/gossip.keys")
	password := p.lb1.Must("cat", "/tmp/bgp.password")
	for _, n := range p.hosts() {
		n.WriteFile(configFile, config+after)
		n.WriteFile("/var/lib/rhid/gossip.keys", gossipKeys)
		n.WriteFile("/etc/rhid/bgp.password", password)
		n.Must("chmod", "600", "/var/lib/rhid/gossip.keys", "/etc/rhid/bgp.password")
	}

	placeholders := strings.NewReplacer("IPV6-ADDRESS-OF-lb-1", "fd00:1::11", "IPV6-ADDRESS-OF-lb-2", "fd00:1::12")
	p.router.WriteFile("/tmp/router.conf", placeholders.Replace(p.lb1.Must("sh", "-c", "cat /tmp/router-*.conf")))
	p.router.Must("vtysh", "-f", "/tmp/router.conf")
}

// startHAProxy starts HAProxy with both ports on an address; "::" is every address of both families.
func (p *pair) startHAProxy(n *lab.Node, address string) {
	p.t.Helper()
	n.WriteFile("/etc/haproxy/haproxy.cfg", fmt.Sprintf(`global
  maxconn 4000
  nbthread 1
  stats socket /run/haproxy.sock level admin
defaults
  mode tcp
  timeout connect 5s
  timeout client 1h
  timeout server 1h
frontend first
  bind %[1]s:443 v4v6
  default_backend servers
frontend second
  bind %[1]s:8583 v4v6
  default_backend servers
backend servers
  server app 10.9.1.1:8443
`, address))
	// A running HAProxy is replaced, as in a reload.
	n.Must("sh", "-c", "haproxy -D -f /etc/haproxy/haproxy.cfg -p /run/haproxy.pid -sf $(cat /run/haproxy.pid 2>/dev/null)")
}

// awaitSteadyState waits for a verified service on the expected nodes, with BFD and without an alarm.
func (p *pair) awaitSteadyState() {
	p.t.Helper()
	for _, n := range p.hosts() {
		p.Await("a verified service on "+p.initialNodes()+", stable sessions and no alarm", patience, p.steady, n)
	}
	p.WaitFor("the route", patience, func() bool { return nextHops(p.router.Kernel(vip+"/32")) == p.initialNodes() })
	p.WaitFor("the BFD sessions", patience, func() bool {
		peers := p.router.Must("vtysh", "-c", "show bfd peers")
		return strings.Count(peers, "Status: up") == len(p.hosts())*len(p.Status(p.lb1).Neighbours)
	})
}

func (p *pair) steady(s control.Status) bool {
	web := s.Services[0]
	var active []string
	for _, h := range web.Holders {
		active = append(active, h.Node)
	}
	slices.Sort(active)
	// Nothing verifies a UDP port before its first client, so only the probes count then.
	awaitsDatagram := slices.ContainsFunc(web.Evidence, func(e control.Evidence) bool { return e.Basis == control.BasisNoDatagram })
	verification := web.Verified
	if awaitsDatagram {
		verification = web.Paths.Verification()
	}
	// A SYN proxy's answers do not verify the ports.
	verified := verification == control.ServiceVerified || (p.synProxy != nil && verification == control.RouteVerified)
	redundant := strings.Join(active, "+") == p.initialNodes() && len(active)+web.Standbys == len(p.hosts())
	unstable := slices.ContainsFunc(s.Neighbours, func(n control.Neighbour) bool { return !n.Failing.IsZero() })
	return verified && redundant && !unstable && len(s.Alarms) == 0
}

func (p *pair) initialNodes() string {
	if p.activeBoth {
		return "lb-1+lb-2"
	}
	return "lb-1"
}

// explainFailure adds each node's view to the report of a failed test.
func (p *pair) explainFailure() {
	if !p.t.Failed() {
		return
	}
	for _, n := range p.hosts() {
		out, _ := n.Run("sh", "-c", "exec 2>&1; rhid status; rhid explain web") // status exits 1 with an alarm
		p.t.Logf("%s:\n%s", n.Name, out)
	}
}

// nextHops names the nodes of a route: "lb-1", "lb-1+lb-2", or "" for no route.
func nextHops(route []lab.KernelRoute) string {
	names := map[string]string{lb1Address: "lb-1", lb2Address: "lb-2", spareAddress: "spare-a"}
	var nodes []string
	for _, hop := range route {
		nodes = append(nodes, names[hop.Via.String()])
	}
	return strings.Join(nodes, "+")
}

// routeHistory returns the successive next hops of the router's route.
func (p *pair) routeHistory() []string {
	history := []string{p.initialNodes()}
	for _, e := range p.route.Events() {
		if e.Kind != lab.FIBDelete {
			history = append(history, nextHops(e.Hops))
		}
	}
	return slices.Compact(history)
}

// longestWithoutRoute returns the longest time for which the router has had no route.
func (p *pair) longestWithoutRoute() (longest time.Duration) {
	events := append(p.route.Events(), lab.FIBEvent{At: time.Now()})
	for i, e := range events {
		if e.Kind == lab.FIBDelete {
			longest = max(longest, events[i+1].At.Sub(e.At))
		}
	}
	return longest.Round(time.Millisecond)
}

// awaitRoute waits until the route leads to a node alone, and returns since when it does.
func (p *pair) awaitRoute(n *lab.Node) time.Time {
	p.t.Helper()
	return p.route.Wait("through "+n.Name, patience, func(e lab.FIBEvent) bool {
		return e.Kind != lab.FIBDelete && nextHops(e.Hops) == n.Name
	}).At
}

const plannedPrefix = "planned: "

// planned marks a step of a route's history as a planned move. In such a move, the old node lowers its route only when
// its successor's is in place, so the router may use both on the way. In a failover it must not.
func planned(node string) string { return plannedPrefix + node }

func (p *pair) wantRouteHistory(want ...string) {
	p.t.Helper()
	const both = "lb-1+lb-2"
	got := p.routeHistory()
	var allowed []string
	for _, step := range want {
		node, isPlanned := strings.CutPrefix(step, plannedPrefix)
		if next := len(allowed); isPlanned && next < len(got) && got[next] == both {
			allowed = append(allowed, both)
		}
		allowed = append(allowed, node)
	}
	if !slices.Equal(got, allowed) {
		p.t.Fatalf("the route led to %q, want %q", got, want)
	}
}

// wantNoMove requires a route that has neither changed nor been withdrawn.
func (p *pair) wantNoMove() {
	p.t.Helper()
	p.wantRouteHistory(p.initialNodes())
	if gap := p.longestWithoutRoute(); gap > 0 {
		p.t.Fatalf("the router had no route for %v", gap)
	}
}

// observe returns the codes of the alarms that any node has during a time.
func (p *pair) observe(length time.Duration) (codes []string) {
	p.t.Helper()
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		for _, n := range p.hosts() {
			for _, a := range p.Status(n).Alarms {
				codes = append(codes, a.Code)
			}
		}
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

// awaitAlarm waits until any node has an alarm, and returns it.
func (p *pair) awaitAlarm(code string) (alarm control.Alarm) {
	p.t.Helper()
	p.WaitFor("the alarm "+code, patience, func() bool {
		alarms := slices.Concat(p.Status(p.lb1).Alarms, p.Status(p.lb2).Alarms)
		i := slices.IndexFunc(alarms, func(a control.Alarm) bool { return a.Code == code })
		if i >= 0 {
			alarm = alarms[i]
		}
		return i >= 0
	})
	return alarm
}
