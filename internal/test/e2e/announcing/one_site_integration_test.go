//go:build integration

package announcing

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/times"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	siteFile = "../../../../lab/containerlab/one-site/one-site.clab.yml"

	// The VIPs of the one-site scenario. atm is an address on lo, announced by BGP; counter is an AnyIP route,
	// announced by kernel routes.
	siteATM, siteATM6         = "10.255.0.10/32", "fd00:255::10/128"
	siteCounter, siteCounter6 = "10.255.0.20/32", "fd00:255::20/128"

	// The tier devices for rank 0, rank 1 and all later ranks.
	siteDevices = "tier_devices: [rhid-t0, rhid-t1, rhid-t2]"

	siteLease = "169.254.151.1/32" // the lease address of the announcement routes

	siteProto = 151              // rhid's protocol number
	siteUp    = 30 * time.Second // until a new network has converged
)

// siteVIPs returns all of the scenario's VIPs.
func siteVIPs() []string { return []string{siteATM, siteATM6, siteCounter, siteCounter6} }

// siteLab is the one-site scenario, with shortcuts to its nodes.
type siteLab struct {
	*labcluster.Cluster
	t                          *testing.T
	lb, torFRR, torBird        *lab.Node
	coreFRR, coreBird          *lab.Node
	branch, client, srv1, srv2 *lab.Node
}

func startSite(t *testing.T, opts lab.Options) *siteLab {
	t.Helper()
	opts.Rhid = lab.BuildRhid(t, false)
	l := lab.Start(t, siteFile, opts)
	l.WaitFor("bgpd of tor-frr having read its configuration", siteUp, func() bool { // it accepts no commands until then
		text, err := l.Node("tor-frr").ReadFile("/var/log/frr/frr.log")
		return err == nil && slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool {
			return strings.Contains(line, " BGP: ") && strings.Contains(line, "Configuration Read in Took")
		})
	})
	return &siteLab{
		Cluster: labcluster.Join(t, l), t: t,
		lb: l.Node("lb1"), torFRR: l.Node("tor-frr"), torBird: l.Node("tor-bird"),
		coreFRR: l.Node("core-frr"), coreBird: l.Node("core-bird"),
		branch: l.Node("branch"), client: l.Node("client"), srv1: l.Node("srv1"), srv2: l.Node("srv2"),
	}
}

// startBGPSite is startSite without the OSPF daemons.
func startBGPSite(t *testing.T) *siteLab {
	t.Helper()
	idle := []string{"core-frr", "core-bird", "branch", "client"}
	return startSite(t, lab.Options{Skip: func(node, line string) bool {
		return slices.Contains(idle, node) || (node == "lb1" && !strings.HasPrefix(line, "ip ") &&
			!strings.HasPrefix(line, "haproxy ") && !strings.HasPrefix(line, "install "))
	}})
}

// run starts rhid with a test-specific configuration, in a writable file.
func (s *siteLab) run(config string) *lab.Proc {
	s.t.Helper()
	s.configure(config)
	return s.lb.StartRhid(siteConfig)
}

const siteConfig = "/tmp/rhid.yaml"

func (s *siteLab) configure(config string) {
	s.t.Helper()
	s.lb.WriteFile(siteConfig, config)
}

// shipped returns the scenario's own configuration.
func (s *siteLab) shipped() string {
	s.t.Helper()
	text, err := s.lb.ReadFile("/etc/rhid/rhid.yaml")
	if err != nil {
		s.t.Fatal(err)
	}
	return text
}

// vias returns the sorted gateways of a prefix in a node's main table.
func (s *siteLab) vias(n *lab.Node, prefix string) []string {
	s.t.Helper()
	var out []string
	for _, r := range n.Kernel(prefix) {
		out = append(out, r.Via.String())
	}
	return out
}

