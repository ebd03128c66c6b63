package drill

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/services"
)

func TestOnlyVictimsThatWereActiveAreMeasured(t *testing.T) {
	leaving := active()
	displaced := drilled()
	returned := standby()
	leaving.Handover = cluster.HandoverAwaitingProof
	displaced.Displaced = true
	returned.Displaced = true
	for name, tt := range map[string]struct {
		state cluster.ServiceState
		want  bool
	}{
		"active":                        {active(), true},
		"failed before the intent came": {displaced, true},
		"a standby":                     {standby(), false},
		"a failed standby":              {drilled(), false},
		"handing over":                  {leaving, false},
		"displaced by an earlier drill": {returned, false},
	} {
		r := newRig(t, routed, "b1")
		r.says("a2", "atm", tt.state)
		if r.follow(drillOf("atm", "a2")); (r.Report().Report.Services != nil) != tt.want {
			t.Errorf("%s: %+v", name, r.Report().Report.Services)
		}
	}
}

func TestStepsKeepTheirFirstTimes(t *testing.T) {
	r := newRig(t, routed, "b1")
	r.follow(drillOf("atm", "a1"))
	r.says("a2", "atm", active()) // no takeover until the failure is detected
	r.measure(time.Second, "atm")
	r.says("a1", "atm", drilled())
	r.measure(2*time.Second, "atm")
	r.says("a1", "atm", active())
	r.measure(3*time.Second, "atm")
	r.says("a1", "atm", drilled())
	r.measure(4*time.Second, "atm")
	got := r.measured()
	if !cmp.Equal(got.Detection, seconds(2)) || !cmp.Equal(got.Withdrawal, seconds(2)) || !cmp.Equal(got.Takeover, seconds(2)) {
		t.Errorf("detection %v, withdrawal %v, takeover %v; want 2s", got.Detection, got.Withdrawal, got.Takeover)
	}
}

func TestDNSTakesOverOnlyWithoutASurvivor(t *testing.T) {
	for name, tt := range map[string]struct {
		candidate string
		want      []string
	}{"no survivor": {"a1", []string{"site:b"}}, "a survivor": {"a2", nil}} {
		r := newRig(t, steered, "a1")
		r.follow(drillOf("web-a", "a1"))
		r.says("a1", "web-a", drilled())
		r.measure(0, "web-a", ready(tt.candidate))
		r.measure(drillRTO, "web-a", ready(tt.candidate))
		if abort, _ := r.TakeEffects(); !cmp.Equal(tt.want, r.measured().TakenOverBy) || abort != nil {
			t.Errorf("%s: taken over by %q; abort %v", name, r.measured().TakenOverBy, abort)
		}
	}
}

func TestVictimAbortsOnceAnOutageLastsForTheRTO(t *testing.T) {
	const (
		noRoute     = "a1 found that atm had no route for longer than the RTO of 10s"
		unreachable = "a1 found that atm was unreachable from site b for longer than the RTO of 10s"
	)
	noUplink := probing(standby())
	answered := probing(standby())
	portLost := probing(standby(), "a2")
	noUplink.Code = services.CodeNoRouter
	answered.Paths[0].Service = cluster.ServiceAnswers
	portLost.Paths[0].Service = cluster.ServiceLost
	stale := probing(standby(), "a1")
	stale.Paths[0].Service = cluster.ServiceAnswers
	for name, tt := range map[string]struct {
		self    string
		a2, b1  cluster.ServiceState
		drained bool
		want    string
	}{
		"taken over":                {"a1", active(), probing(standby(), "a2"), false, ""},
		"no route":                  {"a1", standby(), probing(standby()), false, noRoute},
		"seen by a bystander":       {"b2", standby(), probing(standby()), false, ""},
		"the service is drained":    {"a1", standby(), probing(standby()), true, ""},
		"path probes are lost":      {"a1", active(), probing(standby()), false, unreachable},
		"their result is stale":     {"a1", active(), stale, false, unreachable},
		"service probes are lost":   {"a1", active(), portLost, false, unreachable},
		"only those are answered":   {"a1", active(), answered, false, ""},
		"the prober is down":        {"a1", active(), cluster.ServiceState{}, false, ""},
		"the prober has no routers": {"a1", active(), noUplink, false, ""},
	} {
		r := newRig(t, routed, tt.self)
		r.says("b1", "atm", probing(standby(), "a1"))
		r.follow(drillOf("atm", "a1"))
		r.says("a1", "atm", drilled())
		r.says("a2", "atm", tt.a2)
		r.says("b1", "atm", tt.b1)
		if tt.drained {
			r.node.Overrides = []services.Intent{{Kind: services.Drain, Service: "atm"}}
		}
		for _, at := range []time.Duration{-1, 0, drillRTO - 1} {
			r.measure(at, "atm")
		}
		if early := r.Report().Report.AbortReason; early != "" {
			t.Errorf("%s: aborted before the RTO: %s", name, early)
		}
		if due := r.services["atm"].Deadline().Sub(injectedAt()); tt.want != "" && due != drillRTO {
			t.Errorf("%s: deadline %s", name, due)
		}
		if r.measure(drillRTO, "atm"); r.Report().Report.AbortReason != tt.want {
			t.Errorf("%s: %q, want %q", name, r.Report().Report.AbortReason, tt.want)
		}
	}
}

