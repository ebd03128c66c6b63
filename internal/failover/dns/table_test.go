package dns

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/dns/policy"
	"rhid/internal/dns/steering"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

func TestNamesListAndRequireServices(t *testing.T) {
	s := newSteering(t)
	for service, want := range map[string]struct{ listed, required bool }{
		"web-a": {true, true}, "both": {true, true}, "extra": {true, false}, "unlisted": {false, false},
	} {
		if s.Lists(service) != want.listed || s.Requires(service) != want.required {
			t.Errorf("%s: listed %t, required %t", service, s.Lists(service), s.Requires(service))
		}
	}
}

func TestRemovingTheSectionTurnsSteeringOff(t *testing.T) {
	s := newSteering(t)
	s.Update(linkUp())
	s.node.Config().DNS = nil
	s.Configure()
	if report, table := s.Update(linkUp()); report != nil || table != nil || s.Lists("both") || s.Reports() != nil {
		t.Errorf("report %v, table %v, reports %v", report, table, s.Reports())
	}
}

func TestOnlySiteLocalServiceLooksAtOtherSites(t *testing.T) {
	s := newSteering(t)
	serving := cluster.ServiceState{Fitness: services.Ready, Announcing: true, Places: 1}
	s.node.Cluster.Nodes[0].State = &cluster.State{Services: map[string]cluster.ServiceState{"web-b": serving, "both": serving}}
	for service, want := range map[string]bool{"web-a": true, "both": false, "extra": false} {
		if got := s.OtherSiteHasClients(service, services.Ready, true); got != want {
			t.Errorf("%s: %t, want %t", service, got, want)
		}
	}
}

func TestFirstTableWaitsUntilItIsNoGuess(t *testing.T) {
	for name, tt := range map[string]struct {
		change     func(*view.Node, *Health)
		now, later bool // at the start, and once the node counts as ready
	}{
		"settled":       {func(*view.Node, *Health) {}, true, true},
		"no gossip yet": {func(n *view.Node, _ *Health) { n.Cluster.Certainty = "" }, false, false},
		"settling":      {func(n *view.Node, _ *Health) { n.Cluster.Certainty = cluster.Settling }, false, false},
		"rejected":      {func(n *view.Node, _ *Health) { n.Cluster.Rejection.Unsynced = true }, false, false},
		"stopping":      {func(n *view.Node, _ *Health) { n.Stopping = true }, false, false},
		"a single node": {func(n *view.Node, _ *Health) {
			n.Model.Nodes = n.Model.Nodes[:1]
			n.Cluster = cluster.View{}
		}, true, true},
		"an unchecked link":   {func(_ *view.Node, h *Health) { h.Links = nil }, false, true},
		"unchecked service":   {func(n *view.Node, _ *Health) { delete(n.Published.Services, "both") }, false, true},
		"unchecked, unlisted": {func(n *view.Node, _ *Health) { delete(n.Published.Services, "unlisted") }, true, true},
	} {
		s := newSteering(t)
		health := linkUp()
		tt.change(s.node, &health)
		report, first := s.Update(health)
		s.node.Now = s.node.Now.Add(timing.Ready)
		if tt.later && !tt.now && !s.Deadline().Equal(s.node.Now) {
			t.Errorf("%s: deadline %s, want %s", name, s.Deadline(), s.node.Now)
		}
		if _, second := s.Update(health); report == nil || (first != nil) != tt.now || (second != nil) != (tt.later && !tt.now) {
			t.Errorf("%s: report %v, tables %v and %v", name, report, first, second)
		}
	}
}

