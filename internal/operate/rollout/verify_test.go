package rollout

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/services"
)

func healthy() *control.Status {
	return &control.Status{
		Node: "a", State: "running", Config: control.ConfigState{Digest: "new"},
		Cluster:    &control.Cluster{Nodes: []control.Node{{Name: "b", Liveness: alive, Sees: []string{"a"}}}},
		Neighbours: []control.Neighbour{{Address: "192.0.2.1", Established: true}},
		Services: []control.Service{{
			Name: "atm", Fitness: services.Ready, Verified: control.ServiceVerified,
			Holders: []control.Holder{{Node: "b", Exported: 1, Of: 1}}, Paths: control.Paths{{State: control.PathReached}},
		}},
	}
}

// failuresOf returns the evidence that a daemon sends for the paths whose probes are lost or refused.
func failuresOf(paths control.Paths) (all []control.Evidence) {
	for _, p := range paths {
		if p.Port != 0 {
			all = append(all, control.Evidence{VIP: p.VIP, Port: p.Port, State: control.StateDown, Basis: control.BasisPortRefused})
		} else if p.State == control.PathUnreachable {
			all = append(all, control.Evidence{VIP: p.VIP, State: control.StateDown, Basis: control.BasisProbesLost})
		}
	}
	return all
}

// Each fault stops a rollout, unless the node had it before.
func TestHarmIsWhatTheChangeHasBroken(t *testing.T) {
	for name, c := range map[string]struct {
		fault            func(*control.Status)
		outages, pending int
	}{
		"none":      {func(*control.Status) {}, 0, 0},
		"hold-down": {func(s *control.Status) { s.Services[0].Fitness = services.Trial }, 0, 0},
		"new site": {func(s *control.Status) {
			s.Services[0].Paths[0] = control.Path{Site: "b", State: control.PathUnverified}
		}, 0, 0},
		"rejected":   {func(s *control.Status) { s.Cluster.Nodes[0].Sees = nil }, 0, 1},
		"check":      {func(s *control.Status) { s.Services[0].Fitness = services.Out }, 0, 1},
		"session":    {func(s *control.Status) { s.Neighbours[0].Established = false }, 0, 1},
		"unverified": {func(s *control.Status) { s.Services[0].Paths[0].State = control.PathUnverified }, 0, 1},
		"handover":   {func(s *control.Status) { s.Services[0].Handovers = []control.Handover{{Node: "a"}} }, 0, 1},
		"no route":   {func(s *control.Status) { s.Services[0].Holders = nil }, 1, 0},
		"unreachable": {func(s *control.Status) {
			s.Services[0].Paths[0].State = control.PathUnreachable
			s.Services[0].Evidence = failuresOf(s.Services[0].Paths)
		}, 1, 0},
	} {
		now := healthy()
		c.fault(now)
		want := expectation{digest: "new", before: healthy(), cluster: healthy(), peers: []string{"b"}, hasProbes: true}
		outages, pending := want.unmet(now)
		if diff := cmp.Diff([]int{c.outages, c.pending}, []int{len(outages), len(pending)}); diff != "" {
			t.Errorf("%s: %q, %q", name, outages, pending)
		}
		want.before = now
		if outages, pending := want.unmet(now); outages != nil || pending != nil {
			t.Errorf("%s, also before the change: %q, %q", name, outages, pending)
		}
	}
}

func TestNewClusterMustServe(t *testing.T) {
	now := healthy()
	now.Config.Digest = "old"
	now.Cluster.Nodes[0].Liveness = "dead"
	now.Neighbours[0].Established = false
	now.Services[0].Holders = nil
	now.Services[0].Fitness = services.Out
	want := expectation{digest: "new", peers: []string{"b"}}
	if outages, pending := want.unmet(now); len(outages) != 0 || len(pending) != 3 {
		t.Errorf("%q, %q", outages, pending)
	}
}

