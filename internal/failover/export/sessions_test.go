package export

import (
	"net/netip"
	"testing"

	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/services"
)

func ipv4Session() observed.Session { return observed.Session{Established: true, IPv4: true} }

// sessions reports those of r1 and r2, in that order.
func (f *fixture) sessions(all ...observed.Session) (first bool) {
	var routers []config.Router
	byPlace := map[string]observed.Session{}
	for i, r := range f.v.Node.Model.Routers {
		if routers = append(routers, r.Conf); i < len(all) {
			byPlace[r.Place] = all[i]
		}
	}
	return f.CountSessions(routers, byPlace)
}

func noRouter(why string) services.Reason {
	if why == "" {
		return services.Reason{}
	}
	return services.Reason{Code: services.CodeNoRouter, Evidence: why}
}

func TestShortageOfSessions(t *testing.T) {
	type sessions = []observed.Session
	v4 := ipv4Session()
	v6 := observed.Session{Established: true, IPv6: true}
	needsTwo := func(f *fixture) { f.v.Node.Model.MinNeighbours = 2 }
	dualStack := func(f *fixture) { f.conf.VIPs = append(f.conf.VIPs, ipv6VIP()) }
	r1NotTold := func(f *fixture) { f.v.Node.Model.Routers[0].Conf.Services = []string{"web"} }
	for name, tt := range map[string]struct {
		sessions sessions
		change   func(*fixture)
		want     string
	}{
		"one":                   {sessions{v4}, nil, ""},
		"none":                  {nil, nil, "no BGP session is established"},
		"the wrong family":      {sessions{v6}, nil, "no BGP session is established for IPv4"},
		"one of two families":   {sessions{v4}, dualStack, "no BGP session is established for IPv6"},
		"both families":         {sessions{v4, v6}, dualStack, ""},
		"too few":               {sessions{v4}, needsTwo, "BGP sessions established: 1, min_neighbours is 2"},
		"for another service":   {sessions{v4}, r1NotTold, "no BGP session is established"},
		"all that are for it":   {sessions{{}, v4}, func(f *fixture) { needsTwo(f); r1NotTold(f) }, ""},
		"a service without BGP": {nil, func(f *fixture) { f.conf.Via = []string{model.ViaKernel} }, ""},
		"a single node":         {nil, func(f *fixture) { f.v.Node.Model.Nodes = f.v.Node.Model.Nodes[:1] }, ""},
	} {
		f := newFixture()
		if tt.change != nil {
			tt.change(f)
		}
		f.sessions(tt.sessions...)
		expect(t, name, f.Obstacles(status.Act{}).NoRouter, noRouter(tt.want))
	}
}

func TestStartingNodeMayWaitForItsFirstSession(t *testing.T) {
	f := newFixture()
	f.v.Node.Started = f.v.Now
	expect(t, "first without a session", f.sessions(), false)
	expect(t, "connecting", f.Obstacles(status.Act{}), Obstacles{})
	f.advance(timing.Ready)
	expect(t, "too late", f.Obstacles(status.Act{}), Obstacles{NoRouter: noRouter("no BGP session is established")})
}

func TestLostSessionCountsAtOnce(t *testing.T) {
	f := newFixture()
	f.v.Node.Started = f.v.Now
	expect(t, "first", f.sessions(ipv4Session()), true)
	f.advance(timing.SessionSetup)
	expect(t, "later", []bool{f.sessions(), f.sessions(ipv4Session()), f.sessions()}, []bool{false, false, false})
	expect(t, "obstacles", f.Obstacles(status.Act{}), Obstacles{NoRouter: noRouter("no BGP session is established"), HadRouter: true})
}

func TestOnlyTheFirstSessionMayBeResetDuringSetup(t *testing.T) {
	f := newFixture()
	f.v.Node.Started = f.v.Now
	f.sessions(ipv4Session())
	f.sessions()
	expect(t, "still connecting", f.Obstacles(status.Act{}), Obstacles{})

	f.advance(timing.SessionSetup)
	expect(t, "counts as the first", f.sessions(ipv4Session()), true)
	f.sessions()
	expect(t, "reset again", f.Obstacles(status.Act{}), Obstacles{NoRouter: noRouter("no BGP session is established"), HadRouter: true})
}

func TestDaemonFaultAffectsKernelRoutesOfItsFamily(t *testing.T) {
	v4 := DaemonFault{IPv4: true, Reason: "ospfd"}
	v6 := DaemonFault{IPv6: true, Reason: "ospf6d"}
	for name, tt := range map[string]struct {
		via    string
		vip    netip.Prefix
		faults []DaemonFault
		want   string
	}{
		"IPv4": {model.ViaKernel, firstVIP(), []DaemonFault{v6, v4}, "ospfd"},
		"IPv6": {model.ViaKernel, ipv6VIP(), []DaemonFault{v4, v6}, "ospf6d"},
		"BGP":  {model.ViaBGP, firstVIP(), []DaemonFault{v4}, ""},
	} {
		f := newFixture()
		f.conf.Via = []string{tt.via}
		f.conf.VIPs = []netip.Prefix{tt.vip}
		f.v.Node.Started = f.v.Now
		expect(t, name+": changed", []bool{f.vips.ApplyDaemonFaults(tt.faults), f.vips.ApplyDaemonFaults(tt.faults)}, []bool{true, false})
		expect(t, name, f.Obstacles(status.Act{}), Obstacles{NoRouter: noRouter(tt.want), HadRouter: true})
	}
}
