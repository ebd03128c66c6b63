package health

import (
	"testing"

	"rhid/checks"
	"rhid/internal/config"
	"rhid/services"
)

// TestHealthOf: what the checks say together, and what that means for the
// service here.
func TestHealthOf(t *testing.T) {
	pool := &config.Servers{}
	tests := []struct {
		name     string
		out      checks.Outcome
		degraded string
		servers  *config.Servers
		health   services.Health
		code     services.Code
	}{
		{"up", checks.Outcome{State: checks.Up}, "alarm", nil, services.HealthUp, services.CodeHealthy},
		{"degraded, which is only an alarm", checks.Outcome{State: checks.Up, Degraded: true}, "alarm", nil,
			services.HealthUp, services.CodeHealthy},
		{"degraded, and others come first", checks.Outcome{State: checks.Up, Degraded: true}, "standby", nil,
			services.HealthLimited, services.CodeDegraded},
		{"degraded, and that is as good as down", checks.Outcome{State: checks.Up, Degraded: true}, "down", nil,
			services.HealthDown, services.CodeDegraded},
		{"down", checks.Outcome{State: checks.Down}, "alarm", nil, services.HealthDown, services.CodeCheckDown},
		{"pool down", checks.Outcome{State: checks.Down}, "alarm", pool, services.HealthDown, services.CodePoolDown},
		{"maintenance", checks.Outcome{State: checks.Down, Maintenance: true}, "alarm", pool, services.HealthLimited, services.CodeMaintenance},
		{"not known yet", checks.Outcome{}, "alarm", nil, services.HealthUnknown, services.CodeNotChecked},
		{"all abstain", checks.Outcome{State: checks.Abstains}, "alarm", nil, services.HealthUnknown, services.CodeNotChecked},
	}
	for _, tt := range tests {
		conf := &config.Service{Degraded: tt.degraded, Servers: tt.servers}
		if h, code := healthOf(conf, &tt.out); h != tt.health || code != tt.code {
			t.Errorf("%s: health %d, %s; want %d, %s", tt.name, h, code, tt.health, tt.code)
		}
	}
}

func TestProxyIsDownOnlyIfItDoesNotAnswer(t *testing.T) {
	const haproxy = "check: {type: haproxy, socket: /run/haproxy-rhid.sock, backend: atm}"
	for _, tt := range []struct {
		check string
		cause checks.Cause
		want  bool
	}{
		{haproxy, checks.CauseRefused, true},
		{haproxy, checks.CauseTimeout, true},
		{haproxy, checks.CauseAnswer, false}, // It says that its servers are down.
		{oneCheck, checks.CauseRefused, false},
		{`check: {type: haproxy, address: "10.9.0.1:8404", backend: atm}`, checks.CauseRefused, false},
	} {
		f := newFixture(t, tt.check, "")
		f.apply(f.v.Model.Members[0], checks.Event{State: checks.Down, Result: checks.Result{Cause: tt.cause}})
		f.Update()
		expect(t, tt.check+", "+string(tt.cause), f.IsProxyDown(), tt.want)
	}
}
