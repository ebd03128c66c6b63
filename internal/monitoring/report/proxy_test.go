package report

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/control"
)

func TestDeadProxyIsOneFault(t *testing.T) {
	states := map[string]cluster.ServiceState{"atm": {ProxyDown: true}, "pos": {ProxyDown: true}, "web": {ProxyDown: true}, "dns": {}}
	s := &Snapshot{}
	s.View = &cluster.View{Nodes: []cluster.NodeView{
		{Name: "a", Liveness: cluster.Alive, State: &cluster.State{Services: states}},
		{Name: "b", Liveness: cluster.Alive, State: &cluster.State{}},
	}}
	var alarms []control.Alarm
	for _, what := range []string{"web@a", "atm@a", "pos@a", "dns@a", "web@b"} {
		service, node, _ := strings.Cut(what, "@")
		alarms = append(alarms, control.Alarm{
			Code: control.AlarmCannotServe, What: what, Service: service, AffectedNode: node,
		})
	}
	alarms = append(alarms, control.Alarm{Code: control.AlarmNoStandby, What: "pos", Service: "pos"})
	s.blameProxies(alarms)
	control.LinkAlarms(alarms, "b")
	var got []string
	for _, g := range control.GroupAlarms(alarms, "b") {
		line := g.Title()
		for _, follower := range g.Followers {
			line += " < " + follower.Title()
		}
		if strings.Contains(g.FullAdvice(), "systemctl status haproxy") {
			line += ": HAProxy"
		}
		got = append(got, line)
	}
	if diff := cmp.Diff([]string{"atm@a < web@a < pos@a < pos: HAProxy", "dns@a", "web@b"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
