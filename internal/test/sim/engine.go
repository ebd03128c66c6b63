package sim

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/api/report"
	"rhid/internal/config/model"
	"rhid/internal/failover"
	"rhid/internal/pathprobe"
)

// host is a machine, with the faults that outlast its daemon.
type host struct {
	name, site  string
	model       *model.Model
	failed      map[string]bool // services
	sessionDown bool
	daemon      *daemon // nil while it is off
}

// daemon stands in for the event loop, the announcer and the sockets around the real engine and prober.
type daemon struct {
	*host

	w                      *world
	engine                 *failover.Engine
	prober                 *pathprobe.Prober
	engineWake, proberWake time.Time
	view                   cluster.View
	state                  *cluster.State
	vips                   map[netip.Prefix]*vipState
}

type vipState struct {
	action     announce.Action
	localUntil time.Time
	doubtSince time.Time
	status     announce.VIPStatus
	received   route
}

func (w *world) start(h *host) {
	d := &daemon{host: h, w: w, vips: map[netip.Prefix]*vipState{}, view: cluster.View{Self: h.name, Certainty: cluster.Settling}}
	for _, other := range w.hosts {
		d.view.Nodes = append(d.view.Nodes, cluster.NodeView{Node: cluster.Node{Name: other.name, Site: other.site}, Liveness: cluster.Unknown})
	}
	for _, r := range w.routing {
		d.vips[r.vip] = new(vipState)
	}
	if h.daemon = d; w.Firewall != b1IsOlder || h.name != "b1" {
		d.prober = pathprobe.New(pathprobe.Options{
			Self: h.name, Keys: func() [][]byte { return nil }, Network: d, Log: slog.New(slog.DiscardHandler),
		})
		d.prober.Configure(h.model.ProbeSettings())
	}
	d.engine = failover.New(h.model, failover.Options{PathProbes: d.prober != nil}, w.now)
	d.step(d.sessionEvent())
	d.tickProber()
	w.after(time.Second+w.jitter(), d.reportChecks)
	w.topologyChanged()
}

func (w *world) powerOff(h *host) {
	h.daemon = nil
	for _, r := range w.routing {
		delete(r.announced, h.name)
	}
	w.topologyChanged()
}

func (d *daemon) running() bool { return d != nil && d.daemon == d }

func (d *daemon) reportChecks() {
	if !d.running() {
		return
	}
	var events failover.ChecksChanged
	for _, s := range d.model.Services {
		state := checks.Up
		if d.failed[s.Name] {
			state = checks.Down
		}
		events = append(events, checks.Event{ID: s.Members[0], State: state, At: d.w.now})
	}
	d.step(events)
}

func (d *daemon) sessionEvent() failover.Event {
	switch {
	case d.w.Policy != hostOSPF:
		return failover.SessionsObserved{routerAddress(d.site).String(): {Established: !d.sessionDown, IPv4: true, Since: d.w.now}}
	case d.sessionDown:
		return failover.RoutingDaemonsObserved{{IPv4: true, Reason: "ospfd has no OSPF neighbour"}}
	default:
		return failover.RoutingDaemonsObserved{}
	}
}

// maxSteps ends a run that oscillates.
const maxSteps = 20_000

func (d *daemon) step(events ...failover.Event) {
	if !d.running() {
		return
	}
	w, view := d.w, d.view
	if w.steps++; w.steps > maxSteps {
		w.violate("%s does not come to rest", d.name)
		w.powerOff(d.host)
		return
	}
	view.Nodes, view.Intents = slices.Clone(view.Nodes), w.overrides
	effects := d.engine.Step(w.now, append(events, failover.ClusterObserved{View: view})...)
	for _, entry := range effects.Journal {
		if e := entry.Event; e.Kind == "service" {
			w.trace("  %s: %s %s (%s: %s)", d.name, e.What, e.Subject, e.Code, e.Detail)
		}
	}
	for _, vip := range effects.Wanted {
		d.announce(vip)
	}
	if effects.State != nil {
		state := *effects.State
		state.Services = maps.Clone(state.Services)
		d.state = &state
		w.gossip(d)
	}
	if effects.ProbeRates != nil {
		d.prober.SetRates(effects.ProbeRates)
		w.after(0, d.tickProber)
	}
	w.rearm(&d.engineWake, effects.NextWake, func() { d.step() })
	if d.engine.Phase() == failover.Stopped {
		w.trace("  %s exits", d.name)
		w.powerOff(d.host)
	}
}

func (d *daemon) announce(vip *announce.VIP) {
	r, v := d.w.routingOf(vip.Prefix.Addr()), d.vips[vip.Prefix]
	old := r.announced[d.name]
	if v.action = vip.Action; vip.Action == announce.Announce {
		a := vip.Attrs
		r.announced[d.name] = route{origin: d.name, rank: a.Rank, length: a.Prepend, drained: len(a.Communities) > 0}
	} else if vip.Action == announce.Withdraw && old.origin != "" {
		delete(r.announced, d.name)
		v.localUntil = d.w.now.Add(vip.Linger)
		d.w.after(vip.Linger, d.readBack)
	}
	if old != r.announced[d.name] {
		d.w.routeChanges++
		r.refresh()
	}
	d.w.after(time.Millisecond, d.readBack)
}

func (d *daemon) hasVIP(r *routing) bool {
	return d.running() && (r.announced[d.name].origin != "" || d.w.now.Before(d.vips[r.vip].localUntil))
}

