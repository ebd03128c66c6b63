package recording

import (
	"fmt"
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/announce"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
)

// Sixty VIPs of a service are announced and withdrawn one by one. The journal has one event for each direction.
func TestOneEventForTheRoutesOfAService(t *testing.T) {
	var events []control.Event
	j := NewRouteRecorder(func(_ slog.Level, e control.Event) { events = append(events, e) }, func(string, time.Time) {})
	const vips = 60
	each := func(wanted bool, state announce.PlaceState) {
		for i := range vips {
			p := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 255, 0, byte(i)}), 32)
			status := announce.VIPStatus{Prefix: p, Service: "atm", Routes: map[string]announce.RouteStatus{
				model.ViaBGP: {Wanted: wanted, Here: wanted, Places: []announce.Place{{Name: "tor", State: state}}},
			}}
			j.Update(map[netip.Prefix]announce.VIPStatus{p: status}, time.Now())
		}
	}
	each(true, announce.Pending) // the announcer lists all VIPs from the first Set on
	each(true, announce.Present)
	each(true, announce.Present) // read again
	each(false, announce.Gone)
	each(true, announce.Refused)
	var got []string
	for _, e := range events {
		got = append(got, fmt.Sprintf("%s %s %s: %s", e.Kind, e.Subject, e.What, e.Detail))
	}
	want := []string{
		"route atm bgp announced: 10.255.0.0/32 and 59 more: tor present",
		"route atm bgp withdrawn: 10.255.0.0/32 and 59 more: tor gone",
		"route atm at tor refused: 10.255.0.0/32: ",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
}
