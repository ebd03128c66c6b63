package haproxy

import (
	"strings"
	"testing"
	"time"

	"rhid/checks"
)

func TestRosterFollowsAServer(t *testing.T) {
	const header = "# pxname,svname,status,act,weight,uweight,check_status,stot,hrsp_2xx,hrsp_5xx,econ,eresp\n"
	var roster serverRoster
	start := time.Unix(1000, 0)
	var last *checks.ProxyServers
	for second, step := range []struct {
		row                 string
		state               checks.ServerState
		downSince           int // the second; 0 for none
		lacksActive, isSame bool
	}{
		{row: "UP,1,1,1,L4OK", state: checks.ServerUp},
		{row: "UP,1,1,1,L4OK", state: checks.ServerUp, isSame: true},
		{row: "DOWN,1,1,1,L4CON", state: checks.ServerDown, downSince: 2, lacksActive: true},
		{row: "UP 1/4,1,1,1,INI", state: checks.ServerUnchecked, downSince: 2},
		{row: "DOWN,1,1,1,L4CON", state: checks.ServerDown, downSince: 2, lacksActive: true},
		{row: "DOWN,1,0,0,L4CON", state: checks.ServerDraining, lacksActive: true},
		{row: "DRAIN,1,1,1,L4OK", state: checks.ServerDraining, lacksActive: true},
		{row: "MAINT,1,1,1,", state: checks.ServerMaintenance, lacksActive: true},
	} {
		b, err := readBackendStats(strings.NewReader(header+"atm,one,"+step.row+",0,,,0,0\n"), "atm", "")
		if err != nil {
			t.Fatal(err)
		}
		got := roster.update([]portBackend{{backendStats: b, name: "atm"}}, "", start.Add(time.Duration(second)*time.Second))
		var since time.Time
		if step.downSince > 0 {
			since = start.Add(time.Duration(step.downSince) * time.Second)
		}
		server := got.List[0]
		if server.State != step.state || !server.DownSince.Equal(since) || got.LacksActive != step.lacksActive || (got == last) != step.isSame {
			t.Errorf("second %d, %s: %+v", second, step.row, got)
		}
		last = got
	}
}
