package failover

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// threeNodes is a configuration with self and peer in site a, and far in site b. rest has its services.
func threeNodes(rest ...string) string {
	return `
cluster: {insecure: true, settle_timeout: 5s}
bgp: {asn: 65010}
sites: [{name: a, routers: [{address: 10.1.0.254, asn: 65001}]}, {name: b, routers: [{address: 10.2.0.254, asn: 65002}]}]
nodes: [{name: self, site: a, address: 10.1.0.1}, {name: peer, site: a, address: 10.1.0.2}, {name: far, site: b, address: 10.2.0.1}]
checks: {web: {type: tcp, address: "self:80"}, app: {type: tcp, address: "self:81"}, load: {type: tcp, address: "self:82"}}
services:
` + strings.Join(rest, "\n")
}

func atm(order string, settings ...string) string {
	return fmt.Sprintf("  - {name: atm, vips: [10.255.0.10/32], check: web, order: [%s], %s}", order, strings.Join(settings, ", "))
}

func pos(order string, settings ...string) string {
	return fmt.Sprintf("  - {name: pos, vips: [10.255.0.20/32], check: app, order: [%s], %s}", order, strings.Join(settings, ", "))
}

func withCluster(setting, text string) string {
	return strings.Replace(text, "insecure: true", "insecure: true, "+setting, 1)
}

// rig plays the daemon around one engine: it steps it on time, reads its routes back and collects its effects.
type rig struct {
	*driver

	gossip   cluster.View
	routers  announce.PlaceState // of the routes that it announces
	stalled  bool                // the announcer reads nothing back
	routes   map[string]announce.VIP
	journal  []string
	effects  []Effects
	rates    map[netip.Prefix]pathprobe.Rate
	sampling map[netip.Prefix]int
	watched  map[netip.Prefix]clientwatch.Request
}

// coldRig has heard of no check and no session yet. Its peers are healthy standbys.
func coldRig(t *testing.T, text string, opts Options) *rig {
	t.Helper()
	r := &rig{
		driver: &driver{Engine: New(newModel(t, text), opts, time.Unix(1e9, 0)), t: t},
		gossip: cluster.View{Self: "self", Certainty: cluster.Settled}, routers: announce.Present, routes: map[string]announce.VIP{},
		rates: map[netip.Prefix]pathprobe.Rate{}, sampling: map[netip.Prefix]int{}, watched: map[netip.Prefix]clientwatch.Request{},
	}
	for _, n := range r.node.Model.Nodes {
		state := &cluster.State{
			Capabilities: []string{cluster.CapabilityPathProbes}, Services: map[string]cluster.ServiceState{},
		}
		for _, s := range r.node.Model.Deciding(nil) {
			if slices.Contains(s.Order, n.Name) {
				state.Services[s.Name] = healthyStandby()
			}
		}
		node := cluster.Node{Name: n.Name, Site: n.Site}
		r.gossip.Nodes = append(r.gossip.Nodes, cluster.NodeView{Node: node, Liveness: cluster.Alive, Synced: true, State: state})
	}
	r.send(ClusterObserved{r.gossip})
	return r
}

// restingRig is healthy, and an hour past its start.
func restingRig(t *testing.T, text string, opts Options) *rig {
	t.Helper()
	r := coldRig(t, text, opts)
	r.send(r.checksAre("", checks.Up), session(true))
	r.wait(time.Hour)
	r.journal = nil
	r.effects = nil
	return r
}

// activeRig announces atm in term 1.
func activeRig(t *testing.T, settings ...string) *rig {
	t.Helper()
	return restingRig(t, threeNodes(atm("self, peer", settings...)), Options{PathProbes: true})
}

// standbyRig leaves atm to its peer, which its probes reach.
func standbyRig(t *testing.T, settings ...string) *rig {
	t.Helper()
	r := coldRig(t, threeNodes(atm("peer, self", settings...)), Options{PathProbes: true})
	r.send(r.says("peer", "atm", activeIn(1)), r.checksAre("", checks.Up), session(true), peerAnswers(), probesReach("peer"))
	r.wait(time.Hour)
	r.journal = nil
	r.effects = nil
	return r
}

func healthyStandby() cluster.ServiceState { return peerState(services.Ready, services.CodeHealthy) }

func activeIn(term uint64) cluster.ServiceState {
	state := healthyStandby()
	state.Announcing = true
	state.Places = 1
	state.Term = term
	return state
}

func session(established bool) Event {
	return SessionsObserved{"10.1.0.254": {Established: established, IPv4: established}}
}

func peerAnswers() Event {
	return ProbesChanged{{Kind: pathprobe.ToNode, Node: "peer"}: {Nodes: []string{"peer"}}}
}

func probesReach(node string) Event { return ProbesChanged{{VIP: atmVIP}: {Nodes: []string{node}}} }

