package report

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/delivery"
	"rhid/services"
)

// pair returns a service that a1 announces, and the snapshot of a cluster in which a2 stands by.
func pair(conf config.Service, active, standby cluster.ServiceState) (*Snapshot, *Service) {
	vip := netip.MustParsePrefix("10.255.0.10/32")
	conf.VIPs = []netip.Prefix{vip}
	conf.Order = []string{"a1", "a2"}
	active.State = services.State{Announcing: true, Fitness: services.Ready}
	active.Places = 1
	for i := range active.SpotChecks {
		active.SpotChecks[i].VIP = vip
	}
	for i := range standby.Paths {
		standby.Paths[i].VIP = vip
	}
	node := func(name string, state cluster.ServiceState) cluster.NodeView {
		all := map[string]cluster.ServiceState{"atm": state}
		return cluster.NodeView{Name: name, Site: "a", Liveness: cluster.Alive, State: &cluster.State{Services: all}}
	}
	s := &Snapshot{
		Model: &model.Model{Self: config.Node{Name: "a1"}},
		View:  &cluster.View{Nodes: []cluster.NodeView{node("a1", active), node("a2", standby)}},
	}
	return s, &Service{Model: &model.Service{Name: "atm", Conf: &conf}, Plan: services.Decision{Wanted: 1, Candidates: []services.Candidate{
		{Node: "a1", Alive: true, Chosen: true, Fitness: services.Ready}, {Node: "a2", Alive: true, Fitness: services.Trial},
	}}}
}

