//go:build integration

package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// ospfOutage leaves room for a slow machine: rhid learns within a second at the most
// that the neighbour is gone.
const ospfOutage = 4 * time.Second

// ospfMoved is how long after a move that goes well the old holder has left:
// stop.drain_time, and a second for the routers.
const ospfMoved = 3 * time.Second

// TestOSPFNeighbour: a route that the daemon beside rhid has in its database is in the
// network once another router has acknowledged it, which FRR says and BIRD does not. Until
// then a holder that is drained goes on.
// Then the holder's daemon loses its only neighbour, though the link stands: somebody
// made the interface passive. That is an alarm, and the next host serves.
func TestOSPFNeighbour(t *testing.T) {
	t.Parallel()
	for _, daemon := range []string{"frr", "bird"} {
		t.Run(daemon, func(t *testing.T) {
			t.Parallel()
			s := startOSPFStop(t, daemon)
			taken := map[string]string{"frr": "", "bird": "sent, not confirmed"}[daemon]
			s.saysOf("lb1", daemon, "the route", func(p announce.Place) bool { return p.State == announce.Present && p.Why == taken })
			if daemon == "frr" {
				lab.Measure(t, s.moveUnheard)
			}
			lab.Measure(t, func() []string { return s.goPassive(daemon) })
		})
	}
}

// moveUnheard drains lb1 while core loses all that lb2 floods, and they stay neighbours:
// lb2's route is in its own database, and nowhere else.
func (s *ospfStop) moveUnheard() []string {
	s.t.Helper()
	s.settled() // in a repeated measurement, lb2 is still handing back
	s.serve()
	core := s.Node("core")
	core.Must("nft", "add table inet deaf; add chain inet deaf in { type filter hook input priority 0; }; "+
		"add rule inet deaf in iifname eth2 meta l4proto ospf @th,8,8 4 drop") // link state updates (RFC 2328, A.3.1)
	began := time.Now()
	s.Node("lb2").Rhid("drain", "node:lb1")
	s.saysOf("lb2", "frr", "its unheard route", func(p announce.Place) bool { return p.State == announce.Sent })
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

// goPassive takes the holder's neighbour away and back. With it the host loses its way
// to the clients.
func (s *ospfStop) goPassive(daemon string) []string {
	s.t.Helper()
	if daemon == "bird" {
		time.Sleep(ospfRest) // MinLSInterval would delay the standby's LSA
	}
	s.serve()
	began := time.Now()
	s.passive(daemon, true)
	alarm := func() bool {
		return slices.ContainsFunc(s.status("lb1").Alarms, func(a control.Alarm) bool {
			return a.Code == control.AlarmNeighbourDown && strings.Contains(a.Detail, "has lost its last OSPF neighbour")
		})
	}
	s.leadsOnly("lb2", "no neighbour", began)
	outage := s.outage()
	s.WaitFor("the alarm", ospfUp, alarm)
	s.t.Logf("no neighbour: alarm after %s", ms(time.Since(began)))
	began = time.Now()
	s.passive(daemon, false)
	s.leadsOnly("lb1", "neighbour back", began)
	s.saysOf("lb1", daemon, "the route again", func(p announce.Place) bool { return p.State == announce.Present })
	s.WaitFor("the end of the alarm", ospfUp, func() bool { return !alarm() })
	s.t.Logf("no neighbour: clients were not served for %s", ms(outage))
	if outage > ospfOutage {
		return []string{fmt.Sprintf("clients were not served for %s", ms(outage))}
	}
	return nil
}

// outage ends the clients and returns for how long none of them was served.
func (s *ospfStop) outage() (longest time.Duration) {
	s.t.Helper()
	for v, p := range s.probes {
		s.WaitFor(v.prefix+" answered by lb2", ospfUp, func() bool { return p.Result().Who["lb2"] > 0 })
		p.Stop()
		last := s.from
		for _, a := range s.attempts(v) {
			if a.Error == "" && a.Took < ospfLost {
				longest, last = max(longest, a.Start.Sub(last)), a.Start
			}
		}
	}
	return longest
}

// passive has OSPF on lb1 speak to nobody, or speak again.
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
	from, to := `"eth1" { type ptp;`, `"eth1" { stub; type ptp;`
	if !on {
		from, to = to, from
	}
	lb.WriteFile("/tmp/bird.conf", strings.ReplaceAll(text, from, to))
	lb.Must("birdc", "-s", "/run/bird/bird.ctl", "configure")
}

// saysOf waits until a host says something of its VIPs at the daemon beside it.
func (s *ospfStop) saysOf(host, daemon, what string, is func(announce.Place) bool) {
	s.t.Helper()
	began := time.Now()
	s.WaitFor("what "+host+" says of "+what, ospfUp, func() bool {
		for _, service := range s.status(host).Services {
			for _, v := range service.VIPs {
				if !slices.ContainsFunc(v.Routes["kernel"].Places, func(p announce.Place) bool { return p.Name == daemon && is(p) }) {
					return false
				}
			}
		}
		return true
	})
	s.t.Logf("%s says so of %s after %s", host, what, ms(time.Since(began)))
}

func (s *ospfStop) status(host string) (st control.Status) {
	s.t.Helper()
	if err := s.Node(host).Ask("/v1/status", &st); err != nil {
		s.t.Fatal(err)
	}
	return st
}