func probesLost() Event {
	echo := pathprobe.ServiceResult{Lost: pathprobe.Echo(), Confirmed: pathprobe.Echo()}
	return ProbesChanged{{VIP: atmVIP}: {Lost: true, Confirmed: true, Service: echo}}
}

// changes returns the next view, in which a node has changed.
func (r *rig) changes(node string, change func(*cluster.NodeView)) Event {
	r.gossip.Nodes = slices.Clone(r.gossip.Nodes)
	n := &r.gossip.Nodes[slices.IndexFunc(r.gossip.Nodes, func(n cluster.NodeView) bool { return n.Name == node })]
	n.State = new(*n.State)
	n.State.Services = maps.Clone(n.State.Services)
	change(n)
	return ClusterObserved{r.gossip}
}

func (r *rig) says(node, service string, state cluster.ServiceState) Event {
	return r.changes(node, func(n *cluster.NodeView) { n.State.Services[service] = state })
}

func (r *rig) becomes(node string, liveness cluster.Liveness) Event {
	return r.changes(node, func(n *cluster.NodeView) {
		n.Liveness = liveness
		n.Since = r.node.Now
	})
}

func (r *rig) command(i cluster.Intent) Event {
	i.Clock = uint64(len(r.gossip.Intents)) + 1
	r.gossip.Intents = append(slices.Clone(r.gossip.Intents), i)
	return ClusterObserved{r.gossip}
}

func (r *rig) reload(text string) Event { return Reloaded{newModel(r.t, text)} }

// send applies events, and leaves the engine time to follow up on its own changes.
func (r *rig) send(events ...Event) {
	r.step(r.node.Now, events...)
	r.wait(4 * timing.FollowUp)
}

func (r *rig) wait(d time.Duration) {
	end := r.node.Now.Add(d)
	for !r.wake.IsZero() && !r.wake.After(end) {
		r.step(r.wake)
	}
	r.node.Now = end
}

func (r *rig) step(now time.Time, events ...Event) {
	effects := r.Step(now, events...)
	readBack := ExportsChanged{}
	r.wake = effects.NextWake
	r.effects = append(r.effects, effects)
	maps.Copy(r.rates, effects.ProbeRates)
	maps.Copy(r.sampling, effects.Sampling)
	maps.Copy(r.watched, effects.WatchClients)
	for _, entry := range effects.Journal {
		e := entry.Event
		r.journal = append(r.journal, strings.TrimSpace(fmt.Sprint(e.Kind, " ", entry.Level, " ", e.Subject, " ", e.What, ": ", e.Detail)))
	}
	for _, want := range effects.Wanted {
		if r.routes[want.Service].Action != want.Action && !r.stalled {
			readBack[want.Prefix] = r.readBack(want)
		}
		r.routes[want.Service] = *want
	}
	if len(readBack) > 0 {
		r.step(now, readBack)
	}
}

func (r *rig) readBack(want *announce.VIP) announce.VIPStatus {
	status := announce.VIPStatus{Service: want.Service, Action: want.Action}
	if want.Action == announce.Announce {
		places := []announce.Place{{Name: "router", State: r.routers}}
		status.Local.Here = true
		status.Routes = map[string]announce.RouteStatus{want.Via[0]: {Wanted: true, Here: true, Places: places}}
	}
	return status
}

const (
	noRoute   = "none"
	bestRoute = "rank 0"
	worstRank = "rank 2"
)

func (r *rig) wantRoute(service, want string) {
	r.t.Helper()
	got := noRoute
	if route := r.routes[service]; route.Action == announce.Announce {
		got = fmt.Sprint("rank ", route.Attrs.Rank)
	}
	if got != want {
		plan := r.Service(service).Plan
		r.t.Errorf("route of %s: %s, want %s; %s %v", service, got, want, plan.Verdict, plan.Reason)
	}
}

func (r *rig) wantCode(service string, want services.Code) {
	r.t.Helper()
	if got := r.published(service).Reason; got.Code != want {
		r.t.Errorf("%s is %v, want %s", service, got, want)
	}
}

// wantJournal compares the events of one kind since its last call.
func (r *rig) wantJournal(kind string, want ...string) {
	r.t.Helper()
	var got []string
	for _, line := range r.journal {
		if rest, found := strings.CutPrefix(line, kind+" "); found {
			got = append(got, rest)
		}
	}
	r.journal = nil
	r.equal("journal", got, want)
}

func (r *rig) equal(what string, got, want any) {
	r.t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty(), cmpopts.EquateComparable(netip.Prefix{})); diff != "" {
		r.t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func (r *rig) published(service string) cluster.ServiceState {
	return r.node.Published.Services[service]
}

// collected returns the results of pick that are not nil.
func collected[T any](r *rig, pick func(*Effects) *T) (all []T) {
	for i := range r.effects {
		if each := pick(&r.effects[i]); each != nil {
			all = append(all, *each)
		}
	}
	return all
}
