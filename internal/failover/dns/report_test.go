package dns

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/services"
)

// linkReport gives all links one check result, and returns what the node reports about them.
func linkReport(s *Steering, state checks.State, since time.Time) map[string]cluster.LinkState {
	link := control.Condition{State: state, Since: since}
	report, _ := s.Update(Health{Links: map[string]control.Condition{"isp-a": link, "isp-b": link, "spare": link, "": link}})
	return report.Links
}

func TestRecoveredLinkIsHeldDown(t *testing.T) {
	s := newSteering(t)
	start := s.node.Now
	if got := linkReport(s, checks.Unknown, start); len(got) != 0 {
		t.Errorf("without a result: %v", got)
	}
	for _, tt := range []struct {
		at, since time.Duration
		check     checks.State
		want      cluster.LinkState
	}{
		{0, 0, checks.Up, cluster.LinkUp},
		{10, 10, checks.Down, cluster.LinkDown},
		{15, 15, checks.Unknown, cluster.LinkDown},
		{20, 20, checks.Up, cluster.LinkHoldDown},
		{79, 20, checks.Up, cluster.LinkHoldDown},
		{80, 20, checks.Up, cluster.LinkUp},
	} {
		s.node.Now = start.Add(tt.at * time.Second)
		s.Configure() // a reload keeps the state
		got := linkReport(s, tt.check, start.Add(tt.since*time.Second))
		if diff := cmp.Diff(map[string]cluster.LinkState{"isp-a": tt.want}, got); diff != "" {
			t.Errorf("at %d s (-want +got):\n%s", tt.at, diff)
		}
		if tt.want == cluster.LinkHoldDown && s.Deadline().Sub(start) != 80*time.Second {
			t.Errorf("at %d s: deadline %s", tt.at, s.Deadline())
		}
	}
}

func TestFailbackEndsOneLinkHoldDown(t *testing.T) {
	for name, tt := range map[string]struct {
		override services.Intent
		want     cluster.LinkState
	}{
		"of the cluster":         {services.Intent{Kind: services.Failback, Clock: 1}, cluster.LinkUp},
		"of a listed service":    {services.Intent{Kind: services.Failback, Service: "extra", Clock: 1}, cluster.LinkUp},
		"of an unlisted service": {services.Intent{Kind: services.Failback, Service: "unlisted", Clock: 1}, cluster.LinkHoldDown},
		"a freeze instead":       {services.Intent{Kind: services.Freeze, Clock: 1}, cluster.LinkHoldDown},
	} {
		s := newSteering(t)
		for _, want := range []cluster.LinkState{tt.want, cluster.LinkHoldDown} {
			linkReport(s, checks.Down, s.node.Now)
			s.node.Overrides = []services.Intent{tt.override}
			if got := linkReport(s, checks.Up, s.node.Now)["isp-a"]; got != want {
				t.Errorf("%s: %s, want %s", name, got, want)
			}
		}
	}
}

func TestSheddingTakesOneStepPerInterval(t *testing.T) {
	s := newSteering(t)
	health := linkUp()
	start := s.node.Now
	for _, tt := range []struct {
		at       time.Duration
		overload checks.State
		shed     int
		next     time.Duration // 0 for no deadline
	}{
		{0, checks.Up, 0, 0},
		{10, checks.Down, 20, 40}, {39, checks.Down, 20, 40}, {40, checks.Down, 40, 70}, {70, checks.Down, 50, 100}, {100, checks.Down, 50, 0},
		{110, checks.Up, 50, 140}, {140, checks.Up, 30, 170}, {170, checks.Up, 10, 200}, {200, checks.Up, 0, 230}, {230, checks.Up, 0, 0},
	} {
		if s.node.Now = start.Add(tt.at * time.Second); health.Overload.State != tt.overload {
			health.Overload = control.Condition{State: tt.overload, Since: s.node.Now}
		}
		report, _ := s.Update(health)
		if next := max(0, s.Deadline().Sub(start)) / time.Second; report.Shed != tt.shed || next != tt.next {
			t.Errorf("at %d s: sheds %d%% until %d s, want %d%% until %d s", tt.at, report.Shed, next, tt.shed, tt.next)
		}
	}
}

func TestSameReportComparesLinksAndShedding(t *testing.T) {
	up := cluster.DNSState{Links: map[string]cluster.LinkState{"isp-a": cluster.LinkUp}}
	for name, tt := range map[string]struct {
		other cluster.DNSState
		want  bool
	}{
		"the same":    {up, true},
		"it sheds":    {cluster.DNSState{Links: up.Links, Shed: 10}, false},
		"other links": {cluster.DNSState{}, false},
	} {
		if got := SameReport(up, tt.other); got != tt.want {
			t.Errorf("%s: %t, want %t", name, got, tt.want)
		}
	}
}
