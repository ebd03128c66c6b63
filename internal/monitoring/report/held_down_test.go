package report

import (
	"testing"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/services"
)

func TestOnlyALastingHoldDownIsListed(t *testing.T) {
	for name, tt := range map[string]struct {
		code              services.Code
		manual, preferred bool
		isListed          bool
	}{
		"damped":                    {code: services.CodeDamped, isListed: true},
		"lost socket":               {code: services.CodeDegraded, preferred: true, isListed: true},
		"ordinary hold-down":        {code: services.CodeFailback, preferred: true},
		"manual fail-back":          {code: services.CodeFailback, manual: true, preferred: true, isListed: true},
		"manual, nothing to return": {code: services.CodeFailback, manual: true},
		"blocked":                   {code: services.CodeBlocked},
	} {
		_, r := pair(config.Service{}, cluster.ServiceState{}, cluster.ServiceState{})
		r.Plan.Candidates[1].Reason = services.Reason{Code: tt.code, Evidence: "why; a1 is active", Brief: "why"}
		if tt.manual {
			r.Model.Rules.Failback = services.FailbackManual
		}
		if tt.preferred {
			r.Plan.Candidates[0].Place = 1
		}
		got := heldDown(r)
		if (len(got) == 1) != tt.isListed {
			t.Errorf("%s: got %+v", name, got)
		} else if tt.isListed && (got[0].Node != "a2" || got[0].Reason.Evidence != "why" || got[0].Preferred != tt.preferred) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
