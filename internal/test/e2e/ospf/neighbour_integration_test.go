//go:build integration

package ospf

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// ospfOutage allows for a slow machine: rhid notices a lost neighbour within a second.
const ospfOutage = 4 * time.Second

// ospfMoved is when the previous active node has withdrawn after a successful move: stop.drain_time, plus a second
// for the routers.
const ospfMoved = 3 * time.Second

// TestOSPFNeighbour checks that a route counts as exported only once another router has acknowledged its LSA,
// which FRR reports and BIRD does not. Until then, a drained node keeps announcing. Then the active node loses its
// only neighbour because its interface is made passive. That raises an alarm, and the standby takes over.
func TestOSPFNeighbour(t *testing.T) {
	t.Parallel()
	for _, daemon := range []string{"frr", "bird"} {
		t.Run(daemon, func(t *testing.T) {
			t.Parallel()
			s := startOSPFStop(t, daemon)
			taken := map[string]string{"frr": "", "bird": "sent, not confirmed"}[daemon]
			s.awaitPlace("lb1", daemon, "the route", func(p announce.Place) bool { return p.State == announce.Present && p.Why == taken })
			if daemon == "frr" {
				lab.Measure(t, s.moveUnacknowledged)
			}
			lab.Measure(t, func() []string { return s.goPassive(daemon) })
		})
	}
}

// moveUnacknowledged drains lb1 while core drops lb2's LSAs but keeps the adjacency, so that lb2's route is only
// in its own database.
func (s *ospfStop) moveUnacknowledged() []string {
	s.t.Helper()
	s.settled() // in a repeated measurement, lb2 is still handing back
	s.serve()
	core := s.Node("core")
	core.Must("nft", "add table inet deaf; add chain inet deaf in { type filter hook input priority 0; }; "+
		"add rule inet deaf in iifname eth2 meta l4proto ospf @th,8,8 4 drop") // link state updates (RFC 2328, A.3.1)
	began := time.Now()
	s.Node("lb2").Rhid("drain", "node:lb1")
	s.awaitPlace("lb2", "frr", "its unheard route", func(p announce.Place) bool { return p.State == announce.Sent })
	<-time.After(ospfMoved)
	for _, v := range s.vips {
		if !s.leads(v, "lb1") {
			s.t.Errorf("%s: lb1 has left, and core has no route by lb2", v.prefix)
		}
	}
	core.Must("nft", "delete table inet deaf")
	s.leadsOnly("lb2", "drain", began)
	began = time.Now()
	s.Node("lb2").Rhid("undrain", "node:lb1")
	s.leadsOnly("lb1", "undrain", began)
	return s.lost()
}

// goPassive removes and restores the active node's adjacency, and with it the host's route to the clients.
func (s *ospfStop) goPassive(daemon string) []string {
	s.t.Helper()
	if daemon == "bird" {
		time.Sleep(ospfRest) // MinLSInterval would delay the standby's LSA
	}
	s.serve()
	began := time.Now()
	s.passive(daemon, true)
	alarm := func() bool {
		return slices.ContainsFunc(s.MustStatus(s.Node("lb1")).Alarms, func(a control.Alarm) bool {
			return a.Code == control.AlarmNeighbourDown && strings.Contains(a.Detail, "has lost its last OSPF neighbour")
		})
	}
	s.leadsOnly("lb2", "no neighbour", began)
	outage := s.outage()
	s.WaitFor("the alarm", ospfUp, alarm)
	s.t.Logf("no neighbour: alarm after %s", labcluster.Milliseconds(time.Since(began)))
	began = time.Now()
	s.passive(daemon, false)
	s.leadsOnly("lb1", "neighbour back", began)
	s.awaitPlace("lb1", daemon, "the route again", func(p announce.Place) bool { return p.State == announce.Present })
	s.WaitFor("the end of the alarm", ospfUp, func() bool { return !alarm() })
	s.t.Logf("no neighbour: clients were not served for %s", labcluster.Milliseconds(outage))
	if outage > ospfOutage {
		return []string{fmt.Sprintf("clients were not served for %s", labcluster.Milliseconds(outage))}
	}
	return nil
}

// outage stops the clients and returns their longest outage.
func (s *ospfStop) outage() (longest time.Duration) {
	s.t.Helper()
	for v, p := range s.probes {
		s.WaitFor(v.prefix+" answered by lb2", ospfUp, func() bool { return p.Result().Who["lb2"] > 0 })
		p.Stop()
		last := s.from
		for _, a := range s.attempts(v) {
			if a.Error == "" && a.Took < labcluster.LostSYN {
				longest = max(longest, a.Start.Sub(last))
				last = a.Start
			}
		}
	}
	return longest
}

// passive sets or clears passive mode on lb1's OSPF interface.
func (s *ospfStop) passive(daemon string, on bool) {
	s.t.Helper()
	lb := s.Node("lb1")
	if daemon == "frr" {
		no := map[bool]string{false: "no "}[on]
		lb.Must("vtysh", "-c", "configure terminal", "-c", "interface eth1", "-c", no+"ip ospf passive", "-c", no+"ipv6 ospf6 passive")
		return
	}
	text, err := lb.ReadFile("/tmp/bird.conf")
	if err != nil {
		s.t.Fatal(err)
	}
	from := `"eth1" { type ptp;`
	to := `"eth1" { stub; type ptp;`
	if !on {
		from, to = to, from
	}
	lb.WriteFile("/tmp/bird.conf", strings.ReplaceAll(text, from, to))
	lb.Must("birdc", "-s", "/run/bird/bird.ctl", "configure")
}

// awaitPlace waits until a host reports a matching state for its VIPs at the local routing daemon.
func (s *ospfStop) awaitPlace(host, daemon, what string, is func(announce.Place) bool) {
	s.t.Helper()
	began := time.Now()
	s.WaitFor("what "+host+" says of "+what, ospfUp, func() bool {
		for _, service := range s.MustStatus(s.Node(host)).Services {
			for _, v := range service.VIPs {
				if !slices.ContainsFunc(v.Routes["kernel"].Places, func(p announce.Place) bool { return p.Name == daemon && is(p) }) {
					return false
				}
			}
		}
		return true
	})
	s.t.Logf("%s says so of %s after %s", host, what, labcluster.Milliseconds(time.Since(began)))
}
