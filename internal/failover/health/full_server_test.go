package health

import (
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/config"
	"rhid/services"
)

func TestFullServerKeepsItsRouteWhateverDegradedSays(t *testing.T) {
	up := checks.Member{State: checks.Up}
	full := checks.Member{State: checks.Up, Degraded: true, OnlyFull: true}
	slow := checks.Member{State: checks.Up, Degraded: true}
	both := checks.Term{Op: checks.OpAll, Of: []checks.Term{{Check: "proxy"}, {Check: "other"}}}
	for _, tt := range []struct {
		name, degraded string
		other          checks.Member
		want           services.Health
	}{
		{"full", "standby", up, services.HealthUp},
		{"full", "down", up, services.HealthUp},
		{"full and slow", "standby", slow, services.HealthLimited},
		{"full and slow", "down", slow, services.HealthDown},
	} {
		members := map[string]checks.Member{"proxy": full, "other": tt.other}
		outcome := checks.NewComposition(both, checks.Pool{}).Judge(func(name string, _ int) checks.Member { return members[name] }, time.Time{})
		if got, _ := healthOf(&config.Service{Degraded: tt.degraded}, &outcome); got != tt.want || !outcome.Degraded {
			t.Errorf("%s, with degraded: %s: the health is %v, want %v; outcome %+v", tt.name, tt.degraded, got, tt.want, outcome)
		}
	}
}
