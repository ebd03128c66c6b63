package dns

import (
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/dns/policy"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

func TestOtherClientDataIsTracked(t *testing.T) {
	s := newSteering(t)
	start := s.node.Now
	peer := &s.node.Cluster.Nodes[0]
	for _, tt := range []struct {
		name, own, theirs string
		liveness          cluster.Liveness
		want              map[string]time.Time
	}{
		{"they differ", "1", "2", cluster.Alive, map[string]time.Time{"peer": start}},
		{"they still differ", "1", "3", cluster.Alive, map[string]time.Time{"peer": start}},
		{"they agree", "3", "3", cluster.Alive, nil},
		{"not loaded at the peer", "3", "", cluster.Alive, nil},
		{"not loaded yet", "", "3", cluster.Alive, nil},
		{"a dead peer", "1", "3", cluster.Dead, nil},
	} {
		s.SetClients(tt.own)
		peer.Liveness = tt.liveness
		peer.State = &cluster.State{DNS: &cluster.DNSState{Clients: tt.theirs}}
		if report, _ := s.Update(linkUp()); report.Clients != tt.own || !cmp.Equal(s.OtherClientData(), tt.want) {
			t.Errorf("%s: reports %q; differing %v, want %v", tt.name, report.Clients, s.OtherClientData(), tt.want)
		}
		s.node.Now = s.node.Now.Add(time.Second)
	}
}

func TestRestartNeedsPeersThatUnderstandIt(t *testing.T) {
	s := newSteering(t)
	state := &cluster.State{DNS: &cluster.DNSState{Restarting: map[string][]string{"self": {"web-a"}}}}
	s.node.Cluster.Nodes[0].State = state
	if s.vouchedFor("both") {
		t.Error("a peer without a dns section would give other answers")
	}
	if state.Capabilities = []string{cluster.CapabilityDNSRestart}; !s.vouchedFor("both") || s.vouchedFor("web-a") {
		t.Error("want only the service that had clients vouched for")
	}
}

func TestStoppedPeerIsVouchedForOnlyBriefly(t *testing.T) {
	for away, want := range map[time.Duration]bool{timing.Restart - time.Second: true, timing.Restart: false} {
		s := newSteering(t)
		peer := &s.node.Cluster.Nodes[0]
		peer.Liveness = cluster.Left
		peer.Since = s.node.Now
		peer.State = &cluster.State{DNS: &cluster.DNSState{Stopping: true}}
		s.Update(linkUp())
		s.node.Now = s.node.Now.Add(away)
		report, _ := s.Update(linkUp())
		if _, got := report.Restarting["peer"]; got != want {
			t.Errorf("%s after its stop, the peer counts as restarting: %t, want %t", away, got, want)
		}
	}
}

// A restart excuses only the hold-down that follows it, and not one that begins after the node has become ready.
func TestRestartIsOverOnceTheNodeIsReady(t *testing.T) {
	s := newSteering(t)
	for ready, want := range map[time.Duration]bool{timing.Rejoin - time.Second: true, timing.Rejoin: false} {
		r := Restart{phase: resuming}
		v := &view.Service{Clock: s.node.Clock, Node: s.node, Name: "both"}
		for _, later := range []time.Duration{0, ready} {
			v.Now = s.node.Now.Add(later)
			r.KeepsClients(s, v, &services.State{Fitness: services.Ready}, false)
		}
		if got := r.Resumes(s, v, true, true); got != want {
			t.Errorf("ready for %s: a hold-down is excused: %t, want %t", ready, got, want)
		}
	}
}

func TestDrainedNodeDoesNotResumeAfterARestart(t *testing.T) {
	s := newSteering(t)
	for name, tt := range map[string]struct {
		override services.Intent
		resumes  bool
	}{
		"node":            {services.Intent{Kind: services.Drain, Node: "self"}, false},
		"site":            {services.Intent{Kind: services.Drain, Site: s.node.Model.Self.Site}, false},
		"another node":    {services.Intent{Kind: services.Drain, Node: "other"}, true},
		"another service": {services.Intent{Kind: services.Drain, Node: "self", Service: "web-a"}, true},
	} {
		s.node.Overrides = []services.Intent{tt.override}
		r := Restart{phase: resuming}
		if got := r.Resumes(s, &view.Service{Node: s.node, Name: "both"}, true, true); got != tt.resumes {
			t.Errorf("drain of %s: resumes %t", name, got)
		}
	}
}

func TestCoverNeedsEveryAddressFamily(t *testing.T) {
	cfg := newSteering(t).node.Config()
	up := policy.Health{State: policy.Normal}
	www := &cfg.DNS.Zones[0].Names[1]
	www.Answers = append(www.Answers, config.DNSAnswer{Address: netip.MustParseAddr("2001:db8::1"), Site: "a"})
	cover := Cover{config: cfg, sites: siteStates{"www.example": {"a": up, "b": up}}}
	for i, want := range []bool{false, true} {
		if _, covered := cover.Successors(&cfg.Services[i]); covered != want {
			t.Errorf("%s: covered %t, want %t", cfg.Services[i].Name, covered, want)
		}
	}
}
