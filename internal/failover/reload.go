package failover

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"rhid/announce"
	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/health"
	"rhid/internal/failover/view"
	"rhid/internal/pathprobe"
	"rhid/services"
)

// applyModel switches to m. Services, checks and links that both models have keep their state.
func (e *Engine) applyModel(m *model.Model) {
	e.node.Model = m
	e.routers.shared = sharedRouters(m)
	e.checks.Configure()
	e.replaceServices()
	e.forgetRemovedNodes()
	e.forwarding.Configure(views(e.local))
	for _, s := range e.local {
		s.retention = e.forwarding.Service(s.name)
	}
	e.dns.Configure()
	e.resetPublished()
	e.refreshOverrides()
	e.updateLinks()
	e.countSessions()
	for _, s := range e.local {
		s.updateHealth()
	}
	e.markAllDirty()
}

func (e *Engine) replaceServices() {
	old, paths := e.services, map[netip.Prefix]*vipPath{}
	for _, s := range old {
		e.timers.Set(&s.timer, time.Time{})
		maps.Copy(paths, s.paths) // a VIP may move to another service
	}
	clear(e.dirty)
	e.overruled, e.probes.guardedVIPs = map[netip.Prefix]announce.VIPStatus{}, 0
	e.services, e.byVIP = map[string]*service{}, map[netip.Prefix]*service{}
	e.local, e.wanted, e.undecided = nil, []*announce.VIP{}, 0
	for _, conf := range e.node.Model.Services {
		s := old[conf.Name]
		if s == nil || !s.isLocal() {
			s = e.newService(conf.Name)
			s.tracker, s.term = services.NewTracker(conf.Rules), restoreTerm(e.holds[conf.Name])
		}
		e.addLocalService(s, conf, paths)
	}
	parts := e.node.Config().Parts()
	e.ordered = make([]*service, len(parts))
	for i := range parts {
		conf := &parts[i]
		if e.services[conf.Name] == nil {
			e.services[conf.Name] = e.remoteService(conf, old[conf.Name])
		}
		e.ordered[i] = e.services[conf.Name]
	}
	e.effects.Wanted = e.wanted
	e.pruneHolds()
}

func (e *Engine) newService(name string) *service {
	s := &service{name: name, view: view.Service{Node: &e.node, Name: name}, candidates: map[string]*candidate{}}
	s.health = health.NewService(&s.view, e.checks)
	s.timer.Fire = func() { e.markDirty(s) }
	return s
}

func (e *Engine) forgetRemovedNodes() {
	removed := func(node string) bool {
		_, configured := e.node.Config().Node(node)
		return !configured
	}
	maps.DeleteFunc(e.probes.peers, func(node string, _ *peerProbes) bool { return removed(node) })
	for _, s := range e.ordered {
		maps.DeleteFunc(s.candidates, func(node string, _ *candidate) bool { return removed(node) })
	}
}

// remoteService returns the state of a service that this node only reports on. previous may be nil.
func (e *Engine) remoteService(conf *config.Service, previous *service) *service {
	s := previous
	if s == nil || s.isLocal() {
		s = e.newService(conf.Name)
	}
	s.Remote, s.Model = true, &model.Service{Name: conf.Name, Conf: conf}
	s.view.Remote, s.view.Model = true, s.Model
	return s
}

func (e *Engine) addLocalService(s *service, conf *model.Service, paths map[netip.Prefix]*vipPath) {
	s.Model, s.view.Model = conf, conf
	s.health.Configure()
	s.tracker.Configure(conf.Rules)
	e.local, e.services[s.name] = append(e.local, s), s
	s.paths = make(map[netip.Prefix]*vipPath, len(conf.Conf.VIPs))
	for _, vip := range conf.Conf.VIPs {
		e.byVIP[vip], s.paths[vip] = s, cmp.Or(paths[vip], new(vipPath))
	}
	s.probing.rate = pathprobe.Off // new VIPs start there, so the rate must be set again
	e.probes.guardedVIPs += len(s.handover.guard.vips)
	if s.Plan.Verdict == services.Undecided {
		e.undecided++
	}
	s.firstWanted = len(e.wanted)
	e.wanted = append(e.wanted, conf.Wanted(s.route)...)
	if s.route.Action == announce.Announce {
		s.export.updatedAt = e.node.Now // the new model may change its attributes
	}
}

// Announced returns the services that this node announces, may announce again, or retains connections of.
// A new model must keep them until they are handed over.
func (e *Engine) Announced() map[string]bool {
	names := map[string]bool{}
	for _, s := range e.local {
		if s.Act.Announcing() || s.handover.state == cluster.HandoverGuarded || s.retention.InChain() {
			names[s.name] = true
		}
	}
	return names
}

// HasRetiredService reports whether a service whose takeover order no longer names this node has been fully withdrawn.
func (e *Engine) HasRetiredService() bool {
	routed := func(vip netip.Prefix) bool { return remainingRoute(e.vips[vip]) != "" }
	return slices.ContainsFunc(e.local, func(s *service) bool {
		withdrawn := s.Act.Verdict == services.Withdraw && !s.route.Retain && s.handover.state != cluster.HandoverGuarded
		return withdrawn && !s.Model.Ordered() && !slices.ContainsFunc(s.Model.Conf.VIPs, routed)
	})
}

// CheckReload refuses a model that leaves no able node for a service that has one now.
func (e *Engine) CheckReload(m *model.Model) error {
	if !e.node.Clustered() {
		return nil
	}
	views := e.Inputs().Views
	for _, s := range m.Deciding(nil) {
		serves := func(node string) bool {
			return views[node].Alive && views[node].Services[s.Name].Fitness > services.Out
		}
		mayServe := func(node string) bool {
			return node == e.node.Self() || views[node].Alive && views[node].Services[s.Name].Fitness != services.Out
		}
		if slices.ContainsFunc(e.node.Model.Order(s.Name), serves) && !slices.ContainsFunc(s.Order, mayServe) {
			return fmt.Errorf("services: %s: order: none of %s is up and able to serve it, so it would have no active node; "+
				"use --force to override", s.Name, strings.Join(s.Order, ", "))
		}
	}
	return nil
}
