package export

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

const (
	handoverTimeout = 10 * time.Second
	acceptTimeout   = 3 * time.Second
)

type statuses = map[netip.Prefix]announce.VIPStatus

func firstVIP() netip.Prefix  { return netip.MustParsePrefix("10.255.0.10/32") }
func secondVIP() netip.Prefix { return netip.MustParsePrefix("10.255.0.11/32") }
func ipv6VIP() netip.Prefix   { return netip.MustParsePrefix("2001:db8::10/128") }

// fixture is service atm, with one VIP over BGP, on node self. Its peers a and b are up, and it has the routers r1 and r2.
type fixture struct {
	Verifier

	v    *view.Service
	vips *Table
	conf *config.Service
	own  evidence.OwnRoute
}

func newFixture() *fixture {
	cfg := &config.Config{}
	cfg.Cluster.HandoverTimeout = handoverTimeout
	cfg.Stop.Timeout = 12 * time.Second
	cfg.BGP.AcceptTimeout = acceptTimeout
	node := &view.Node{Clock: timing.At(time.Unix(1e9, 0)), Model: &model.Model{Config: cfg, Self: config.Node{Name: "self"}}}
	node.Model.MinNeighbours = 1
	for _, name := range []string{"self", "a", "b"} {
		cfg.Nodes = append(cfg.Nodes, config.Node{Name: name})
		node.Model.Nodes = append(node.Model.Nodes, services.Node{Name: name})
		node.Cluster.Nodes = append(node.Cluster.Nodes, cluster.NodeView{Name: name, Liveness: cluster.Alive})
	}
	for _, name := range []string{"r1", "r2"} {
		node.Model.Routers = append(node.Model.Routers, &model.Router{Place: name, Conf: config.Router{Families: []string{"ipv4", "ipv6"}}})
	}
	conf := &config.Service{Name: "atm", VIPs: []netip.Prefix{firstVIP()}, Via: []string{model.ViaBGP}, Announcers: "1"}
	conf.VIP = &config.ServiceVIP{}
	v := &view.Service{Clock: node.Clock, Node: node, Name: "atm", Model: &model.Service{Conf: conf}}
	table := NewTable()
	return &fixture{Verifier: NewVerifier(v, table), v: v, vips: table, conf: conf}
}

func (f *fixture) advance(d time.Duration) {
	f.v.Clock = timing.At(f.v.Now.Add(d))
	f.v.Node.Clock = f.v.Clock
}

func (f *fixture) says(node string, state cluster.ServiceState) {
	f.v.Node.Peer(node).State = &cluster.State{Services: map[string]cluster.ServiceState{"atm": state}}
}

func (f *fixture) update() status.Export {
	f.Update(true, func(bool) evidence.OwnRoute { return f.own })
	return f.Summary
}

// readBack reports the first VIP's route, and returns the summary.
func (f *fixture) readBack(places ...announce.Place) status.Export {
	f.vips.Apply(firstVIP(), bgpRoute(places...))
	return f.update()
}

// bgpRoute returns a wanted route whose places are r1, r2 and so on.
func bgpRoute(places ...announce.Place) announce.VIPStatus {
	route := announce.RouteStatus{Wanted: true, Here: true}
	for i, place := range places {
		place.Name = fmt.Sprint("r", i+1)
		route.Places = append(route.Places, place)
	}
	return announce.VIPStatus{Service: "atm", Routes: map[string]announce.RouteStatus{model.ViaBGP: route}}
}

func at(state announce.PlaceState) announce.Place { return announce.Place{State: state} }
func confirmed() announce.Place                   { return at(announce.Present) }
func unconfirmed() announce.Place                 { return announce.Place{State: announce.Present, Why: "sent"} }
func filtered() announce.Place                    { return announce.Place{State: announce.Refused, Why: "filtered"} }

func active(fitness services.Fitness) cluster.ServiceState {
	return cluster.ServiceState{Fitness: fitness, Announcing: true, Places: 1}
}