func TestStateFollowsFromTheEvidence(t *testing.T) {
	tcp := config.Service{Ports: []int{443}}
	twoPorts := config.Service{Ports: []int{443, 8583}}
	dns := config.Service{Ports: []int{53}, UDPPorts: []int{53}}
	here := []string{"a1"}
	reached := cluster.Path{Nodes: here}
	verified := cluster.Path{Nodes: here, Service: cluster.ServiceVerified}
	filtered := cluster.Path{Nodes: here, Service: cluster.ServiceLost, LostPorts: []uint16{443}, Suspect: true, Filtered: true}
	secondLost := cluster.Path{Nodes: here, Service: cluster.ServiceLost, LostPorts: []uint16{8583}, Suspect: true, Unreachable: true}
	bothSilent := secondLost
	bothSilent.Unanswered = []uint16{443, 8583}
	seen := func(port uint16, verdict cluster.ClientVerdict) []cluster.SpotCheck {
		return []cluster.SpotCheck{{Port: port, UDP: port != 443, Verdict: verdict, OneWay: port == 514}}
	}
	for name, tt := range map[string]struct {
		conf   config.Service
		probes cluster.Path
		checks []cluster.SpotCheck
		want   string // the state, the delivery, the verification, and the basis of each port
	}{
		"a service probe connects":  {tcp, verified, nil, "up served service [service-probe]"},
		"no ports":                  {config.Service{}, reached, nil, "unverified unverified route [route]"},
		"no ports, clients served":  {config.Service{}, reached, seen(443, cluster.ClientsServed), "unverified unverified route [route]"},
		"no ports, clients fail":    {config.Service{}, reached, seen(443, cluster.ClientsFailing), "down failed unverified [clients-fail]"},
		"a path probe alone":        {tcp, reached, nil, "unverified unverified route [probes-unanswered]"},
		"clients are served":        {tcp, reached, seen(443, cluster.ClientsServed), "up served route [clients]"},
		"clients fail":              {tcp, reached, seen(443, cluster.ClientsFailing), "down failed unverified [clients-fail]"},
		"a filter and clients":      {tcp, filtered, seen(443, cluster.ClientsServed), "up served route [clients]"},
		"only old connections work": {tcp, filtered, seen(443, cluster.ClientsUnknown), "unverified unverified route [old-connections]"},
		"nothing arrives":           {tcp, filtered, seen(443, cluster.ClientsCutOff), "down failed unverified [nothing-arrives]"},
		"a new loss":                {tcp, cluster.Path{Suspect: true}, nil, "unverified unverified unverified [unconfirmed-loss]"},
		"one of two ports is lost":  {twoPorts, secondLost, nil, "degraded partial unverified [service-probe probes-lost]"},
		"and the other is unproven": {twoPorts, bothSilent, nil, "down failed unverified [probes-unanswered probes-lost]"},
		"a port has only refused": {
			tcp, cluster.Path{Nodes: here, Service: cluster.ServiceRefused, Port: 443}, nil, "down failed unverified [port-refused]",
		},
		"UDP without clients": {dns, verified, nil, "unverified unverified route [service-probe no-datagram]"},
		"UDP answers":         {dns, verified, seen(53, cluster.ClientsServed), "up served service [service-probe clients]"},
		"UDP fails":           {dns, verified, seen(53, cluster.ClientsFailing), "degraded partial unverified [service-probe clients-fail]"},
		"one-way":             {config.Service{UDPPorts: []int{514}}, reached, seen(514, cluster.ClientsServed), "up served route [datagrams]"},
	} {
		s, r := pair(tt.conf, cluster.ServiceState{SpotChecks: tt.checks}, cluster.ServiceState{Paths: []cluster.Path{tt.probes}})
		v := s.service(r, nil)
		var bases []control.Basis
		for _, e := range v.Evidence {
			bases = append(bases, e.Basis)
		}
		if diff := cmp.Diff(tt.want, fmt.Sprintf("%s %s %s %v", v.State, v.Delivery, v.Verified, bases)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		if (v.Summary == "") != (v.State == control.StateUp) {
			t.Errorf("%s: the service is %s, with the summary %q", name, v.State, v.Summary)
		}
	}
}

func TestOneSiteSpeaksOnlyForTheNodesThatItReaches(t *testing.T) {
	for node, want := range map[string]control.Delivery{"b1": control.DeliveryServed, "a1": control.DeliveryUnverified} {
		got, _ := delivery.SumUp([]control.Evidence{
			{Port: 443, Site: "a", State: control.StateUnverified, Basis: control.BasisNoProber, Nodes: []string{node}},
			{Port: 443, Site: "b", State: control.StateUp, Basis: control.BasisServiceProbe, Nodes: []string{"b1"}},
		})
		if got != want {
			t.Errorf("site a is routed to %s: the delivery is %s, want %s", node, got, want)
		}
	}
}

// A path probe is one flow, which the routers may hash back to its sender. The service probes have several flows.
func TestActiveNodesVerifyEachOtherWhereverPathProbesGo(t *testing.T) {
	for name, tt := range map[string]struct {
		step     uint32
		site     string // of a2
		service  cluster.ServiceProbe
		unprobed bool
		want     control.ServiceState
	}{
		"the other node answers":      {site: "a", service: cluster.ServiceVerified, want: control.StateUp},
		"service probes return too":   {site: "a", want: control.StateUnverified},
		"a SYN proxy answers":         {site: "a", service: cluster.ServiceVerified, unprobed: true, want: control.StateUnverified},
		"the routes are not equal":    {site: "a", service: cluster.ServiceVerified, step: 10, want: control.StateUnverified},
		"each site has its own route": {site: "b", service: cluster.ServiceVerified, want: control.StateUnverified},
	} {
		member := func(node string) cluster.ServiceState {
			probes := cluster.Path{VIP: netip.MustParsePrefix("10.255.0.10/32"), Nodes: []string{node}, Service: tt.service}
			active := services.State{Announcing: true, Fitness: services.Ready}
			return cluster.ServiceState{State: active, Places: 1, Unprobed: tt.unprobed, Paths: []cluster.Path{probes}}
		}
		conf := config.Service{Ports: []int{443}, Announcers: "2"}
		conf.Metric.Step = tt.step
		s, r := pair(conf, member("a1"), member("a2"))
		s.View.Nodes[1].Site = tt.site
		if got := s.Assess(r).State; got != tt.want {
			t.Errorf("%s: the service is %s, want %s", name, got, tt.want)
		}
	}
}

func TestNodeThatHasStalledVouchesForNothing(t *testing.T) {
	probes := cluster.Path{Nodes: []string{"a1"}, Service: cluster.ServiceVerified}
	s, r := pair(config.Service{Ports: []int{443}}, cluster.ServiceState{}, cluster.ServiceState{Paths: []cluster.Path{probes}})
	s.View.Certainty = cluster.Settling
	if got := s.Assess(r).State; got != control.StateUnverified {
		t.Errorf("the service is %s, want unverified", got)
	}
}

func TestNodeThatHasStalledDoesNotCallADegradedServiceDown(t *testing.T) {
	lost := cluster.Path{Nodes: []string{"a1"}, Service: cluster.ServiceLost, LostPorts: []uint16{8583}, Suspect: true, Unreachable: true}
	for _, certainty := range []cluster.Certainty{"", cluster.Settling} {
		s, r := pair(config.Service{Ports: []int{443, 8583}}, cluster.ServiceState{}, cluster.ServiceState{Paths: []cluster.Path{lost}})
		s.View.Certainty = certainty
		if got := s.Assess(r); got.State != control.StateDegraded || got.Delivery != control.DeliveryPartial {
			t.Errorf("with the certainty %q, the service is %s and its delivery %s", certainty, got.State, got.Delivery)
		}
	}
}

// Rollouts read ServiceVerified, so it must not claim what the state doubts.
func TestPathIsVerifiedOnlyIfTheStateIs(t *testing.T) {
	probes := cluster.Path{Nodes: []string{"a1"}, Service: cluster.ServiceVerified}
	failing := []cluster.SpotCheck{{Port: 443, Verdict: cluster.ClientsFailing}}
	for name, tt := range map[string]struct {
		certainty cluster.Certainty
		checks    []cluster.SpotCheck
		want      bool
	}{"up": {want: true}, "after a stall": {certainty: cluster.Settling}, "clients fail": {checks: failing}} {
		active := cluster.ServiceState{SpotChecks: tt.checks}
		s, r := pair(config.Service{Ports: []int{443}}, active, cluster.ServiceState{Paths: []cluster.Path{probes}})
		s.View.Certainty = tt.certainty
		if v := s.service(r, nil); v.Paths[0].ServiceVerified != tt.want || (v.State == control.StateUp) != tt.want {
			t.Errorf("%s: the service is %s, with the paths %+v", name, v.State, v.Paths)
		}
	}
}

func TestOutageGoesOnBetweenTwoAttempts(t *testing.T) {
	conf := config.Service{Ports: []int{443, 8583}, UDPPorts: []int{53}}
	for want, probes := range map[control.Delivery]cluster.Path{
		control.DeliveryFailed:     {},
		control.DeliveryPartial:    {Nodes: []string{"a1"}, Service: cluster.ServiceAnswers, Unanswered: []uint16{8583}},
		control.DeliveryUnverified: {Nodes: []string{"a1"}, Service: cluster.ServiceVerified},
	} {
		s, r := pair(conf, cluster.ServiceState{}, cluster.ServiceState{Paths: []cluster.Path{probes}})
		r.Unreachable = time.Unix(1e9, 0)
		if got := s.Assess(r).Delivery; got != want {
			t.Errorf("with the probes %+v, the delivery is %s, want %s", probes, got, want)
		}
	}
}

func TestEachSymptomHasItsOwnAdvice(t *testing.T) {
	general := new(control.Alarm{Code: control.AlarmClientsFailing}).Row().English.Advice
	for _, symptom := range []cluster.ClientSymptom{
		cluster.SymptomDropped, cluster.SymptomNoListener, cluster.SymptomNoReturn, cluster.SymptomUnanswered, cluster.SymptomWrongSource,
	} {
		check := cluster.SpotCheck{Port: 443, Verdict: cluster.ClientsFailing, Symptom: symptom}
		s, r := pair(config.Service{Ports: []int{443}}, cluster.ServiceState{SpotChecks: []cluster.SpotCheck{check}}, cluster.ServiceState{})
		alarms := s.pathAlarms(r)
		if len(alarms) != 1 || alarms[0].Row().English.Advice == general || describeCause(alarms[0].Cause, "") == "" {
			t.Errorf("%s raises %+v, want one alarm with its own words and advice", symptom, alarms)
		}
	}
}

func TestStandbyIsHeldDownOnlyAfterAFailure(t *testing.T) {
	for neverFailed, want := range map[bool]control.Role{true: control.RoleStandby, false: control.RoleHeldDown} {
		s, r := pair(config.Service{}, cluster.ServiceState{}, cluster.ServiceState{NeverFailed: neverFailed})
		if got := s.service(r, nil).Roles["a2"]; got != want {
			t.Errorf("never failed is %t: the role is %s, want %s", neverFailed, got, want)
		}
	}
}
