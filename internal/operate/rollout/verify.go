package rollout

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/services"
)

const alive = string(cluster.Alive)

// expectation is what must hold on a node after its step. A fault that existed before the rollout does not count.
type expectation struct {
	digest    string
	before    *control.Status // of the node, or nil for a new one
	cluster   *control.Status // of any node before the rollout, or nil for a new cluster
	peers     []string        // the nodes that must be running
	hasProbes bool            // the configuration has path probes
	drained   bool            // the rollout has drained this node
	trusted   bool            // its peers have just been given its key

	hasPorts map[netip.Prefix]bool // for each VIP of the new configuration

	// isPush means that the step has changed the firewall or HAProxy. A handover is then the result of a repair, and no harm.
	isPush     bool
	watchUntil time.Time // The step is not verified earlier, because its harm would not have shown yet.

	changesFirewall bool // Then before is not nil.
}

// unmet compares a status with the expectation. It returns the outages that clients suffer, and the other conditions
// that are not met yet.
func (e *expectation) unmet(now *control.Status) (outages, pending []string) {
	if now.Config.Digest != e.digest {
		pending = append(pending, "the new configuration has not been applied: "+cmp.Or(now.Config.LastError, "see journalctl -u rhid"))
	}
	if now.State != "running" {
		pending = append(pending, "the daemon is "+now.State)
	}
	pending = slices.Concat(pending, e.unmetPeers(now), e.unmetSessions(now))
	old := e.indexBefore()
	whole := wholeNames(now)
	for i := range now.Services {
		s := now.Services[i]
		if isSettled(now, &s) && old.lostVIP[cmp.Or(whole[s.Name], s.Name)] { // the service's new VIP replaces one that worked
			certain, _ := e.unreached(now, &s, old)
			outages = append(outages, certain...)
		}
		before := old.service(&s)
		if e.cluster != nil { // a new service or VIP harms nobody
			s.Paths = slices.DeleteFunc(slices.Clone(s.Paths), func(p control.Path) bool { return old.byVIP[p.VIP] == nil })
			atNewVIP := func(e control.Evidence) bool { return e.VIP.IsValid() && old.byVIP[e.VIP] == nil }
			s.Evidence = slices.DeleteFunc(slices.Clone(s.Evidence), atNewVIP)
		}
		if before == nil && e.cluster != nil {
			continue
		}
		if outage := findOutage(&s); outage != "" && before != nil && findOutage(before) == "" {
			outages = append(outages, outage)
		} else if outage != "" && before == nil {
			pending = append(pending, outage)
		}
		pending = append(pending, e.unmetService(&s, before, now.Site)...)
		if e.isPush && before != nil {
			pending = append(pending, newlyClosedPorts(&s, before, now.Node)...)
		}
	}
	return outages, pending
}

func (e *expectation) unmetPeers(now *control.Status) (pending []string) {
	for _, name := range e.peers {
		if name == now.Node {
			continue
		}
		peer := findNode(now, name)
		if peer == nil {
			continue
		}
		peerBefore := findNode(e.before, name)
		mustAccept := e.trusted || peerBefore == nil || slices.Contains(peerBefore.Sees, now.Node)
		switch {
		case peer.Liveness != alive:
			pending = append(pending, fmt.Sprintf("node %s is %s", name, peer.Liveness))
		case mustAccept && !slices.Contains(peer.Sees, now.Node):
			pending = append(pending, fmt.Sprintf("node %s does not accept it; see rhid status there", name))
		}
	}
	return pending
}

// unmetSessions lists the sessions that the node has lost. Those that a new node lacks are a shortfall.
func (e *expectation) unmetSessions(now *control.Status) (pending []string) {
	if e.before == nil {
		return nil
	}
	for i := range now.Neighbours {
		n := &now.Neighbours[i]
		hadSession := func(old control.Neighbour) bool { return old.Address == n.Address && old.Established }
		if !n.Established && slices.ContainsFunc(e.before.Neighbours, hadSession) {
			pending = append(pending, fmt.Sprintf("there is no session with router %s: %s", n.Address, n.Why))
		}
		hadBFD := func(old control.Neighbour) bool {
			return old.Address == n.Address && old.BFD != nil && old.BFD.State == "up"
		}
		if n.BFD != nil && n.BFD.State != "up" && slices.ContainsFunc(e.before.Neighbours, hadBFD) {
			pending = append(pending, fmt.Sprintf("BFD with router %s is down: %s", n.Address, n.BFD.Why))
		}
	}
	return pending
}

// brokenSessions lists the sessions that have ended since a change of the firewall, even if they are back. They are on the node's
// own LAN, so the WAN's losses are no excuse.
func (e *expectation) brokenSessions(now *control.Status) (broken []string) {
	if !e.changesFirewall {
		return nil
	}
	for i := range now.Neighbours {
		n := &now.Neighbours[i]
		at := slices.IndexFunc(e.before.Neighbours, func(old control.Neighbour) bool { return old.Address == n.Address })
		if at < 0 {
			continue
		}
		old := &e.before.Neighbours[at]
		if old.BFD != nil && n.BFD != nil && old.BFD.State == "up" && n.BFD.Flaps > old.BFD.Flaps {
			broken = append(broken, fmt.Sprintf("BFD with router %s has gone down since the new rules were loaded", n.Address))
		}
		if old.Established && n.Flaps > old.Flaps {
			broken = append(broken, fmt.Sprintf("the session with router %s has ended since the new rules were loaded", n.Address))
		}
	}
	return broken
}

