package cli

import (
	"strings"
	"testing"

	"rhid/internal/api/control"
)

func TestFailedNodeIsNoReadyStandby(t *testing.T) {
	atm := control.Service{
		Roles:     map[string]control.Role{"a2": control.RoleFailed, "b1": control.RoleStandby},
		Readiness: []control.Readiness{{Node: "a2", State: control.StandbyReady}, {Node: "b1", State: control.StandbyReady}},
	}
	var out strings.Builder
	printStandbys(page{Writer: &out}, []control.Service{atm}, false)
	if got := strings.TrimSpace(out.String()); got != "standbys: 1 of 1 ready" {
		t.Errorf("got %q", got)
	}
}
