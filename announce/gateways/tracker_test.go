package gateways

import (
	"net/netip"
	"testing"
	"time"
)

func TestJudge(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	ago := func(seconds time.Duration) time.Time { return now.Add(-seconds * time.Second) }
	routers := [2]netip.Addr{netip.MustParseAddr("10.1.1.2"), netip.MustParseAddr("10.1.2.2")}
	for _, c := range []struct {
		name        string
		established [2]time.Time
		want        [2]state
	}{
		{"no session", [2]time.Time{}, [2]state{down, down}},
		{"a start", [2]time.Time{ago(3), ago(1)}, [2]state{up, up}},
		{"the end of the hold-down after a start", [2]time.Time{ago(31), ago(29)}, [2]state{up, up}},
		{"a router returns", [2]time.Time{ago(600), ago(29)}, [2]state{up, returning}},
		{"its hold-down ends", [2]time.Time{ago(600), ago(30)}, [2]state{up, up}},
		{"the other one fails meanwhile", [2]time.Time{{}, ago(1)}, [2]state{down, up}},
	} {
		states := judge([]Session{{routers[0], c.established[0]}, {routers[1], c.established[1]}}, now)
		if got := [2]state{states[routers[0]], states[routers[1]]}; got != c.want {
			t.Errorf("%s: states %v, want %v", c.name, got, c.want)
		}
	}
}
