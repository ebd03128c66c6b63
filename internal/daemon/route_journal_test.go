package daemon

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
	"rhid/services"
)

// Sixty VIPs of a service are announced and withdrawn one by one. The journal has one event for each direction.
func TestOneEventForTheRoutesOfAService(t *testing.T) {
	j := newRouteJournal(newEvents(slog.New(slog.DiscardHandler), "a", nil), func(string, time.Time) {})
	const vips = 60
	each := func(wanted bool, state announce.PlaceState) {
		for i := range vips {
			p := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 255, 0, byte(i)}), 32)
			status := announce.VIPStatus{Prefix: p, Service: "atm", Routes: map[string]announce.RouteStatus{
				model.ViaBGP: {Wanted: wanted, Here: wanted, Places: []announce.Place{{Name: "tor", State: state}}},
			}}
			j.update(map[netip.Prefix]announce.VIPStatus{p: status}, time.Now())
		}
	}
	each(true, announce.Pending) // the announcer lists all VIPs from the first Set on
	each(true, announce.Present)
	each(true, announce.Present) // read again
	each(false, announce.Gone)
	each(true, announce.Refused)
	var got []string
	for _, e := range j.journal.events {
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

// A single node must not report its route as stuck after handover_timeout while the router has it.
func TestSingleNodeRouteIsNotStuck(t *testing.T) {
	r := newRig(t)
	r.write(svc("a", vipA, listen(t, "").Addr().String()))
	r.edit("cluster: {", "cluster: {handover_timeout: 100ms, ")
	r.start()
	r.routes(vipA)
	<-time.After(2 * tick) // nothing may happen
	r.until("it is ready", func(s control.Status) bool { return s.Services[0].Fitness == services.Ready })
}