func TestTableIsPublishedAndJournalledWhenItChanges(t *testing.T) {
	s := newSteering(t)
	peerSheds := func(percent int) func() {
		return func() { s.node.Cluster.Nodes[0].State = &cluster.State{DNS: &cluster.DNSState{Shed: percent}} }
	}
	for _, tt := range []struct {
		name      string
		change    func()
		published bool
		journal   []string
	}{
		{"the first table", func() {}, true, nil},
		{"the same election", func() { s.Summarise(allWell(s)) }, false, nil},
		{"an unlisted service fails", func() { s.Summarise(failing(s, "unlisted", "self")) }, false, nil},
		{"a peer without DNS", func() { s.node.Cluster.Nodes[0].State = new(cluster.State) }, false, nil},
		{"a report without effect", peerSheds(0), false, nil},
		{"only a score changes", func() { s.Summarise(failing(s, "extra", "self")) }, true, nil},
		{"a failure", func() { s.Summarise(failing(s, "both", "self")) }, true, []string{"dns api.example@a down: both: check-down"}},
		{"recovery", func() { s.Summarise(allWell(s)) }, true, []string{"dns api.example@a normal: its services are healthy"}},
		{"a busy peer", peerSheds(20), true, []string{
			"dns api.example@b busy: overloaded; sheds 20% of its client networks",
			"dns www.example@b busy: overloaded; sheds 20% of its client networks",
		}},
		{"a busier peer", peerSheds(40), true, []string{
			"dns api.example@b busy: overloaded; sheds 40% of its client networks",
			"dns www.example@b busy: overloaded; sheds 40% of its client networks",
		}},
		{"a reload while settling", func() {
			s.node.Config().DNS.Zones[0].Names[0].TTL *= 2
			s.node.Cluster.Certainty = cluster.Settling
			s.Configure()
			s.Summarise(allWell(s))
		}, true, nil},
	} {
		s.node.Journal = nil
		tt.change()
		_, table := s.Update(linkUp())
		var journal []string
		for _, entry := range s.node.Journal {
			journal = append(journal, entry.Event.Kind+" "+entry.Event.Subject+" "+entry.Event.What+": "+entry.Event.Detail)
		}
		if diff := cmp.Diff(tt.journal, journal); diff != "" || (table != nil) != tt.published {
			t.Errorf("%s: published %t; journal (-want +got):\n%s", tt.name, table != nil, diff)
		}
	}
	want := steering.Reports{"self": {Links: map[string]cluster.LinkState{"isp-a": cluster.LinkUp}}, "peer": {Shed: 40}}
	if diff := cmp.Diff(want, s.Reports()); diff != "" {
		t.Errorf("reports (-want +got):\n%s", diff)
	}
}

func TestCoverNeedsAnotherSiteForEveryName(t *testing.T) {
	cfg := newSteering(t).node.Config()
	cfg.DNS.Zones[0].Names = append(cfg.DNS.Zones[0].Names, config.DNSName{Name: "shop", Services: []string{"web-a"}})
	up := policy.Health{State: policy.Normal}
	sites := func(b policy.Health) siteStates {
		return siteStates{"www.example": {"a": up, "b": up, "c": up}, "shop.example": {"a": up, "b": b}, "api.example": {"c": up}}
	}
	for name, tt := range map[string]struct {
		service        string
		sites          siteStates
		excluded, want []string
	}{
		"other sites are in use":    {"web-a", sites(up), nil, []string{"site:b", "site:c"}},
		"one is in hold-down":       {"web-a", sites(policy.Health{State: policy.HoldDown}), []string{"c"}, []string{"site:b"}},
		"a name's only one is down": {"web-a", sites(policy.Health{State: policy.Down}), nil, nil},
		"it is drained":             {"web-a", sites(policy.Health{State: policy.Drained}), nil, nil},
		"it is excluded":            {"web-a", sites(up), []string{"b"}, nil},
		"before the first table":    {"extra", nil, nil, nil},
		"a service of two sites":    {"both", sites(up), nil, nil},
		"a service with a VIP":      {"unlisted", sites(up), nil, nil},
	} {
		for i := range cfg.Services {
			if cfg.Services[i].Name != tt.service {
				continue
			}
			got, covered := Cover{config: cfg, sites: tt.sites}.Successors(&cfg.Services[i], tt.excluded...)
			if !cmp.Equal(got, tt.want) || covered != (tt.want != nil) {
				t.Errorf("%s: %q, %t; want %q", name, got, covered, tt.want)
			}
		}
	}
}

func TestOtherSiteMustBeFitAndExported(t *testing.T) {
	s := newSteering(t)
	for name, state := range map[string]cluster.ServiceState{
		"a standby": {State: services.State{Fitness: services.Ready}},
		"less fit":  {State: services.State{Fitness: services.Trial, Announcing: true}, Places: 1},
	} {
		s.node.Cluster.Nodes[0].State = &cluster.State{Services: map[string]cluster.ServiceState{"web-b": state}}
		if s.OtherSiteHasClients("web-a", services.Ready, false) {
			t.Errorf("%s counts as having clients", name)
		}
	}
}

func TestJournalIsInTheOrderOfTheNames(t *testing.T) {
	before := siteStates{}
	after := siteStates{}
	node := new(view.Node)
	var want, got []string
	for name := range strings.FieldsSeq("a b c d e f g h i j") {
		before[name] = map[string]policy.Health{"x": {State: policy.Normal}}
		after[name] = map[string]policy.Health{"x": {State: policy.Down}}
		want = append(want, name+"@x")
	}
	recordSiteChanges(node, before, after)
	for _, entry := range node.Journal {
		got = append(got, entry.Event.Subject)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