func TestSiteReportShowsAnOutageOfTheRTO(t *testing.T) {
	type outcome = control.DrillSite
	for name, tt := range map[string]struct {
		lost, back time.Duration // in seconds; the site is reached at 1 s unless it is lost by then
		want       outcome
	}{
		"a short outage":   {2, 11, outcome{Site: "b", Reachable: seconds(1), Node: "a2"}},
		"a late recovery":  {0, 12, outcome{Site: "b", Reachable: seconds(12), Node: "a2", Detail: "unreachable for 12s"}},
		"a later outage":   {2, 12, outcome{Site: "b", Detail: "unreachable for 10s"}},
		"no recovery, yet": {0, 99, outcome{Site: "b", Detail: "unreachable for 20s"}},
	} {
		r := newRig(t, routed, "b1")
		r.says("b1", "atm", probing(standby(), "a1"))
		r.follow(drillOf("atm", "a1"))
		r.says("a2", "atm", active())
		r.says("a1", "atm", drilled())
		for at := range time.Duration(20) {
			if r.says("b1", "atm", probing(standby())); at > 0 && (at < tt.lost || at >= tt.back) {
				r.says("b1", "atm", probing(standby(), "a2"))
			}
			r.measure(at*time.Second, "atm")
		}
		r.at(20 * time.Second)
		if diff := cmp.Diff(tt.want, r.measured().Sites[1]); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestSiteIsReachedWhenAllItsProbersAre(t *testing.T) {
	down := cluster.ServiceState{}
	for name, tt := range map[string]struct {
		b1, b2  cluster.ServiceState
		reached bool
	}{
		"both":                   {probing(standby(), "a2"), probing(standby(), "a2"), true},
		"one is lost":            {probing(standby(), "a2"), probing(standby()), false},
		"one reaches the victim": {probing(standby(), "a2"), probing(standby(), "a1"), false},
		"one is down":            {down, probing(standby(), "a2"), true},
		"both are down":          {down, down, false},
	} {
		r := newRig(t, routed, "a2")
		r.says("b1", "atm", probing(standby(), "a1"))
		r.says("b2", "atm", probing(standby(), "a1"))
		r.follow(drillOf("atm", "a1"))
		r.says("a2", "atm", active())
		r.says("b1", "atm", tt.b1)
		r.says("b2", "atm", tt.b2)
		if r.measure(0, "atm"); (r.measured().Sites[1].Reachable != nil) != tt.reached {
			t.Errorf("%s: %+v", name, r.measured().Sites[1])
		}
	}
}

func TestVIPCountsOnceItsProbesHaveBeenAnswered(t *testing.T) {
	r := newRig(t, routed, "b1")
	r.says("b1", "atm", probing(standby()))
	if r.follow(drillOf("atm", "a1")); !r.measured().Sites[1].Unverified {
		t.Errorf("behind a firewall: %+v", r.measured().Sites[1])
	}
	r.says("a2", "atm", active())
	state := probing(standby(), "a2")
	state.Paths = append([]cluster.Path{{VIP: r.services["pos"].VIPs()[0]}}, state.Paths...)
	r.says("b1", "atm", state)
	r.measure(time.Second, "atm")
	if diff := cmp.Diff(control.DrillSite{Site: "b", Reachable: seconds(1), Node: "a2"}, r.measured().Sites[1]); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestServiceReturnsWhenTheHandoverIsOver(t *testing.T) {
	type candidates = []services.Candidate
	const pending, wait = "the handover was not complete in time", timing.DrillClockTolerance
	holding := ready("a2")
	lingering := standby()
	stillDrilled := unfit("a1", services.Out, services.CodeDrill)
	holding.Holds = true
	lingering.Left = "router r1"
	for name, tt := range map[string]struct {
		a1, a2     cluster.ServiceState
		candidates candidates
		after      time.Duration
		note       string
		finished   bool
	}{
		"returned":                    {active(), standby(), candidates{elected("a1"), ready("a2")}, 0, "", true},
		"the victim is still failed":  {drilled(), active(), candidates{stillDrilled}, wait, pending, false},
		"its route is not exported":   {standby(), standby(), candidates{elected("a1")}, wait, pending, false},
		"the successor announces":     {active(), active(), candidates{elected("a1"), holding}, wait, pending, false},
		"its route lingers":           {active(), lingering, candidates{elected("a1"), ready("a2")}, wait, pending, false},
		"a standby is still failed":   {active(), drilled(), candidates{elected("a1"), unfit("a2", 0, services.CodeDrill)}, 0, pending, false},
		"the victim may yet recover":  {standby(), active(), candidates{unfit("a1", services.Out, "")}, wait - 1, "a1: not fit", false},
		"it has really failed":        {standby(), active(), candidates{unfit("a1", services.Out, "")}, wait, "a1: not fit", true},
		"its route may be converging": {standby(), active(), candidates{unfit("a1", services.Stuck, "")}, wait, "a1: not fit", false},
	} {
		r := newRig(t, routed, "b1")
		r.follow(drillOf("atm", "a1"))
		r.at(drillLength)
		r.follow()
		r.says("a1", "atm", tt.a1)
		r.says("a2", "atm", tt.a2)
		r.measure(drillLength+tt.after, "atm", tt.candidates...)
		got := r.measured()
		if r.FinishIfDue(); got.ReturnNote != tt.note || (got.Return != nil) != (tt.note == "") || (r.Running() == "") != tt.finished {
			t.Errorf("%s: return %v, note %q, running %q", name, got.Return, got.ReturnNote, r.Running())
		}
	}
}

func TestReturnedServiceIsNoLongerMeasured(t *testing.T) {
	r := newRig(t, routed, "b1")
	r.says("b1", "atm", probing(standby(), "a1"))
	r.follow(replicated(&spec{ID: "d1", Subject: "node:a1", RTO: drillRTO, Victims: map[string][]string{"a1": nil}}))
	r.at(drillLength)
	r.follow()
	r.says("b1", "atm", probing(standby()))
	r.measure(drillLength, "atm", elected("a1"))
	r.measure(drillLength+drillRTO, "atm", elected("a1"))
	r.measure(drillLength+drillRTO, "far")
	if r.FinishIfDue(); r.Running() == "" {
		t.Fatal("finished before pos has returned")
	}
	if got := r.measured(); !cmp.Equal(got.Return, seconds(60)) || got.Sites[1].Detail != "" {
		t.Errorf("%+v", got)
	}
}

func TestPortsNeedEvidenceAtTheSuccessor(t *testing.T) {
	vip := netip.MustParsePrefix("10.255.0.10/32")
	for name, tt := range map[string]struct {
		ports   string
		probes  cluster.Path
		clients cluster.ClientEvidence
		want    string
	}{
		"probes connect":      {"ports: [80]", cluster.Path{Service: cluster.ServiceVerified}, cluster.ClientEvidence{}, control.DrillRTOMet},
		"probes never passed": {"ports: [80]", cluster.Path{}, cluster.ClientEvidence{}, control.DrillRTOUnverified},
		"clients fail":        {"ports: [80]", cluster.Path{}, cluster.ClientEvidence{Verdict: cluster.ClientsFailing}, control.DrillRTOMissed},
		"clients are served behind a filter": {
			"ports: [80]", cluster.Path{Service: cluster.ServiceLost, LostPorts: []uint16{80}},
			cluster.ClientEvidence{Verdict: cluster.ClientsServed}, control.DrillRTOMet,
		},
		"no datagram": {"udp_ports: [80]", cluster.Path{}, cluster.ClientEvidence{}, control.DrillRTOUnverified},
		"datagrams": {
			"udp_ports: [80]", cluster.Path{}, cluster.ClientEvidence{UDP: true, Verdict: cluster.ClientsServed}, control.DrillRTOMet,
		},
	} {
		r := newRig(t, strings.Replace(routed, "{name: atm,", "{name: atm, "+tt.ports+",", 1), "b2")
		r.follow(drillOf("atm", "a1"))
		successor := probing(active(), "a2")
		if tt.clients.Verdict != "" {
			tt.clients.VIP = vip
			tt.clients.Port = 80
			successor.SpotChecks = []cluster.SpotCheck{{ClientEvidence: tt.clients}}
		}
		prober := standby()
		tt.probes.VIP = vip
		tt.probes.Nodes = []string{"a2"}
		prober.Paths = []cluster.Path{tt.probes}
		r.says("a1", "atm", drilled())
		r.says("a2", "atm", successor)
		r.says("b1", "atm", prober)
		r.measure(time.Second, "atm")
		r.measure(2*drillRTO, "atm")
		if got := r.drill.report(control.DrillCompleted).Report; got.Verdict != tt.want {
			t.Errorf("%s: %s, want %s: %+v", name, got.Verdict, tt.want, got.Services)
		}
	}
}
