package export

import (
	"net/netip"
	"testing"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/services"
)

const refusal = "10.255.0.10/32 at r1: filtered"

func missing() announce.Place {
	return announce.Place{State: announce.Pending, Doubt: announce.DoubtMissing}
}

func outranked() announce.Place {
	return announce.Place{State: announce.Refused, Doubt: announce.DoubtOutranked}
}

func newConnected() *fixture {
	f := newFixture()
	f.sessions(ipv4Session())
	return f
}

// evaluate runs one pass of the engine that ends in a verdict.
func (f *fixture) evaluate(verdict services.Verdict) Obstacles {
	obstacles := f.Obstacles(status.Act{Verdict: verdict})
	f.electSelf(verdict, f.Summary.All)
	f.TrackRefusal(verdict, false)
	return obstacles
}

// readBackFromKernel has the routing daemon show the route of every VIP in a state.
func (f *fixture) readBackFromKernel(state announce.PlaceState) {
	readBack := bgpRoute(at(state))
	readBack.Routes = map[string]announce.RouteStatus{model.ViaKernel: readBack.Routes[model.ViaBGP]}
	for _, vip := range f.v.VIPs() {
		f.vips.Apply(vip, readBack)
	}
	f.update()
}

// refuse has the routers refuse the first VIP, and the node withdraw it.
func (f *fixture) refuse() {
	f.readBack(filtered())
	f.evaluate(services.Announce)
	f.readBack(at(announce.Gone))
	f.evaluate(services.Withdraw)
}

func TestExportedSinceNeedsAnAnnouncedAndExportedRoute(t *testing.T) {
	f := newFixture()
	f.readBack(at(announce.Sent))
	expect(t, "sent", f.ExportedSince, time.Time{})
	f.readBack(confirmed())
	expect(t, "exported", f.ExportedSince, f.v.Now)
	f.Update(false, func(bool) evidence.OwnRoute { return f.own })
	expect(t, "withdrawing", f.ExportedSince, time.Time{})
}

func TestRouteStaysExportedWhileItsUpdateIsReadBack(t *testing.T) {
	for name, tt := range map[string]struct {
		session observed.Session
		after   time.Duration
		place   announce.Place
		want    bool
	}{
		"pending":         {ipv4Session(), timing.UpdateGrace - 1, at(announce.Pending), true},
		"for too long":    {ipv4Session(), timing.UpdateGrace, at(announce.Pending), false},
		"refused":         {ipv4Session(), 0, filtered(), false},
		"session is lost": {observed.Session{}, 0, at(announce.Pending), false},
	} {
		f := newConnected()
		f.readBack(confirmed())
		f.AttributesChanged()
		f.sessions(tt.session)
		f.advance(tt.after)
		expect(t, name, f.readBack(tt.place).All, tt.want)
	}
}

func TestKernelRouteStaysExportedWhileItsUpdateWaitsForTheSpacing(t *testing.T) {
	const spacing = time.Second
	for name, tt := range map[string]struct {
		after  time.Duration
		faults []DaemonFault
		want   bool
	}{
		"pending":           {spacing + timing.UpdateGrace - 1, nil, true},
		"for too long":      {spacing + timing.UpdateGrace, nil, false},
		"neighbour is lost": {timing.UpdateGrace, []DaemonFault{{IPv4: true}}, false},
	} {
		f := newConnected()
		f.conf.Via = []string{model.ViaKernel}
		f.v.Node.Config().Kernel.Spacing = spacing
		f.readBackFromKernel(announce.Present)
		f.AttributesChanged()
		f.table.daemonFaults = tt.faults
		f.advance(tt.after)
		f.readBackFromKernel(announce.Pending)
		expect(t, name, f.Summary.All, tt.want)
	}
}

func TestUpdateDoesNotHideTheProgressOfANewRoute(t *testing.T) {
	f := newConnected()
	f.AttributesChanged()
	expect(t, "sent", f.readBack(at(announce.Sent)).Sent, true)
}

func TestEvidenceOverrulesDoubts(t *testing.T) {
	type places = []announce.Place
	probed := evidence.OwnRoute{Reached: []netip.Prefix{firstVIP()}}
	otherSite := evidence.OwnRoute{SitePreference: true}
	for name, tt := range map[string]struct {
		places  places
		own     evidence.OwnRoute
		refusal string
		want    int // routers that have the route
	}{
		"no evidence":               {places{outranked()}, evidence.OwnRoute{}, "", 0},
		"a probe":                   {places{missing(), outranked(), filtered()}, probed, "", 2},
		"a probe by another router": {places{missing(), confirmed()}, probed, "", 1},
		"a preference for a site":   {places{missing(), outranked(), outranked()}, otherSite, "", 2},
		"the same, after a refusal": {places{outranked()}, otherSite, "filtered", 0},
		"a probe, but no doubt":     {places{filtered()}, probed, "", 0},
	} {
		f := newFixture()
		f.own = tt.own
		f.Refusal.Reason = tt.refusal
		expect(t, name, f.readBack(tt.places...).Places, tt.want)
		expect(t, name+": read back", f.vips.ReadBack(firstVIP()), bgpRoute(tt.places...))
	}
}

