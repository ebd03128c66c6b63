package evidence

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

var port80 = pathprobe.PortAt(0)

const (
	ownRouter = "10.1.1.254"
	worstRank = 5

	// The defaults of the configuration.
	lossTime      = 2 * time.Second
	acceptTimeout = 3 * time.Second
	holdTime      = 9 * time.Second

	viaKernel = "via: [kernel]"
	ecmp      = "announcers: 2, metric: {step: 0}"
	twoVIPs   = "vips: [10.255.0.10/32, 10.255.0.11/32]"
	onlyIPv6  = `via: [kernel], vips: ["fd00::10/128"]`
)

func firstVIP() netip.Prefix { return netip.MustParsePrefix("10.255.0.10/32") }
func epoch() time.Time       { return time.Unix(1e9, 0) }

// world is the service atm as a1 sees it. a2 and a3 share its site and router; b1 and b2 are in another site.
// At first all are ready and answer probes at their node addresses, and none announces.
type world struct {
	Analyser

	t        *testing.T
	node     *view.Node
	own      Own
	decision services.Decision
	summary  Summary
}

// A step is an event. The service is evaluated after each.
type step func(*world)

type scenario[T any] struct {
	name  string
	want  T
	steps []step
}

func when[T any](name string, want T, steps ...step) scenario[T] {
	return scenario[T]{name, want, steps}
}

// check plays each scenario in a new world, and compares what read returns at its end.
func check[T any](t *testing.T, read func(*world) T, scenarios ...scenario[T]) {
	t.Helper()
	m := parseModel(t, "")
	for _, s := range scenarios {
		w := newWorld(t, m)
		inTurn(s.steps...)(w)
		if diff := cmp.Diff(s.want, read(w), cmpopts.EquateComparable(netip.Prefix{}), cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", s.name, diff)
		}
	}
}