// readBack tells the engine what the announcer and the routing backends would.
func (d *daemon) readBack() {
	if !d.running() {
		return
	}
	exports, received := failover.ExportsChanged{}, failover.ReceivedRoutesChanged{}
	kernel := failover.KernelRoutesObserved{VIPs: map[netip.Prefix]bool{}, IPv4: !d.sessionDown}
	for _, r := range d.w.routing {
		v, reflected := d.vips[r.vip], r.received[session{d.site, d.name}]
		status := announce.VIPStatus{Prefix: r.vip, Service: r.service, Action: v.action, Local: announce.RouteStatus{Here: d.hasVIP(r)}}
		if place := d.place(r, reflected); place.State != announce.Gone {
			status.Routes = map[string]announce.RouteStatus{d.w.backend(): {Wanted: true, Here: true, Places: []announce.Place{place}}}
		}
		if !reflect.DeepEqual(status, v.status) {
			v.status, exports[r.vip] = status, status
		}
		kernel.VIPs[r.vip] = reflected.origin != "" && r.announced[d.name].origin == ""
		if reflected != v.received {
			received[r.vip] = []failover.ReceivedRoute{{
				Router: routerAddress(d.site).String(), Withdrawn: reflected.origin == "", Node: reflected.origin, Rank: reflected.rank,
			}}
		}
		if v.received = reflected; d.sessionDown {
			received[r.vip] = nil
		}
	}
	if d.w.Policy == hostOSPF {
		d.step(exports, kernel)
	} else {
		d.step(exports, received)
	}
}

// place is the route's state at the router as the host sees it. Without BMP or reflection a filter is invisible.
func (d *daemon) place(r *routing, reflected route) announce.Place {
	v, own, bgp := d.vips[r.vip], r.announced[d.name], d.w.Policy != hostOSPF
	place := announce.Place{Name: routerAddress(d.site).String(), State: announce.Present, Why: "sent, not confirmed"}
	doubtSince, timeout := v.doubtSince, d.model.Config.BGP.AcceptTimeout
	v.doubtSince = time.Time{}
	switch {
	case own.origin == "":
		place.State = announce.Gone
	case d.sessionDown || r.received[session{d.name, d.site}].origin == "":
		place.State = announce.Pending
	case bgp && d.w.BMP && d.w.filtered(d.site, d.name, r.vip):
		place.State, place.Doubt, place.Why = announce.Refused, announce.DoubtMissing, "filtered"
	case bgp && reflected.origin != "" && reflected.length > own.length+2:
		if v.doubtSince = doubtSince; doubtSince.IsZero() {
			v.doubtSince = d.w.now
			d.w.after(timeout, d.readBack)
		}
		place.State, place.Doubt, place.Why = announce.Pending, announce.DoubtOutranked, "outranked"
		if d.w.now.Sub(v.doubtSince) >= timeout {
			place.State = announce.Refused
		}
	case !bgp || d.w.BMP:
		place.Why = ""
	}
	return place
}

func (d *daemon) alarms() []control.Alarm {
	snapshot := &report.Snapshot{Now: d.w.now, View: &d.view}
	d.engine.Fill(snapshot)
	for vip, v := range d.vips {
		if _, overruled := snapshot.Overruled[vip]; !overruled {
			snapshot.VIPs = append(snapshot.VIPs, v.status)
		}
	}
	return snapshot.Raised()
}

func (d *daemon) tickProber() {
	if d.running() && d.prober != nil {
		d.w.rearm(&d.proberWake, d.prober.Tick(d.w.now), d.tickProber)
		d.collectProbes()
	}
}

func (d *daemon) collectProbes() {
	if len(d.prober.Changed()) > 0 {
		<-d.prober.Changed()
		d.step(failover.ProbesChanged(d.prober.Collect()))
	}
}

func (d *daemon) Gateways(netip.Prefix, pathprobe.Settings) ([]pathprobe.Gateway, bool) {
	return []pathprobe.Gateway{{Address: routerAddress(d.site), Source: uplinkAddress(d.name)}}, true
}

func (d *daemon) Receive(context.Context, func(netip.Addr, []byte)) {}

func (d *daemon) Send(to netip.Addr, payload []byte) error {
	if target := d.w.hostAt(to); d.w.gossipConnects(d.host, target) {
		d.transmit(target, to, payload)
	}
	return nil
}

func (d *daemon) SendVia(_ pathprobe.Gateway, to netip.Addr, payload []byte) error {
	var target *host
	if r := d.w.routingOf(to); r == nil {
		target = d.w.hostAt(to)
	} else if target = r.forward(d.site); target == nil || !target.daemon.hasVIP(r) {
		return nil
	}
	dropped := d.w.Firewall == atRouters || d.w.Firewall == betweenSites && target.site != d.site
	if !dropped && d.w.routed(d.host, target) {
		d.transmit(target, to, payload)
	}
	return nil
}

func (d *daemon) transmit(target *host, to netip.Addr, payload []byte) {
	w, receiver := d.w, target.daemon
	dropped := target != d.host && (w.Firewall == atHosts || w.Firewall == atB1 && target.name == "b1")
	if dropped || w.rand.Float64() < w.Loss {
		return
	}
	w.after(linkDelay, func() {
		if receiver.running() && receiver.prober != nil {
			receiver.prober.Deliver(to, payload)
			receiver.collectProbes()
		}
	})
}