func expect[T any](t *testing.T, what string, got, want T, options ...cmp.Option) {
	t.Helper()
	if diff := cmp.Diff(want, got, append(options, cmpopts.IgnoreUnexported(announce.RouteStatus{}),
		cmpopts.EquateComparable(netip.Prefix{}))...); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestChangesAreTakenOnce(t *testing.T) {
	table := NewTable()
	route := bgpRoute(confirmed())
	table.Apply(firstVIP(), route)
	table.Apply(secondVIP(), announce.VIPStatus{})
	expect(t, "changes", table.TakeChanges(), statuses{firstVIP(): route, secondVIP(): {}})
	expect(t, "again", table.TakeChanges(), nil)
	expect(t, "read back", table.ReadBack(firstVIP()), route)
	table.Apply(firstVIP(), announce.VIPStatus{Prefix: firstVIP()})
	expect(t, "removed", table.ReadBack(firstVIP()), announce.VIPStatus{})
}

func TestRemainingRoute(t *testing.T) {
	for name, tt := range map[string]struct {
		wanted bool
		state  announce.PlaceState
		want   string
	}{
		"wanted":  {true, announce.Pending, "10.255.0.10/32 in bgp: r1 pending"},
		"leaving": {false, announce.Leaving, "10.255.0.10/32 in bgp: r1 leaving"},
		"gone":    {false, announce.Gone, ""},
	} {
		table := NewTable()
		route := announce.RouteStatus{Wanted: tt.wanted, Places: []announce.Place{{Name: "r1", State: tt.state}}}
		table.Apply(firstVIP(), announce.VIPStatus{Service: "atm", Routes: map[string]announce.RouteStatus{model.ViaBGP: route}})
		expect(t, name, table.RemainingRoute(firstVIP()), tt.want)
	}
}

func TestBound(t *testing.T) {
	absent := announce.VIPStatus{Service: "atm"}
	local := announce.VIPStatus{Service: "atm", Local: announce.RouteStatus{Here: true}}
	leaving := announce.VIPStatus{Service: "atm", Local: announce.RouteStatus{Places: []announce.Place{at(announce.Leaving)}}}
	for name, tt := range map[string]struct {
		bind          string
		first, second announce.VIPStatus
		bound, known  bool
	}{
		"one is local":        {"", absent, local, true, true},
		"none is":             {"", absent, absent, false, true},
		"one is not reported": {"", announce.VIPStatus{}, absent, false, false},
		"one is leaving":      {"", absent, leaving, false, false},
		"rhid binds none":     {"never", absent, absent, true, true},
	} {
		f := newFixture()
		f.conf.VIPs = append(f.conf.VIPs, secondVIP())
		f.conf.VIP.Bind = tt.bind
		f.vips.Apply(firstVIP(), tt.first)
		f.vips.Apply(secondVIP(), tt.second)
		bound, known := f.vips.Bound(f.v.Model)
		expect(t, name, []bool{bound, known}, []bool{tt.bound, tt.known})
	}
}

func TestHasRouteLooksAtTheBackendsOfTheService(t *testing.T) {
	f := newFixture()
	f.readBack(confirmed())
	expect(t, "bgp", f.vips.HasRoute(f.v.Model), true)
	f.conf.Via = []string{model.ViaKernel}
	expect(t, "kernel", f.vips.HasRoute(f.v.Model), false)
}

func TestSummaryOfOneVIP(t *testing.T) {
	type places = []announce.Place
	const where, why = "10.255.0.10/32 at r2", "10.255.0.10/32 at r2: filtered"
	for name, tt := range map[string]struct {
		minNeighbours int
		places        places
		want          status.Export
	}{
		"no router":    {1, nil, status.Export{}},
		"pending":      {1, places{at(announce.Pending)}, status.Export{Of: 1}},
		"sent":         {1, places{at(announce.Sent)}, status.Export{Of: 1, Sent: true}},
		"unconfirmed":  {1, places{unconfirmed()}, status.Export{All: true, Places: 1, Of: 1}},
		"host aside":   {1, places{{State: announce.Present, Host: true}, at(announce.Pending)}, status.Export{Of: 1}},
		"one suffices": {1, places{confirmed(), filtered()}, status.Export{All: true, Taken: true, Places: 1, Of: 2}},
		"two needed":   {2, places{confirmed(), filtered()}, status.Export{Places: 1, Of: 2, RefusedAt: where, Refused: why}},
		"all it has":   {2, places{confirmed()}, status.Export{All: true, Taken: true, Places: 1, Of: 1}},
	} {
		f := newFixture()
		f.v.Node.Model.MinNeighbours = tt.minNeighbours
		expect(t, name, f.readBack(tt.places...), tt.want, cmpopts.IgnoreFields(status.Export{}, "Left"))
	}
}

func TestSummaryIsThatOfTheWorstVIP(t *testing.T) {
	f := newFixture()
	f.conf.VIPs = append(f.conf.VIPs, secondVIP())
	f.vips.Apply(secondVIP(), bgpRoute(at(announce.Leaving), at(announce.Gone)))
	expect(t, "summary", f.readBack(confirmed(), confirmed()), status.Export{Of: 2, Left: "10.255.0.11/32 may still be at r1 (leaving)"})
}

func TestUnwantedRouteIsNotExported(t *testing.T) {
	f := newFixture()
	route := announce.RouteStatus{Here: true, Places: []announce.Place{confirmed()}}
	f.vips.Apply(firstVIP(), announce.VIPStatus{Service: "atm", Routes: map[string]announce.RouteStatus{model.ViaBGP: route}})
	expect(t, "exported", f.update().All, false)
}

func TestServiceWithoutVIPsIsAlwaysExported(t *testing.T) {
	f := newFixture()
	f.conf.VIPs = nil
	expect(t, "summary", f.update(), status.Export{All: true, Taken: true, Places: 1, Of: 1})
}
