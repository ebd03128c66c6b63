package report

import (
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/services"
)

func TestReportsSayWhatWasSeenOfTheClients(t *testing.T) {
	vip := netip.MustParsePrefix("10.255.0.10/32")
	seen := func(verdict cluster.ClientVerdict, completed, attempts int) []cluster.ClientEvidence {
		return []cluster.ClientEvidence{
			{VIP: vip, Port: 8583, Verdict: verdict, Seconds: 2, Attempts: attempts, Completed: completed, Working: 6},
		}
	}
	lost := cluster.Path{VIP: vip, Nodes: []string{"a1"}, Service: cluster.ServiceLost, Port: 8583, Filtered: true}
	const rare = "; while this warning stands, rare failures of clients neither move the service nor page"
	works := cluster.Path{VIP: vip, Nodes: []string{"a1"}, Service: cluster.ServiceVerified}
	for name, tt := range map[string]struct {
		active   cluster.ServiceState
		probe    cluster.Path
		alarms   []string
		verified control.Verification
	}{
		"at rest":           {cluster.ServiceState{}, works, nil, control.ServiceVerified},
		"no probe tests it": {cluster.ServiceState{Unprobed: true}, works, nil, control.RouteVerified},
		"failing, although another member answers": {
			cluster.ServiceState{Clients: seen(cluster.ClientsFailing, 0, 14)}, works,
			[]string{"critical clients-failing atm@a1: at a1, 10.255.0.10/32, port 8583: 0 of 14 new connections completed in 2 s; 6 old ones work"},
			control.RouteVerified,
		},
		"full": {
			cluster.ServiceState{Clients: seen(cluster.ClientsOverloaded, 0, 40)}, lost,
			[]string{"critical proxy-full atm@a1: at a1, 10.255.0.10/32, port 8583: 0 of 40 new connections completed in 2 s; " +
				"6 old ones work; the accept queue is full"},
			control.RouteVerified,
		},
		"served": {
			cluster.ServiceState{Clients: seen(cluster.ClientsServed, 40, 40)}, lost,
			[]string{"warning probes-filtered atm: clients are served at a1 (port 8583: 40 of 40 new connections completed in 2 s; " +
				"6 old ones work), but probes are lost, probably to a filter: port 8583 of 10.255.0.10/32 from a2" + rare},
			control.RouteVerified,
		},
		"served earlier": {
			cluster.ServiceState{Clients: seen(cluster.ClientsServed, 0, 1)}, lost,
			[]string{"warning probes-filtered atm: clients were served at a1 earlier (now port 8583: 0 of 1 new connections completed in 2 s; " +
				"6 old ones work), but probes are lost, probably to a filter: port 8583 of 10.255.0.10/32 from a2" + rare},
			control.RouteVerified,
		},
		"unknown, although attempts fail": {
			cluster.ServiceState{Clients: seen(cluster.ClientsUnknown, 0, 38)}, lost,
			[]string{"warning probes-filtered atm: some clients fail at a1 (port 8583: 0 of 38 new connections completed in 2 s; " +
				"6 old ones work), but nothing shows that a move would help them; " +
				"probes are lost, probably to a filter: port 8583 of 10.255.0.10/32 from a2"},
			control.RouteVerified,
		},
		"a rare client has failed": {
			cluster.ServiceState{Clients: seen(cluster.ClientsFailing, 0, 0)}, works,
			[]string{"critical clients-failing atm@a1: at a1, 10.255.0.10/32, the last client that tried has failed " +
				"(port 8583: no new connection in 2 s; 6 old ones work)"},
			control.RouteVerified,
		},
		"unknown": {
			cluster.ServiceState{Clients: seen(cluster.ClientsUnknown, 0, 0)}, lost,
			[]string{"warning probes-filtered atm: no client has failed at a1 (port 8583: no new connection in 2 s; 6 old ones work), " +
				"so it stays until one does; probes are lost, probably to a filter or a closed port: port 8583 of 10.255.0.10/32 from a2"},
			control.RouteVerified,
		},
	} {
		node := func(name string, state cluster.ServiceState) cluster.NodeView {
			services := map[string]cluster.ServiceState{"atm": state}
			return cluster.NodeView{Name: name, Site: "a", Liveness: cluster.Alive, State: &cluster.State{Services: services}}
		}
		s := Snapshot{View: &cluster.View{Nodes: []cluster.NodeView{
			node("a1", tt.active), node("a2", cluster.ServiceState{Paths: []cluster.Path{tt.probe}}),
		}}}
		r := &Service{Model: &model.Service{Name: "atm", Conf: &config.Service{VIPs: []netip.Prefix{vip}}}}
		var alarms []string
		for _, a := range s.pathAlarms(r) {
			alarms = append(alarms, control.Severity(a.Code)+" "+a.Code+" "+a.What+": "+a.Detail)
		}
		if diff := cmp.Diff(tt.alarms, alarms); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		if got := verifiedPaths(&s, r.Model, vip, 8583).Verification(); got != tt.verified {
			t.Errorf("%s: verified is %s, want %s", name, got, tt.verified)
		}
	}
}

func TestBlindWatchRaisesAnAlarm(t *testing.T) {
	s := Snapshot{Model: &model.Model{Self: config.Node{Name: "a1"}}, WatchFault: control.Condition{Detail: "socket: permission denied"}}
	if alarms := s.hostAlarms(); len(alarms) != 1 || alarms[0].Code != control.AlarmClientWatch || alarms[0].What != "a1" {
		t.Errorf("alarms %+v, want client-watch-off for a1", alarms)
	}
}

func TestSteppedDownAlarmKeepsTheWholeEvidence(t *testing.T) {
	const cause = "10.255.0.10/32 failed here (port 8583: 0 of 14 new connections completed in 2 s; 6 old ones work)"
	var state cluster.ServiceState
	state.Reason = services.Reason{Code: services.CodeSteppedDown, Evidence: cause + "; check is up"}
	got := failedMoveAlarms(&Service{Model: &model.Service{Name: "atm", Conf: &config.Service{}}}, "a1", &state, nil)[0].Detail
	if want := "a1 is only a last resort: " + cause + "; after the repair, run rhid failback"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestGossipAndJSONAgreeOnWhatAnOutageIs(t *testing.T) {
	for _, verdict := range []cluster.ClientVerdict{
		cluster.ClientsServed, cluster.ClientsFailing, cluster.ClientsOverloaded, cluster.ClientsUnknown, cluster.ClientsCutOff,
	} {
		inGossip := cluster.ClientEvidence{Verdict: verdict}.IsOutage()
		if inJSON := (control.Clients{Verdict: string(verdict)}).IsOutage(); inJSON != inGossip {
			t.Errorf("%s: an outage in JSON: %t, in gossip: %t", verdict, inJSON, inGossip)
		}
	}
}