func TestProbeConfirmsAnOSPFRouteBeforeItsAcknowledgement(t *testing.T) {
	probed := evidence.OwnRoute{Reached: []netip.Prefix{firstVIP()}}
	for name, tt := range map[string]struct {
		own                evidence.OwnRoute
		before, read, want announce.PlaceState
	}{
		"no probe":               {evidence.OwnRoute{}, announce.Pending, announce.Sent, announce.Sent},
		"a probe":                {probed, announce.Pending, announce.Sent, announce.Present},
		"gone from the database": {probed, announce.Present, announce.Pending, announce.Pending},
		"never in the database":  {probed, announce.Pending, announce.Pending, announce.Present},
		"the same, and no probe": {evidence.OwnRoute{}, announce.Pending, announce.Pending, announce.Pending},
	} {
		f := newFixture()
		f.conf.Via = []string{model.ViaKernel}
		f.own = tt.own
		f.readBackFromKernel(tt.before)
		f.readBackFromKernel(tt.read)
		expect(t, name, f.vips.TakeChanges()[firstVIP()].Routes[model.ViaKernel].Places[0].State, tt.want)
	}
}

func TestCorrectionIsReportedAndSoIsItsEnd(t *testing.T) {
	f := newFixture()
	readBack := bgpRoute(missing())
	route := readBack.Routes[model.ViaBGP]
	route.Differs = f.v.Now
	readBack.Routes[model.ViaBGP] = route
	f.vips.Apply(firstVIP(), readBack)
	f.vips.TakeChanges()
	f.update()
	expect(t, "without a probe", f.vips.TakeChanges(), nil)

	f.own.Reached = f.conf.VIPs
	f.update()
	corrected := statuses{firstVIP(): bgpRoute(announce.Place{State: announce.Present, Doubt: announce.DoubtMissing})}
	expect(t, "with one", f.vips.TakeChanges(), corrected)
	expect(t, "overruled", f.vips.Overruled(), corrected)

	f.own.Reached = nil
	f.update()
	expect(t, "after its loss", f.vips.TakeChanges(), statuses{firstVIP(): readBack})
	expect(t, "overruled then", f.vips.Overruled(), statuses{})
}

func TestCorrectionEnds(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*fixture)
		want   int // corrections
	}{
		"not while the read-back names a withdrawn route": {func(*fixture) {}, 1},
		"when a router has a peer's route":                {func(f *fixture) { f.own.RoutedToPeer = f.conf.VIPs }, 0},
		"with the doubt":                                  {func(f *fixture) { f.readBack(filtered()) }, 0},
		"at a reload":                                     {func(f *fixture) { f.vips.Configure() }, 0},
	} {
		f := newFixture()
		f.own.SitePreference = true
		f.readBack(outranked())
		f.own.SitePreference = false
		tt.change(f)
		f.update()
		expect(t, name, len(f.vips.Overruled()), tt.want)
	}
}

func TestObstaclesOfAnElectedNode(t *testing.T) {
	const late = "the routers did not select its route in time"
	for name, tt := range map[string]struct {
		place            announce.Place
		missed           string
		after            time.Duration
		overdue          bool
		refused, subject string
	}{
		"pending":             {at(announce.Pending), "", 0, false, "", ""},
		"pending for long":    {at(announce.Pending), "", handoverTimeout, true, "", ""},
		"doubted":             {missing(), "", 0, false, "", ""},
		"doubted for long":    {missing(), "", handoverTimeout, true, late, "atm@self"},
		"exported at the end": {unconfirmed(), "", handoverTimeout, false, "", ""},
		"refused":             {filtered(), "", 0, true, refusal, "10.255.0.10/32 at r1"},
		"missed by a peer":    {unconfirmed(), "a misses it", 0, true, "a misses it", "atm@self"},
	} {
		f := newConnected()
		f.evaluate(services.Announce)
		f.advance(tt.after)
		f.own.MissedByPeer = tt.missed
		f.readBack(tt.place)
		expect(t, name, f.evaluate(services.Announce), Obstacles{HadRouter: true, Overdue: tt.overdue, Refused: tt.refused})
		expect(t, name+": subject", f.Refusal.Subject, tt.subject)
	}
}

func TestRefusedBackupRouteIsNoObstacle(t *testing.T) {
	f := newConnected()
	f.readBack(filtered())
	expect(t, "obstacles", f.evaluate(services.Hold), Obstacles{HadRouter: true})
}

