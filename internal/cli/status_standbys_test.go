package cli

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/services"
)

// fourByFour returns a cluster in which a1 announces four services, and three standbys are ready for each.
// The arguments say what has become of some of the standbys.
func fourByFour(states map[string]string) *control.Status {
	status := &control.Status{Node: "a1", Cluster: &control.Cluster{}}
	for _, node := range []string{"a1", "a2", "b1", "b2"} {
		liveness := "alive"
		if state := states[node]; state == "dead" || state == "left" {
			liveness = state
		}
		status.Cluster.Nodes = append(status.Cluster.Nodes, control.Node{Name: node, Liveness: liveness})
	}
	for _, name := range []string{"atm", "pos", "counter", "esign"} {
		s := activeOn("a1", control.PathReached, "a1")
		s.Name = name
		s.StandbysConfigured = 3
		s.StandbysProbed = true
		s.Roles = map[string]control.Role{"a1": control.RoleActive}
		for _, node := range []string{"a2", "b1", "b2"} {
			addStandby(status, &s, node, states[node])
		}
		status.Services = append(status.Services, s)
	}
	return status
}

func addStandby(status *control.Status, s *control.Service, node, state string) {
	probed := control.Readiness{Node: node, State: control.StandbyReady}
	s.Roles[node] = control.RoleStandby
	switch state {
	case "dead":
		s.Roles[node] = control.RoleFailed
		return
	case "left":
		s.Roles[node] = control.RoleDrained
		return
	case "backup":
		s.Roles[node] = control.RoleActive
		return
	case "no-router", "stepped-down":
		s.Roles[node] = control.RoleFailed
		fallthrough
	case "starting":
		status.Obstacles = append(status.Obstacles, control.Obstacle{Service: s.Name, Node: node, Reason: services.Reason{Evidence: state}})
	case "stopping", "maintenance":
		s.Roles[node] = control.RoleDrained
		why := services.Reason{Code: services.Code(state)}
		status.OutOfService = append(status.OutOfService, control.Obstacle{Service: s.Name, Node: node, Reason: why})
	case "drained", "held down":
		s.Roles[node] = control.Role(state)
	case "blocked":
		probed.State = control.StandbyBlocked
		probed.Detail = "its firewall drops"
	case "pending", "host-firewall", "no-peer":
		probed.State = control.StandbyUntested
		probed.Reason = state
		probed.Detail = state
	}
	s.Readiness = append(s.Readiness, probed)
}

func TestStandbysAreCountedAgainstTheFile(t *testing.T) {
	type nodes = map[string]string
	for _, tt := range []struct {
		states nodes
		want   string
		unable string // what keeps --wait from succeeding
	}{
		{nil, "12 of 12 ready", ""},
		{nodes{"a2": "held down"}, "12 of 12 ready", ""},
		{nodes{"a2": "dead"}, "8 of 12 ready; down: a2", "(down): the node does not respond"},
		{nodes{"a2": "left"}, "8 of 12 ready; stopped: a2", "(stopped): its daemon was stopped"},
		{nodes{"a2": "no-router"}, "8 of 12 ready; failed: a2", "(failed): no-router"},
		{nodes{"a2": "stepped-down"}, "8 of 12 ready; failed: a2", "(failed): stepped-down"},
		{nodes{"a2": "starting"}, "8 of 12 ready; failed: a2", "(failed): starting"},
		{nodes{"a2": "drained"}, "8 of 12 ready; drained: a2", "(drained): it is drained"},
		{nodes{"a2": "stopping"}, "8 of 12 ready; stopping: a2", "(stopping): its daemon is being stopped"},
		{nodes{"a2": "maintenance"}, "8 of 12 ready; maintenance: a2", "(maintenance): the maintenance file of a health check exists"},
		{nodes{"a2": "blocked"}, "8 of 12 ready; blocked: a2", "(blocked): its firewall drops"},
		{nodes{"a2": "backup"}, "8 of 12 ready; announcing: a2", "(announcing): it is not elected, but still has a route"},
		{nodes{"a2": "pending"}, "8 of 12 ready; untested: a2", "(untested): pending"},
		{nodes{"a2": "host-firewall"}, "8 of 12 ready; untested: a2", "(untested): host-firewall"},
		{nodes{"a2": "no-peer"}, "8 of 12 ready; untested: a2", ""},
		{nodes{"a2": "dead", "b1": "dead", "b2": "dead"}, "0 of 12 ready; down: a2, b1, b2", "(down): the node does not respond"},
	} {
		status := fourByFour(tt.states)
		var out strings.Builder
		printStandbys(page{Writer: &out}, status, false)
		if got := strings.TrimSuffix(strings.TrimSpace(out.String()), "; see rhid status standbys"); got != "standbys: "+tt.want {
			t.Errorf("%v: got %q, want %q", tt.states, got, tt.want)
		}
		count := countStandbys(status, isProbed)
		got, _, _ := strings.Cut(strings.Join(count.unable(), "\n"), "\n")
		if strings.TrimPrefix(got, "a2 is not ready for atm, pos, counter, esign ") != tt.unable {
			t.Errorf("%v: --wait waits for %q, want %q", tt.states, got, tt.unable)
		}
	}
}

// statusSequence answers each request with the next status, and then repeats the last.
type statusSequence struct {
	control.Source

	all      []*control.Status
	requests atomic.Int32
}

func (s *statusSequence) Status(context.Context) (control.Status, error) {
	return *s.all[min(int(s.requests.Add(1)), len(s.all))-1], nil
}

func TestWaitForStandbysDistrustsAnEarlierResult(t *testing.T) {
	ready, broken := fourByFour(nil), fourByFour(map[string]string{"a2": "blocked"})
	for name, tt := range map[string]struct {
		all           []*control.Status
		limit, retest time.Duration
		fails         bool
		end           string
	}{
		"repaired": {[]*control.Status{broken, ready}, time.Minute, 0, false, "standbys: 12 of 12 ready\n"},
		"broken by the last change": {
			[]*control.Status{ready, broken}, time.Second, time.Hour, true, "esign (blocked): its firewall drops\n",
		},
	} {
		var out strings.Builder
		cmd := withSocketFlag(new(cobra.Command))
		cmd.SetContext(t.Context())
		cmd.SetOut(&out)
		cmd.SetErr(&out)
		if err := cmd.ParseFlags([]string{"--socket", serving(t, &statusSequence{all: tt.all})}); err != nil {
			t.Fatal(err)
		}
		if err := awaitStandbys(cmd, tt.limit, tt.retest); (err != nil) != tt.fails || !strings.Contains(out.String(), tt.end) {
			t.Errorf("%s: %v\n%s", name, err, &out)
		}
	}
}