func TestNewVIPs(t *testing.T) {
	old := netip.MustParsePrefix("10.255.0.1/32")
	typo := netip.MustParsePrefix("10.255.0.9/32")
	works := control.Path{VIP: old, State: control.PathReached}
	lost := control.Path{VIP: typo, State: control.PathUnverified}
	for name, c := range map[string]struct {
		paths              control.Paths
		holderDigest       string
		outages, unreached int
	}{
		"replaced, and lost":            {control.Paths{lost}, "", 1, 1},
		"replaced, and reached":         {control.Paths{{VIP: typo, State: control.PathReached}}, "", 0, 0},
		"not yet on the active node":    {control.Paths{{VIP: typo, State: control.PathUnreachable}}, "old", 0, 1},
		"added, and lost":               {control.Paths{works, lost}, "", 0, 1},
		"added, with nothing on a port": {control.Paths{works, {VIP: typo, State: control.PathReached, Port: 80}}, "", 0, 1},
	} {
		before, now := healthy(), healthy()
		before.Services[0].Paths = control.Paths{works}
		now.Services[0].Paths = c.paths
		now.Services[0].Evidence = failuresOf(c.paths)
		now.Cluster.Nodes[0].Digest = c.holderDigest
		now.Cluster.Nodes = append(now.Cluster.Nodes, control.Node{Name: "a"})
		want := expectation{digest: "new", before: before, cluster: before, hasProbes: true, hasPorts: map[netip.Prefix]bool{}}
		for _, path := range c.paths {
			want.hasPorts[path.VIP] = false
		}
		outages, pending := want.unmet(now)
		if unreached := slices.Concat(want.unreachedNew(now)); len(outages) != c.outages || len(unreached) != c.unreached || pending != nil {
			t.Errorf("%s: %q, %q, %v", name, outages, pending, unreached)
		}
	}
}

// The state comes from the daemon's evidence, whatever the probes of the paths suggest.
func TestEvidenceDecides(t *testing.T) {
	vip := netip.MustParsePrefix("10.255.0.1/32")
	with := func(path control.Path, delivery control.Delivery, state control.ServiceState, basis control.Basis) *control.Status {
		status := healthy()
		path.VIP = vip
		s := &status.Services[0]
		s.Paths = control.Paths{path}
		s.Delivery = delivery
		s.Summary = "why"
		s.Evidence = []control.Evidence{{VIP: vip, Port: 443, State: state, Basis: basis}}
		return status
	}
	probed := control.Path{State: control.PathReached, ServiceVerified: true}
	filtered := control.Path{State: control.PathReached, Port: 443}
	const missing = "; no probe confirms atm (atm: why)"
	for name, c := range map[string]struct {
		now     *control.Status
		outages int
		verdict string
	}{
		"clients are served behind a filter": {with(filtered, control.DeliveryServed, control.StateUp, control.BasisClients), 0, " and verified"},
		"clients fail although probes pass":  {with(probed, control.DeliveryFailed, control.StateDown, control.BasisClientsFail), 1, missing},
		"no client has come": {
			with(probed, control.DeliveryUnverified, control.StateUnverified, control.BasisNoDatagram), 0, missing,
		},
	} {
		before := with(probed, control.DeliveryServed, control.StateUp, control.BasisServiceProbe)
		want := expectation{digest: "new", before: before, cluster: before, hasProbes: true, hasPorts: map[netip.Prefix]bool{vip: true}}
		outages, pending := want.unmet(c.now)
		if verdict := describeUnverified(unverifiedServices(c.now)); len(outages) != c.outages || pending != nil || verdict != c.verdict {
			t.Errorf("%s: %q, %q, %q", name, outages, pending, verdict)
		}
		empty := healthy()
		empty.Services = nil
		want.before = empty
		if certain, doubtful := want.unreachedNew(c.now); len(certain) != c.outages || doubtful != nil {
			t.Errorf("%s, as a new service: %q, %q", name, certain, doubtful)
		}
	}
}
