package daemons

import (
	"net/netip"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/test/sim"
)

func TestEachOutageNamesItsCause(t *testing.T) {
	atA1 := func(cause control.OutageCause) control.Blame {
		return control.Blame{Cause: cause, Node: "a1", Site: "a"}
	}
	siteA := control.Blame{Cause: control.OutageOfSite, Site: "a"}
	kill := func(s *twoSites, h *sim.Host, _ bool) { s.Kill(h) }
	silence := func(s *twoSites, h *sim.Host, _ bool) { s.SilenceLink(h, true) }
	refuse := func(s *twoSites, h *sim.Host, _ bool) { s.Filter("a", h, netip.Prefix{}, true) }
	hole := func(kind sim.BlackHole) fault {
		return func(s *twoSites, _ bool) { s.SetBlackHole(s.Host("a1"), kind, true) }
	}
	drain := func(s *twoSites, _ bool) {
		s.driver.must(s.Override(sim.Override{Kind: "drain", Subject: "service:s0"}))
	}
	lastNodeDies := func(s *twoSites, _ bool) {
		s.Kill(s.Host("a2"))
		s.watch(20 * time.Second)
		s.Kill(s.Host("a1"))
	}
	for name, tt := range map[string]struct {
		fault fault
		want  control.Blame
	}{
		"a dead proxy":            {onHosts(failProxy, "a1"), atA1(control.OutageOfProxy)},
		"every proxy is dead":     {onHosts(failProxy, "a1", "a2", "b1", "b2"), atA1(control.OutageOfProxy)},
		"a black hole":            {onHosts(dropPort, "a1"), atA1(control.OutageOfFirewall)},
		"a black hole everywhere": {onHosts(dropPort, "a1", "a2", "b1", "b2"), atA1(control.OutageOfFirewall)},
		"a host drops the VIP":    {hole(sim.HostDropsVIPs), atA1(control.OutageOfFirewall)},
		"a router drops the VIP":  {hole(sim.RouterDropsVIPs), atA1(control.OutageOfRouters)},
		"a router loses flows":    {func(s *twoSites, _ bool) { s.HalveRouter("a", true) }, control.Blame{Cause: control.OutageOfRouters}},
		"a dead host":             {onHosts(kill, "a1"), atA1(control.OutageOfNode)},
		"a site's last host":      {lastNodeDies, atA1(control.OutageOfNode)},
		"a silent link":           {onHosts(silence, "a1"), atA1(control.OutageOfNode)},
		"a site without power":    {onHosts(kill, "a1", "a2"), siteA},
		"a site is cut off":       {func(s *twoSites, _ bool) { s.SilenceUplink("a", true) }, siteA},
		"a refused route":         {onHosts(refuse, "a1"), atA1(control.OutageOfRouters)},
		"a stalled router":        {func(s *twoSites, _ bool) { s.StallRouter("a", true) }, atA1(control.OutageOfRouters)},
		"an unprobed gateway":     {func(s *twoSites, _ bool) { s.LoseGateway("a", true) }, siteA},
		"a drain of the service":  {drain, control.Blame{Cause: control.OutageOfDrain}},
	} {
		for _, options := range []string{"reflect bfd", ""} {
			t.Run(name+"/"+options, func(t *testing.T) {
				playTwoSites(t, options, func(s *twoSites) {
					tt.fault(s, true)
					s.watch(20 * time.Second)
					s.SilenceUplink("a", false) // The report needs the records of both sites.
					s.StallRouter("a", false)
					s.LoseGateway("a", false)
					s.watch(15 * time.Second)
					got := s.availability("").Outages
					if (len(got) == 0 && s.failed > 0) || (len(got) > 0 && got[0].Blame != tt.want) {
						t.Errorf("clients have failed for %s; want an outage with %+v, got %+v", s.failed, tt.want, got)
						s.logOutageRecords()
					}
				})
			})
		}
	}
}

func (s *twoSites) logOutageRecords() {
	reader := s.read(journal.Query{From: s.began})
	defer reader.Close()
	s.driver.must(reader.Each(func(r *journal.Record) error {
		if r.What == control.Outage || r.What == control.OpenOutage {
			s.t.Logf("%s: %s, from %s to %s: %+v", r.Node, r.What, r.Onset.Sub(s.began), r.Time.Sub(s.began), r.Blame)
		}
		return nil
	}))
}
