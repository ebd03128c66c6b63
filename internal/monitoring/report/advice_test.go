package report

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/services"
)

func tested(finding cluster.StandbyFinding) *cluster.Readiness {
	return &cluster.Readiness{Ports: []cluster.PortTest{{Finding: finding}}}
}

func TestAdviceFollowsTheEvidence(t *testing.T) {
	type state = cluster.ServiceState
	vip := netip.MustParsePrefix("10.255.0.10/32")
	clients := func(verdict cluster.ClientVerdict, working int) state {
		return state{Clients: []cluster.ClientEvidence{{VIP: vip, Port: 443, Verdict: verdict, Attempts: 9, Working: working}}}
	}
	standby := func(finding cluster.StandbyFinding) state {
		filtered := cluster.Path{Service: cluster.ServiceLost, Port: 443, Filtered: true}
		return state{Fitness: services.Ready, Readiness: tested(finding), Paths: []cluster.Path{filtered}}
	}
	steppedDown := state{Readiness: tested(cluster.StandbyDrops),
		Code: services.CodeSteppedDown}
	closed := state{SpotChecks: []cluster.SpotCheck{{Port: 443, Symptom: cluster.SymptomNoListener}}}
	for name, tt := range map[string]struct {
		active, other state
		inOutage      bool
		want          []string // the code and the cause of each alarm
		says, omits   string   // in the details and the advice
	}{
		"every standby drops the port too": {
			active: clients(cluster.ClientsFailing, 6), other: standby(cluster.StandbyDrops),
			want: []string{"clients-failing every-firewall"}, says: "the standby probe is dropped too at a2", omits: "listener",
		},
		"a standby accepts": {
			active: clients(cluster.ClientsFailing, 6), other: standby(cluster.StandbyAccepts),
			want: []string{"clients-failing "}, says: "0 of 9", omits: "standby probe",
		},
		"a host's firewall has just been left": {
			active: state{Readiness: tested(cluster.StandbyAccepts)}, other: steppedDown, inOutage: true,
			want: []string{"stepped-down host-firewall", "vip-unreachable host-firewall"}, says: "nft list ruleset", omits: "router",
		},
		"only probes have shown the host's fault": {
			active: state{Readiness: tested(cluster.StandbyAccepts)}, other: steppedDown, inOutage: true,
			want: []string{"stepped-down host-firewall", "vip-unreachable host-firewall"},
			says: "new connections fail there", omits: "clients have failed",
		},
		"an allow list drops every standby probe": {
			active: state{Readiness: tested(cluster.StandbyDrops)}, other: steppedDown,
			want: []string{"stepped-down "}, says: "routers", omits: "nft",
		},
		"nothing listens, and no client comes": {
			active: closed, other: standby(cluster.StandbyNoListener),
			want: []string{"port-refused "}, says: "nothing listens on port 443 of 10.255.0.10/32 at a1, a2", omits: "firewall",
		},
		"a full queue beside working terminals": {
			active: clients(cluster.ClientsOverloaded, 6), want: []string{"proxy-full full"}, says: "connection limit", omits: "hung",
		},
		"a full queue beside silent terminals": {
			active: clients(cluster.ClientsOverloaded, 0), want: []string{"proxy-full "}, says: "`haproxy` check", omits: "still works, so",
		},
	} {
		s, r := pair(config.Service{Ports: []int{443}}, tt.active, tt.other)
		r.FilteredSince = time.Unix(1e9, 0)
		r.SteppedDownSince = r.FilteredSince
		if tt.inOutage {
			r.Unreachable = r.FilteredSince
		}
		var got []string
		var text string
		for _, a := range s.pathAlarms(r) {
			got = append(got, a.Code+" "+string(a.Cause))
			text += a.Detail + " | " + a.Row().English.Advice + "\n"
		}
		if !cmp.Equal(tt.want, got) || !strings.Contains(text, tt.says) || strings.Contains(text, tt.omits) {
			t.Errorf("%s: got %q, want %q with %q and without %q:\n%s", name, got, tt.want, tt.says, tt.omits, text)
		}
	}
}

func TestOnlyACheckThatRulesOutAHangCallsAServerFull(t *testing.T) {
	for want, checks := range map[alarm.Cause]map[string]Check{
		"":              {"tcp": {Full: true, MayHang: true}},
		alarm.CauseFull: {"tcp": {Full: true, MayHang: true}, "haproxy": {Full: true}},
	} {
		s, r := pair(config.Service{}, cluster.ServiceState{}, cluster.ServiceState{})
		r.Model.Members = []string{"tcp", "haproxy"}
		r.Act.Verdict = services.Announce
		r.Degraded = time.Unix(1e9, 0)
		s.Services = []Service{*r}
		s.Checks = checks
		if got := s.addFullServers(nil); len(got) != 1 || got[0].Cause != want {
			t.Errorf("got %+v, want one alarm with the cause %q", got, want)
		}
	}
}

func TestLostSiteIsNamed(t *testing.T) {
	for dead, want := range map[string][]string{
		"a1 a2": {"no-holder site-lost", "node-dead site-lost", "node-dead site-lost"},
		"a1 b2": {"no-holder ", "isolated "},
	} {
		s, r := pair(config.Service{}, cluster.ServiceState{}, cluster.ServiceState{})
		s.Services = []Service{*r}
		s.Model = &model.Model{Self: config.Node{Name: "b1"}, Config: &config.Config{}}
		s.View = &cluster.View{Certainty: cluster.Isolated}
		for name := range strings.FieldsSeq(dead) {
			s.View.Nodes = append(s.View.Nodes, cluster.NodeView{Name: name, Site: name[:1], Liveness: cluster.Dead})
		}
		alarms := append([]control.Alarm{r.Alarm(control.AlarmNoHolder, time.Time{}, "")}, s.clusterAlarms()...)
		s.blameLostSites(alarms)
		control.LinkAlarms(alarms, "b1")
		var leading []string
		for _, a := range alarms {
			if a.Follows == "" {
				leading = append(leading, fmt.Sprint(a.Code, " ", a.Cause))
			}
			if a.Cause == alarm.CauseSiteLost && !strings.HasPrefix(a.Detail, "site a is lost") {
				t.Errorf("%s says %q", a.Code, a.Detail)
			}
		}
		if diff := cmp.Diff(want, leading); diff != "" {
			t.Errorf("%s are dead (-want +got):\n%s", dead, diff)
		}
	}
}

func TestSummaryNamesEverySiteThatFails(t *testing.T) {
	for other, want := range map[control.ServiceState]string{
		control.StateDown:       "port 443 is unreachable from every site",
		control.StateUp:         "port 443 is unreachable from fra",
		control.StateUnverified: "port 443 is unreachable from fra, and not shown to work from any other site",
	} {
		all := []control.Evidence{
			{Port: 443, Site: "fra", State: control.StateDown, Basis: control.BasisProbesLost}, {Port: 443, Site: "ams", State: other},
		}
		if got := summarise(&all[0], all); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