// findOutage says why the clients of a service fail, or returns "". A service without a route counts at once, although
// its state allows some time for a new active node: the rollout has outageLimit for that.
func findOutage(s *control.Service) string {
	if lacksRoute(s) {
		return s.Name + ": " + describeMissingRoute(s)
	}
	if failures := s.Failures(); failures != nil {
		return s.Name + ": " + failures[0].Sentence()
	}
	return ""
}

// describeMissingRoute says only what the reporting node knows. The routers may have the route of a node that it does not hear.
func describeMissingRoute(s *control.Service) string {
	text := "this node hears of no node that announces it"
	if len(s.Holders) > 0 {
		text = s.Holders[0].Node + " announces it, but no router has that route"
	}
	if !s.Remote && s.Fitness < services.Drained {
		text += fmt.Sprintf("; this node is %s: %s", s.Fitness.Describe(), s.Reason.Evidence)
	}
	return text
}

func lacksRoute(s *control.Service) bool {
	return !slices.ContainsFunc(s.Holders, control.Holder.Reached)
}

// isShownByClients reports that every port of a path's VIP works, and that clients have shown this where probes cannot.
// One site's clients are enough, as they are for the state.
func isShownByClients(s *control.Service, path *control.Path) bool {
	return slices.ContainsFunc(s.Evidence, func(e control.Evidence) bool {
		listsNoPort := e.Port == 0 && !s.Delivered().Fails() // Such a service is never served, so its clients are the best evidence.
		works := s.Delivered() == control.DeliveryServed || listsNoPort
		return works && e.VIP == path.VIP && (e.Basis == control.BasisClients || e.Basis == control.BasisDatagrams)
	})
}

// unmetService returns the conditions that a service does not meet yet. before is nil in a new cluster.
func (e *expectation) unmetService(s, before *control.Service, site string) (pending []string) {
	for _, path := range s.Paths {
		if !e.hasProbes || path.ServiceVerified || isShownByClients(s, &path) {
			continue
		}
		if path.State == control.PathUnverified && e.mustVerify(&path, before, site) {
			pending = append(pending, fmt.Sprintf("%s: no probe from site %s has reached %s", s.Name, path.Site, path.VIP))
		} else if e.hasPorts[path.VIP] && wasServiceVerified(before, &path) {
			pending = append(pending, fmt.Sprintf("%s: no service probe from site %s connects to %s", s.Name, path.Site, path.VIP))
		}
	}
	// A node that is new to the service has no fitness to lose, so its lack is a shortfall.
	hadFitness := before != nil && e.before != nil && !before.Remote
	if hadFitness && !e.drained && !s.Remote && s.Fitness < min(services.Trial, before.Fitness) {
		pending = append(pending, fmt.Sprintf("%s is %s here: %s", s.Name, s.Fitness, s.Reason.Evidence))
	}
	if len(s.Handovers) > 0 && !e.isPush && (before == nil || len(before.Handovers) == 0) {
		pending = append(pending, fmt.Sprintf("%s: %s is handing it over: %s", s.Name, s.Handovers[0].Node, s.Handovers[0].Obstacle()))
	}
	return pending
}

// mustVerify reports whether probes must confirm a path: in a new cluster, or if they confirmed it before. For a new
// node, the path from its own site must also be confirmed if any site reached the VIP before.
func (e *expectation) mustVerify(path *control.Path, before *control.Service, site string) bool {
	return before == nil || slices.ContainsFunc(before.Paths, func(old control.Path) bool {
		return passed(old) && old.VIP == path.VIP && (old.Site == path.Site || (e.before == nil && path.Site == site))
	})
}

func passed(p control.Path) bool { return p.State == control.PathReached || p.ServiceVerified }

func wasServiceVerified(before *control.Service, path *control.Path) bool {
	return before != nil && slices.ContainsFunc(before.Paths, func(old control.Path) bool {
		return old.ServiceVerified && old.VIP == path.VIP && old.Site == path.Site
	})
}

// unverifiedServices returns the services whose clients are not shown to be served.
func unverifiedServices(now *control.Status) (unverified []*control.Service) {
	for i := range now.Services {
		if s := &now.Services[i]; s.Delivered() != control.DeliveryServed {
			unverified = append(unverified, s)
		}
	}
	return unverified
}

func serviceNames(all []*control.Service) []string {
	names := make([]string, len(all))
	for i, s := range all {
		names[i] = s.Name
	}
	return names
}

func findNode(status *control.Status, name string) *control.Node {
	if status == nil || status.Cluster == nil {
		return nil
	}
	if i := slices.IndexFunc(status.Cluster.Nodes, func(n control.Node) bool { return n.Name == name }); i >= 0 {
		return &status.Cluster.Nodes[i]
	}
	return nil
}