func parseModel(t *testing.T, keys string) *model.Model {
	t.Helper()
	if !strings.Contains(keys, "vips:") {
		keys = "vips: [10.255.0.10/32], " + keys
	}
	cfg, err := config.Parse("rhid.yaml", []byte(`
cluster: {insecure: true}
bgp: {asn: 65010}
sites:
  - {name: a, routers: [{name: r, address: `+ownRouter+`, asn: 65001}]}
  - {name: b, routers: [{name: r, address: 10.2.1.254, asn: 65002}]}
nodes:
  - {name: a1, site: a, address: 10.1.0.1}
  - {name: a2, site: a, address: 10.1.0.2}
  - {name: a3, site: a, address: 10.1.0.3}
  - {name: b1, site: b, address: 10.2.0.1}
  - {name: b2, site: b, address: 10.2.0.2}
services: [{name: atm, ports: [80], check: {type: tcp, address: "self:80"}, `+strings.TrimSuffix(keys, ", ")+`}]
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "a1", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func newWorld(t *testing.T, m *model.Model) *world {
	node := &view.Node{Clock: timing.At(epoch()), Model: m}
	node.Cluster.Certainty = cluster.Settled
	node.Published.Services = map[string]cluster.ServiceState{}
	w := &world{t: t, node: node, own: Own{Export: new(status.Export)}, decision: services.Decision{Verdict: services.Withdraw}}
	w.Analyser = NewAnalyser(&view.Service{Clock: node.Clock, Node: node, Name: "atm", Model: m.Services[0]}, observed.NewNetwork(node))
	w.net.Configure()
	w.Configure(nil)
	for place, name := range []string{"a2", "b1", "a3", "a1", "b2"} {
		w.decision.Candidates = append(w.decision.Candidates, services.Candidate{Node: name, Place: place})
	}
	for _, name := range []string{"a2", "a3", "b1", "b2"} {
		node.Cluster.Nodes = append(node.Cluster.Nodes, cluster.NodeView{
			Name: name, Site: name[:1], Liveness: cluster.Alive, Synced: true,
			State: &cluster.State{
				Digest: m.Digest, Capabilities: []string{cluster.CapabilityPathProbes},
				Services: map[string]cluster.ServiceState{"atm": {State: services.State{Fitness: services.Ready}}},
			},
		})
		peerProbed(pathprobe.ToNode, name, true)(w)
	}
	return w
}

func inTurn(steps ...step) step {
	return func(w *world) {
		for _, s := range steps {
			w.node.TakeRecheck()
			s(w)
			w.TrackPeers()
			w.summary = w.Update(&w.own)
		}
	}
}

// together makes one event of several.
func together(steps ...step) step {
	return func(w *world) {
		for _, s := range steps {
			s(w)
		}
	}
}

func wait(d time.Duration) step {
	return func(w *world) { w.node.Clock = timing.At(w.node.Now.Add(d)); w.view.Clock = w.node.Clock }
}

// fromNothing, as the first step, lets this node see the service start.
func fromNothing(*world) {}

// with reloads the configuration, with more keys of the service.
func with(keys string) step {
	return func(w *world) {
		saved := Paths{}
		w.SavePaths(saved)
		w.node.Model = parseModel(w.t, keys)
		w.view.Model = w.node.Model.Services[0]
		w.net.Configure()
		w.Configure(saved)
	}
}

func configured(change func(*config.Config)) step {
	return together(with(""), func(w *world) { change(w.node.Config()) })
}

// What the peers report.

type report func(*cluster.ServiceState)

func says(node string, reports ...report) step {
	return func(w *world) {
		all := w.node.Published.Services
		if peer := w.node.Peer(node); peer != nil {
			all = peer.State.Services
		}
		state := all["atm"]
		for _, r := range reports {
			r(&state)
		}
		all["atm"] = state
	}
}

func exported(s *cluster.ServiceState) {
	s.Announcing = true
	s.Places = 1
}
func unexported(s *cluster.ServiceState) {
	s.Announcing = true
	s.Places = 0
}
func noRoute(s *cluster.ServiceState) {
	s.Announcing = false
	s.Places = 0
}
func serving(s *cluster.ServiceState) { s.Serving = true }
func tentative(s *cluster.ServiceState) {
	s.Tentative = true
	s.Rank = worstRank
}
func unhealthy(s *cluster.ServiceState) { s.Fitness = services.Out }
func stuck(s *cluster.ServiceState)     { s.Fitness = services.Stuck }
func stopping(s *cluster.ServiceState) {
	s.Fitness = services.Drained
	s.Code = services.CodeStopping
}
func noRouter(s *cluster.ServiceState) {
	s.Fitness = services.Stuck
	s.Code = services.CodeNoRouter
}
func stepsDown(s *cluster.ServiceState) {
	s.Fitness = services.Stuck
	s.Code = services.CodeSteppedDown
}
func backup(s *cluster.ServiceState) {
	s.Backup = true
	s.Handover = cluster.HandoverBackup
	s.Rank = worstRank
}

func undelivered(s *cluster.ServiceState) { s.Undelivered = true }

func failing(s *cluster.ServiceState) {
	s.Clients = []cluster.ClientEvidence{{VIP: firstVIP(), Port: 80, Verdict: cluster.ClientsFailing}}
}

func rank(n int) report               { return func(s *cluster.ServiceState) { s.Rank = n } }
func term(n uint64) report            { return func(s *cluster.ServiceState) { s.Term = n } }
func level(n uint32) report           { return func(s *cluster.ServiceState) { s.Takeover = n } }
func stage(h cluster.Handover) report { return func(s *cluster.ServiceState) { s.Handover = h } }

// finds is a peer's result for the first VIP.
func finds(p cluster.Path) report {
	return func(s *cluster.ServiceState) { p.VIP = firstVIP(); s.Paths = []cluster.Path{p} }
}

func reaching(nodes ...string) report  { return finds(cluster.Path{Nodes: nodes}) }
func losing(s *cluster.ServiceState)   { finds(cluster.Path{})(s) }
func suspects(s *cluster.ServiceState) { finds(cluster.Path{Suspect: true})(s) }
func confirms(s *cluster.ServiceState) { finds(cluster.Path{Suspect: true, Unreachable: true})(s) }

func announces(node string, reports ...report) step {
	return together(says(node, exported), says(node, reports...))
}

func (w *world) candidate(node string) *services.Candidate {
	return &w.decision.Candidates[slices.IndexFunc(w.decision.Candidates, func(c services.Candidate) bool { return c.Node == node })]
}

func elected(node string, reports ...report) step {
	return together(announces(node, reports...), func(w *world) { w.candidate(node).Chosen = true })
}

// drained takes the candidate from a real election, which alone can mark it.
func drained(node string) step {
	return func(w *world) {
		c := services.Decide(services.Inputs{
			Self: node, Nodes: []services.Node{{Name: node}}, Services: []services.Service{{Name: "atm", Order: []string{node}, Announcers: 1}},
			Views:   map[string]services.View{node: {Alive: true, Services: map[string]services.State{"atm": {Fitness: services.Ready}}}},
			Intents: []services.Intent{{Kind: services.Drain, Node: node, Clock: 1}},
		}).Decisions[0].Candidate(node)
		c.Place = w.candidate(node).Place
		c.Chosen = false
		*w.candidate(node) = c
	}
}

// steady is a peer that has been active, and reached, for a minute.
func steady(node string) step { return inTurn(elected(node), reach(node), wait(time.Minute)) }

func becomes(node string, liveness cluster.Liveness) step {
	return func(w *world) { w.node.Peer(node).Liveness, w.node.Peer(node).Since = liveness, w.node.Now }
}

func dies(node string) step     { return becomes(node, cluster.Dead) }
func unsynced(node string) step { return func(w *world) { w.node.Peer(node).Synced = false } }
func withoutProbes(node string) step {
	return func(w *world) { w.node.Peer(node).State.Capabilities = nil }
}

// This node's own route.

func activeAt(n int) step {
	return together(says("a1", exported, rank(n)), func(w *world) {
		w.own.Act = status.Act{Verdict: services.Announce, Rank: n}
		w.own.Handover = handover.Active
		w.own.Export = &status.Export{All: true, Places: 1}
		w.own.ActiveSince = w.node.Now
		w.own.ExportedSince = w.node.Now
	})
}

func active(w *world) { activeAt(0)(w) }

func holds(state handover.State) step {
	return together(activeAt(worstRank), func(w *world) {
		w.own.Act.Verdict = services.Hold
		w.own.Handover = state
		w.own.ActiveSince = time.Time{}
	})
}

func standby(w *world) { says("a1", noRoute)(w); w.own = Own{Export: new(status.Export)} }

// The results of this node's probes.

func probed(r pathprobe.Result) step { return func(w *world) { w.ApplyProbe(w.view.VIPs()[0], r) } }
func reach(nodes ...string) step     { return probed(pathprobe.Result{Nodes: nodes}) }

func connect(nodes ...string) step {
	return probed(pathprobe.Result{Nodes: nodes, Service: pathprobe.ServiceResult{Answered: port80}})
}

func portClosed(nodes ...string) step {
	return probed(pathprobe.Result{Nodes: nodes, Service: pathprobe.ServiceResult{Lost: port80, Confirmed: port80}})
}

func pathLost(service pathprobe.ServiceResult) step {
	return probed(pathprobe.Result{Lost: true, Confirmed: true, Service: service})
}

func blip(w *world) { probed(pathprobe.Result{Lost: true})(w) }
func lost(w *world) {
	pathLost(pathprobe.ServiceResult{Lost: pathprobe.Echo(), Confirmed: pathprobe.Echo()})(w)
}
func onlyEcho(w *world) { pathLost(pathprobe.ServiceResult{Answered: pathprobe.Echo()})(w) }
func returned(w *world) { pathLost(pathprobe.ServiceResult{Returned: true})(w) }

// outage is a loss that has lasted for long enough to act.
func outage(w *world) { inTurn(lost, wait(timing.LossConfirm))(w) }

func peerProbed(kind pathprobe.Kind, node string, answered bool) step {
	result := pathprobe.Result{Lost: true}
	if answered {
		result = pathprobe.Result{Nodes: []string{node}}
	}
	return func(w *world) {
		w.net.ApplyPeerProbe(pathprobe.Target{Kind: kind, Node: node}, result)
		w.net.TrackLinks()
	}
}

func mute(node string) step     { return peerProbed(pathprobe.ToNode, node, false) }
func uplinkUp(node string) step { return peerProbed(pathprobe.ToUplink, node, true) }
func routerUp(node string) step { return peerProbed(pathprobe.ToRouter, node, true) }
func uplinkDown(node string) step {
	return together(uplinkUp(node), peerProbed(pathprobe.ToUplink, node, false))
}
func routerDown(node string) step {
	return together(routerUp(node), peerProbed(pathprobe.ToRouter, node, false))
}

// losesUnheard is a node's routed answer that its probes are lost.
func losesUnheard(node string) step {
	result := pathprobe.Result{Nodes: []string{node}, Troubles: new(pathprobe.Troubles)}
	result.Troubles.Add(pathprobe.ProbesLost, "atm")
	return together(uplinkUp(node), func(w *world) { w.net.ApplyPeerProbe(pathprobe.Target{Kind: pathprobe.ToNode, Node: node}, result) })
}

// newFirewall drops this node's probes, although its link works.
func newFirewall(w *world) { together(routerUp("a1"), uplinkDown("a1"))(w) }

// What the routers pass on.

func advertised(route observed.ReceivedRoute) step {
	return func(w *world) { w.net.ApplyReceived(firstVIP(), []observed.ReceivedRoute{route}) }
}

func reflected(node string, n int) step {
	return advertised(observed.ReceivedRoute{Router: ownRouter, Node: node, Rank: n})
}
func withdrawn(w *world) { advertised(observed.ReceivedRoute{Router: ownRouter, Withdrawn: true})(w) }

func session(established bool) step {
	return func(w *world) {
		w.net.ApplySessions(map[string]observed.Session{ownRouter: {Established: established, Since: w.node.Now}})
	}
}

// kernelHas installs routes for so many of the VIPs, and for other destinations of their family.
func kernelHas(count int) step {
	return func(w *world) {
		is4 := w.view.VIPs()[0].Addr().Is4()
		routes := observed.KernelRoutes{VIPs: map[netip.Prefix]bool{}, IPv4: is4, IPv6: !is4}
		for _, vip := range w.view.VIPs()[:count] {
			routes.VIPs[vip] = true
		}
		w.net.ApplyKernelRoutes(routes)
	}
}