func TestBackOffAfterARefusal(t *testing.T) {
	for name, tt := range map[string]struct {
		change  func(*fixture)
		overdue bool
	}{
		"lasts":                         {func(f *fixture) { f.advance(2*handoverTimeout - 1) }, true},
		"ends":                          {func(f *fixture) { f.advance(2 * handoverTimeout) }, false},
		"outlasts an unconfirmed route": {func(f *fixture) { f.readBack(unconfirmed()) }, true},
		"ends with a confirmed route":   {func(f *fixture) { f.readBack(confirmed()) }, false},
		"outlasts the same session":     {func(f *fixture) { f.sessions(ipv4Session()) }, true},
		"ends with a new session":       {func(f *fixture) { f.sessions(); f.sessions(ipv4Session()) }, false},
		"ends on request":               {func(f *fixture) { f.Retry("self") }, false},
	} {
		f := newConnected()
		want := Obstacles{HadRouter: true, RetryAsked: name == "ends on request"}
		f.refuse()
		if tt.change(f); tt.overdue {
			want.Overdue = true
			want.Refused = refusal
		}
		expect(t, name, f.evaluate(services.Hold), want)
	}
}

func TestRefusalStaysOnRecordThroughTheNextAttempt(t *testing.T) {
	for name, tt := range map[string]struct {
		change  func(*fixture)
		verdict services.Verdict
		stays   bool
	}{
		"not confirmed yet":    {func(*fixture) {}, services.Announce, true},
		"no longer elected":    {func(*fixture) {}, services.Withdraw, false},
		"confirmed":            {func(f *fixture) { f.readBack(confirmed()) }, services.Announce, false},
		"probes arrive":        {func(f *fixture) { f.own.Reached = f.conf.VIPs; f.update() }, services.Announce, false},
		"only probes arrive":   {func(f *fixture) { f.own.Reached = f.conf.VIPs; f.readBack() }, services.Announce, true},
		"unchallenged":         {func(f *fixture) { f.advance(3 * acceptTimeout) }, services.Announce, false},
		"retry of this node":   {func(f *fixture) { f.Retry("self") }, services.Announce, false},
		"retry of another one": {func(f *fixture) { f.Retry("a") }, services.Announce, true},
	} {
		f := newConnected()
		want := status.Refusal{Subject: "10.255.0.10/32 at r1"}
		if f.refuse(); tt.stays {
			want.Reason = refusal
			want.Since = f.v.Now
		}
		f.advance(2 * handoverTimeout)
		f.readBack(unconfirmed())
		tt.change(f)
		f.evaluate(tt.verdict)
		expect(t, name, f.Refusal, want)
	}
}

func TestOnlyAnAttemptThatMovesNoClientsIsRepeated(t *testing.T) {
	withSecond := func(place announce.Place) func(*fixture) {
		return func(f *fixture) {
			f.conf.VIPs = append(f.conf.VIPs, secondVIP())
			f.vips.Apply(secondVIP(), bgpRoute(place))
		}
	}
	for name, tt := range map[string]struct {
		prepare  func(*fixture)
		repeated bool
	}{
		"the only VIP is refused": {func(*fixture) {}, true},
		"all VIPs are refused":    {withSecond(filtered()), true},
		"one VIP is accepted":     {withSecond(confirmed()), false},
		"several announcers":      {func(f *fixture) { f.conf.Announcers = "2" }, false},
	} {
		f := newConnected()
		f.says("a", active(services.Ready))
		f.says("b", active(services.Ready))
		tt.prepare(f)
		f.refuse()
		f.advance(time.Hour)
		expect(t, name, !f.evaluate(services.Withdraw).Overdue, tt.repeated)
	}
}

func TestAttemptThatMovesClientsWaitsWhilePeersServe(t *testing.T) {
	lost := active(services.Ready)
	lost.Paths = []cluster.Path{{Unreachable: true}}
	for name, tt := range map[string]struct {
		change func(*fixture)
		waits  bool
	}{
		"they serve":     {func(*fixture) {}, true},
		"one is drained": {func(f *fixture) { f.says("b", active(services.Drained)) }, false},
		"one is in another site": {func(f *fixture) {
			f.conf.Scope = "site"
			f.v.Node.Peer("b").Site = "far"
		}, false},
		"one has lost the VIP":   {func(f *fixture) { f.says("b", lost) }, false},
		"its backup is sent":     {func(f *fixture) { f.readBack(unconfirmed()) }, true},
		"its backup is accepted": {func(f *fixture) { f.readBack(confirmed()) }, false},
		"a new session":          {func(f *fixture) { f.sessions(); f.sessions(ipv4Session()) }, false},
		"an operator asks":       {func(f *fixture) { f.Retry("self") }, false},
	} {
		f := newConnected()
		f.conf.Announcers = "2"
		f.says("a", active(services.Ready))
		f.says("b", active(services.Trial))
		f.refuse()
		f.advance(time.Hour)
		tt.change(f)
		expect(t, name, f.evaluate(services.Hold).Overdue, tt.waits)
	}
}
