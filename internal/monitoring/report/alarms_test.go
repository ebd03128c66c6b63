package report

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"rhid/announce"
	"rhid/announce/bgp"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/services"
)

// A service without an announcer raises an alarm within a second. A handover or a rank change does not.
func TestAlarmOfTooFewHolders(t *testing.T) {
	now := time.Now()
	for _, tt := range []struct {
		name         string
		short        time.Duration
		own          int
		others       status.Routed
		wanted       int
		code, detail string
	}{
		{"as many as should", time.Hour, 1, status.Routed{}, 1, "", ""},
		{"the rank changes", 300 * time.Millisecond, 0, status.Routed{}, 1, "", ""},
		{"nobody", time.Second, 0, status.Routed{}, 1, "no-holder",
			"no router has a route of any node: a: failed (check-down), b: unable to announce (no-router)"},
		{"another's is on its way", 2 * time.Second, 0, status.Routed{Sent: true}, 1, "", ""},
		{"another's does not arrive", 3 * time.Second, 0, status.Routed{Sent: true}, 1, "no-holder",
			"no router has a route of any node: a: failed (check-down), b: unable to announce (no-router)"},
		{"one is missing for a moment", time.Second, 1, status.Routed{}, 2, "", ""},
		{"one is missing", 3 * time.Second, 0, status.Routed{Nodes: 1}, 2, "few-holders",
			"1 of 2 nodes announce it: a: failed (check-down), b: unable to announce (no-router)"},
		{"drained everywhere", time.Hour, 0, status.Routed{}, 0, "", ""},
	} {
		r := &Service{
			Model: &model.Service{Name: "atm"}, Short: now.Add(-tt.short),
			Act: status.Act{Verdict: services.Announce}, Exported: status.Export{Places: tt.own},
			Plan: services.Decision{Wanted: tt.wanted, Candidates: []services.Candidate{
				{Node: "a", Fitness: services.Out, Reason: services.Reason{Code: services.CodeCheckDown}},
				{Node: "b", Fitness: services.Stuck, Reason: services.Reason{Code: services.CodeNoRouter}},
			}},
		}
		code := ""
		detail := ""
		if a := status.TooFew(r, tt.others, now); a != nil {
			code = a.Code
			detail = a.Detail
		}
		if code != tt.code || detail != tt.detail {
			t.Errorf("%s: %s %q, want %s %q", tt.name, code, detail, tt.code, tt.detail)
		}
	}
}

// A VIP that another program keeps removing raises an alarm from the third repair until ten minutes after the last.
func TestRepeatedRepairsRaiseAlarm(t *testing.T) {
	now := time.Now()
	for _, tt := range []struct {
		count  int
		ago    time.Duration
		alarms string
	}{
		{0, 0, "[]"},
		{2, time.Second, "[]"},
		{3, time.Second, "[lost-again 10.255.0.10/32 address lost-again 10.255.0.10/32 kernel]"},
		{9, 10 * time.Minute, "[lost-again 10.255.0.10/32 address lost-again 10.255.0.10/32 kernel]"},
		{9, 10*time.Minute + 1, "[]"},
	} {
		st := announce.RouteStatus{Wanted: true, Here: true, Repairs: &announce.Repairs{Count: tt.count, What: "gone", Lost: now.Add(-tt.ago)}}
		v := announce.VIPStatus{Prefix: netip.MustParsePrefix("10.255.0.10/32"), Local: st,
			Routes: map[string]announce.RouteStatus{model.ViaKernel: st}}
		var got []string
		for _, a := range vipAlarms(v, now, 0, 0) {
			got = append(got, a.Code+" "+a.What)
		}
		if fmt.Sprint(got) != tt.alarms {
			t.Errorf("%d repairs, the last %v ago: %v, want %s", tt.count, tt.ago, got, tt.alarms)
		}
	}
}

// An undrain right after a drain waits for kernel.spacing, which is no fault.
func TestChangeThatWaitsForTheSpacingIsNoAlarm(t *testing.T) {
	const spacing = 5100 * time.Millisecond
	now := time.Now()
	for ago, want := range map[time.Duration]int{spacing: 0, spacing + AlarmAfter: 1} {
		routes := map[string]announce.RouteStatus{model.ViaKernel: {Wanted: true, Differs: now.Add(-ago)}}
		if got := vipAlarms(announce.VIPStatus{Routes: routes}, now, 0, spacing); len(got) != want {
			t.Errorf("after %v: got the alarms %+v, want %d", ago, got, want)
		}
	}
}

// A planned withdrawal raises no alarm before the router's next keepalive, which is what confirms it.
func TestWithdrawThatWaitsForAKeepaliveIsNoAlarm(t *testing.T) {
	now := time.Now()
	alarms := func(wanted bool, ago time.Duration) int {
		st := announce.RouteStatus{Wanted: wanted, Differs: now.Add(-ago)}
		s := Snapshot{Now: now, Neighbours: []bgp.NeighbourStatus{{HoldSeconds: 90}}}
		return len(vipAlarms(announce.VIPStatus{Routes: map[string]announce.RouteStatus{model.ViaBGP: st}}, now, s.keepalive(), 0))
	}
	got := []int{alarms(false, 30*time.Second), alarms(false, 33*time.Second), alarms(true, 2*time.Second), alarms(true, 3*time.Second)}
	if want := []int{0, 1, 0, 1}; !slices.Equal(got, want) {
		t.Errorf("alarms %v, want %v", got, want)
	}
}

// An OSPF daemon on the host without read-back raises an alarm.
func TestMissingReadbackRaisesAlarm(t *testing.T) {
	var got []string
	for _, a := range (&Snapshot{Unread: []string{"bird", "frr"}}).hostAlarms() {
		got = append(got, a.Code+" "+a.What)
	}
	if want := "[readback-off bird readback-off frr]"; fmt.Sprint(got) != want {
		t.Errorf("%v, want %s", got, want)
	}
}