// waitBranch waits until the branch router has both paths to each VIP: through the top-of-rack routers for BGP,
// and through the cores for OSPF.
func (s *siteLab) waitBranch(vips ...string) time.Duration {
	s.t.Helper()
	began := time.Now()
	for _, v := range vips {
		s.WaitFor(v+" at branch by both ways", siteUp, func() bool { return len(s.branch.Kernel(v)) == 2 })
	}
	return time.Since(began)
}

// settled waits until the branch has both paths to every VIP, and the routers on them have it from lb1. BIRD is
// slow: it re-originates an LSA only after 5 s (MinLSInterval, RFC 2328) and recalculates once a second, while the
// branch already sends it half of the packets.
func (s *siteLab) settled() {
	s.t.Helper()
	s.waitBranch(siteVIPs()...)
	s.overBGP()
	for _, n := range []*lab.Node{s.coreFRR, s.coreBird} {
		s.fromHost(n, siteCounter, siteCounter6)
	}
	time.Sleep(50 * time.Millisecond) // for packets in flight when the last router converged
}

// calm waits until a new network is quiet: BIRD may re-originate an LSA 5 s after the last, and the routers then
// reinstall their routes.
func (s *siteLab) calm(watches ...*lab.FIBWatch) {
	s.t.Helper()
	began := time.Now()
	s.WaitFor("6 s without a change at the routers", 2*siteUp, func() bool {
		last := began
		for _, w := range watches {
			for _, e := range w.Events() {
				last = times.Max(last, e.At)
			}
		}
		return time.Since(last) > 6*time.Second
	})
}

// overBGP waits until both BGP routers have the VIPs of atm.
func (s *siteLab) overBGP() {
	s.t.Helper()
	for _, n := range []*lab.Node{s.torFRR, s.torBird} {
		s.fromHost(n, siteATM, siteATM6)
	}
}

// fromHost waits until a router has the VIPs from lb1 only.
func (s *siteLab) fromHost(n *lab.Node, vips ...string) {
	s.t.Helper()
	for _, v := range vips {
		s.WaitFor(v+" at "+n.Name+" from lb1", siteUp, func() bool {
			rs := n.Kernel(v)
			return len(rs) == 1 && rs[0].Dev == "eth1"
		})
	}
}

// status queries the daemon.
func (s *siteLab) status() control.Status {
	s.t.Helper()
	return s.MustStatus(s.lb)
}

// events returns the daemon's events after number since.
func (s *siteLab) events(since uint64) []control.Event {
	s.t.Helper()
	var all []control.Event
	if err := s.lb.Ask(fmt.Sprintf("/v1/events?since=%d", since), &all); err != nil {
		s.t.Fatal(err)
	}
	return all
}

// lastEvent returns the number of the latest event.
func (s *siteLab) lastEvent() uint64 {
	s.t.Helper()
	all := s.events(0)
	if len(all) == 0 {
		return 0
	}
	return all[len(all)-1].Seq
}

// waitEvent waits for an event after since with the given kind and subject.
func (s *siteLab) waitEvent(since uint64, kind, what string, limit time.Duration) control.Event {
	s.t.Helper()
	var found control.Event
	s.WaitFor("event "+kind+" "+what, limit, func() bool {
		all := s.events(since)
		i := slices.IndexFunc(all, func(e control.Event) bool { return e.Kind == kind && e.What == what })
		if i >= 0 {
			found = all[i]
		}
		return i >= 0
	})
	return found
}

// siteSession is an FRR router's history of a session.
type siteSession struct {
	State       string `json:"bgpState"`
	Established int    `json:"connectionsEstablished"` // how often
	Dropped     int    `json:"connectionsDropped"`
}

func (s *siteLab) session(n *lab.Node, neighbour string) siteSession {
	s.t.Helper()
	var reply map[string]siteSession
	if err := json.Unmarshal([]byte(n.Must("vtysh", "-c", "show bgp neighbors "+neighbour+" json")), &reply); err != nil {
		s.t.Fatalf("%s: neighbour %s: %v", n.Name, neighbour, err)
	}
	return reply[neighbour]
}

// same reports whether the session was undisturbed between o and n.
func (o siteSession) same(n siteSession) bool { return o == n }
