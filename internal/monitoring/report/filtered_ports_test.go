package report

import (
	"slices"
	"testing"

	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/config"
	"rhid/internal/config/model"
)

func TestProbesFilteredNamesTheDroppedPorts(t *testing.T) {
	reached := []string{"a1"}
	for name, tt := range map[string]struct {
		paths []cluster.Path
		cause alarm.Cause
		ports []int
	}{
		"path probes": {[]cluster.Path{{Service: cluster.ServiceVerified}}, "", nil},
		"one port": {
			[]cluster.Path{{Nodes: reached, Service: cluster.ServiceLost, Port: 80}}, alarm.CausePortsLost, []int{80},
		},
		"ports of two VIPs": {[]cluster.Path{
			{Nodes: reached, Service: cluster.ServiceLost, Port: 443, Unanswered: []uint16{443, 8443}},
			{Nodes: reached, Service: cluster.ServiceLost, Port: 80, Unanswered: []uint16{80, 443}},
		}, alarm.CausePortsLost, []int{80, 443, 8443}},
		"all probes": {[]cluster.Path{{Service: cluster.ServiceLost, Port: 80}}, "", []int{80}},
	} {
		state := &cluster.State{Services: map[string]cluster.ServiceState{"atm": {Paths: tt.paths}}}
		s := Snapshot{View: &cluster.View{Nodes: []cluster.NodeView{{Name: "a2", Liveness: cluster.Alive, State: state}}}}
		r := &Service{Model: &model.Service{Name: "atm", Conf: &config.Service{}}}
		got := s.filterAlarm(r, "", func(cluster.Path) bool { return true })
		if len(got) != 1 || got[0].Cause != tt.cause || !slices.Equal(got[0].Ports, tt.ports) {
			t.Errorf("%s: want the cause %q and the ports %v, got %+v", name, tt.cause, tt.ports, got)
		}
	}
}
