package delivery

import (
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/failover/flowloss"
	"rhid/services"
)

// This file evaluates one port of a VIP for one site. sum.go sums up the results for the service.

// port is a port of a VIP, from the service's `ports` or `udp_ports`. The number is 0 if the service lists no port.
type port struct {
	vip    netip.Prefix
	number uint16
	udp    bool
}

func portsOf(service *model.Service, vip netip.Prefix) (ports []port) {
	for _, number := range service.Ports() {
		ports = append(ports, port{vip: vip, number: number})
	}
	for _, number := range service.Conf.UDPPorts {
		ports = append(ports, port{vip: vip, number: uint16(number), udp: true}) //nolint:gosec // validated
	}
	if ports == nil {
		return []port{{vip: vip}}
	}
	return ports
}

// isSubjectOf reports whether a node's result on its clients' traffic is about this port.
func (p port) isSubjectOf(e *cluster.ClientEvidence) bool {
	return e.VIP == p.vip && e.Port == p.number && e.UDP == p.udp
}

// isLostIn reports whether a node's lost probes concern this port: the port's own probes are lost, or all of the VIP's.
func (p port) isLostIn(probes *cluster.Path) bool {
	return len(probes.LostPorts) == 0 || (!p.udp && slices.Contains(probes.LostPorts, p.number))
}

// siteView is what the live nodes know about one VIP, as the clients of one site reach it.
type siteView struct {
	path    *control.Path
	all     []Witness
	servers []*Witness // the nodes that the site's clients may arrive at

	partialLoss flowloss.Loss

	mayReachSilentNode bool
	spreadsFlows       bool // The routers may divide the traffic between several active nodes.
	inOutage           bool // The VIP has been found unreachable, and the search has not ended yet.
}

// Evidence returns the state of each port of each VIP, as seen from each site, with the observation that shows the state. The field Detail
// stays empty. The argument `paths` is the result of [Reports.Paths]. The argument inOutage means that the VIP has been found unreachable,
// and that the search has not ended yet.
func (r Reports) Evidence(paths control.Paths, inOutage bool) (all []control.Evidence) {
	witnesses := r.Live
	for i := range paths {
		path := &paths[i]
		view := siteView{inOutage: inOutage, path: path, all: witnesses, servers: serversOf(path, witnesses)}
		view.mayReachSilentNode = r.mayReachSilentNode(path)
		view.partialLoss = r.partialLossAt(path)
		view.spreadsFlows = r.service.SpreadsFlows()
		for _, p := range portsOf(r.service, path.VIP) {
			e := view.judge(p)
			e.VIP = p.vip
			e.Port = int(p.number)
			e.UDP = p.udp
			e.Site = path.Site
			all = append(all, e)
		}
	}
	if inOutage {
		continueOutage(all, witnesses)
	}
	return all
}

// continueOutage marks a port as down if nothing shows that it works. It runs during an outage, which goes on until a probe or a client
// succeeds. Otherwise the outage would seem to end between two attempts of a search, when no loss is confirmed. If some ports worked in
// an earlier attempt, the outage goes on as a partial outage.
func continueOutage(all []control.Evidence, witnesses []Witness) {
	if ClientsOverruleProbes(all) || slices.ContainsFunc(all, func(e control.Evidence) bool { return e.Fails() }) {
		return
	}
	works := map[port]bool{}
	for i := range all {
		if all[i].State == control.StateUp {
			works[portOf(&all[i])] = true
		}
	}
	for i := range all {
		e := &all[i]
		mayBeIdle := e.UDP && len(works) > 0 // Other ports work, and UDP ports are not probed, so this port may just be idle.
		if !works[portOf(e)] && !mayBeIdle {
			e.State = DownIf(len(works) > 0 || !hasPartlyWorked(witnesses))
			e.Basis = control.BasisProbesLost
			e.Nodes = nil
		}
	}
}

// hasPartlyWorked reports whether some ports worked during a failed attempt of the present search.
func hasPartlyWorked(witnesses []Witness) bool {
	return slices.ContainsFunc(witnesses, func(w Witness) bool { return w.State.LastAttempt().Served > 0 })
}

// serversOf returns the nodes at which a site's clients may arrive: the nodes that the site's path probes reach, and the site's own
// announcers. If there are no such nodes, it returns all announcers.
func serversOf(path *control.Path, all []Witness) []*Witness {
	var near, announcing []*Witness
	for i := range all {
		w := &all[i]
		if slices.Contains(path.Nodes, w.Name) || (w.State.Announcing && w.Site == path.Site) {
			near = append(near, w)
		}
		if w.State.Announcing {
			announcing = append(announcing, w)
		}
	}
	if near == nil {
		return announcing
	}
	return near
}

// judge returns the state of a port. It checks in this order: failing clients; lost probes, unless clients are seen to be served; the loss
// of some flows. Without any of these, the port is up if anything shows that it works. Weaker signs of a failure, such as a refused service
// probe, count only if nothing shows that the port works.
func (v *siteView) judge(p port) control.Evidence {
	success := v.success(p)
	if failure := v.failingClients(p); failure.Nodes != nil {
		servedElsewhere := slices.ContainsFunc(success.Nodes, func(node string) bool { return !slices.Contains(failure.Nodes, node) })
		servedAtOtherPort := p.number == 0 && slices.ContainsFunc(v.servers, func(w *Witness) bool { return w.servesAnyPortOf(p.vip) })
		failure.State = DownIf(!servedElsewhere && !servedAtOtherPort)
		return failure
	}
	if failure := v.failingBehindProxy(p, success.Nodes); failure.Nodes != nil {
		return failure
	}
	if v.isUnreachable(p) {
		return control.Evidence{State: DownIf(success.Nodes == nil), Basis: control.BasisProbesLost}
	}
	if v.partialLoss.Place != flowloss.Nowhere && v.partialLoss.Port == p.number && !p.udp {
		return evidenceOfLoss(v.partialLoss)
	}
	if success.Nodes != nil {
		success.Incomplete = v.mayFailElsewhere(p) || v.isLeavingFailedServers()
		return success
	}
	if failure := v.silentFailure(p); failure.State != "" {
		return failure
	}
	return control.Evidence{State: control.StateUnverified, Basis: v.missingEvidence(p), Nodes: v.path.Nodes}
}

// mayFailElsewhere reports whether some of the site's clients may fail at a port although others succeed, as with ECMP: a node of the site
// is losing its service probes, or the clients may arrive at a node that has failed, or that no service probe has tested.
func (v *siteView) mayFailElsewhere(p port) bool {
	isLost := func(_ *Witness, probes *cluster.Path) bool {
		return probes.Service == cluster.ServiceLost && !probes.Accepts(p.number)
	}
	isDoubtful := func(w *Witness) bool { return w.State.Unprobed || w.hasFailed() || v.isUntestedMember(p, w) }
	return v.anyProbes(p, isLost) || slices.ContainsFunc(v.servers, isDoubtful)
}

// isUntestedMember reports whether the routers spread the traffic over several nodes by ECMP, and no service probe has tested the given
// node at a port. A node cannot probe itself, so only the service probes of the other nodes count.
func (v *siteView) isUntestedMember(p port, member *Witness) bool {
	return v.spreadsFlows && !slices.ContainsFunc(v.all, func(w Witness) bool {
		probes, _ := w.State.PathTo(p.vip)
		return w.Name != member.Name && probes.Accepts(p.number)
	})
}

// DownIf returns the state of something whose clients fail: down if all of them do, and degraded otherwise.
func DownIf(allFail bool) control.ServiceState {
	if allFail {
		return control.StateDown
	}
	return control.StateDegraded
}

// success returns the evidence that a port works. Nodes is empty if there is no such evidence.
func (v *siteView) success(p port) control.Evidence {
	e := control.Evidence{State: control.StateUp, Basis: control.BasisServiceProbe, Nodes: v.probedNodes(p)}
	if p.number == 0 {
		e.Basis = control.BasisRoute
	}
	if e.Nodes != nil {
		return e
	}
	e.Basis = control.BasisClients
	for _, w := range v.servers {
		drawsSite := w.Site == v.path.Site || slices.Contains(v.path.Nodes, w.Name)
		if drawsSite && w.serves(p) {
			e.Nodes = append(e.Nodes, w.Name)
			if w.spotCheck(p).OneWay {
				e.Basis = control.BasisDatagrams
			}
		}
	}
	return e
}

// probedNodes returns the nodes at which a probe shows that a port works for the site. A node whose health checks fail
// is not among them, because a proxy accepts connections even if it has no server left.
func (v *siteView) probedNodes(p port) (nodes []string) {
	switch {
	case p.udp:
		return nil
	case p.number == 0 && len(v.path.Nodes) > 0:
		return v.reachedNodes()
	case p.number == 0, v.mayReachSilentNode:
		return nil
	}
	for _, server := range v.servers {
		testable := !server.State.Unprobed && !server.hasFailed()
		if testable && v.probeConnects(p, server) {
			nodes = append(nodes, server.Name)
		}
	}
	return nodes
}

// reachedNodes returns the nodes that the site's path probes reach, without those whose health checks fail.
func (v *siteView) reachedNodes() (nodes []string) {
	for _, node := range v.path.Nodes {
		if !slices.ContainsFunc(v.servers, func(w *Witness) bool { return w.Name == node && w.hasFailed() }) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// probeConnects reports whether a service probe from the site connects to a port of a node. A node cannot probe itself,
// so for a node that its own site reaches, the probes from other sites count too.
func (v *siteView) probeConnects(p port, server *Witness) bool {
	reachedInOwnSite := server.Site == v.path.Site && slices.Contains(v.path.Nodes, server.Name)
	for i := range v.all {
		w := &v.all[i]
		if w == server || (w.Site != v.path.Site && !reachedInOwnSite) {
			continue
		}
		if w.Site == server.Site && server.State.LANFault == cluster.GatewayLost { // The answers to a site peer need no gateway.
			continue
		}
		probes, _ := w.State.PathTo(p.vip)
		// Path probes do not show which announcer has answered the service probe if a firewall drops them, or if ECMP hashes their single flow
		// back to the sender w. In the second case w has clients too, so another node's service probe must connect as well.
		hashedBack := v.spreadsFlows && w.Site == server.Site && slices.Equal(probes.Nodes, []string{w.Name})
		answererUnknown := len(probes.Nodes) == 0 || (hashedBack && !v.isUntestedMember(p, w))
		mayArrive := slices.Contains(probes.Nodes, server.Name) || (answererUnknown && server.State.Announcing)
		if mayArrive && probes.Accepts(p.number) {
			return true
		}
	}
	return false
}

// failingClients returns the evidence that clients fail at a port. Nodes is empty if there is no such evidence.
func (v *siteView) failingClients(p port) control.Evidence {
	e := control.Evidence{Basis: control.BasisClientsFail}
	for _, w := range v.servers {
		check := w.spotCheck(p)
		if check.IsOutage() || w.watchVerdict(p).IsOutage() {
			e.Nodes = append(e.Nodes, w.Name)
			e.Cause = alarm.Cause(check.Symptom)
		}
	}
	return e
}

// isUnreachable reports whether a node of the site has lost probes of a port that used to pass, and the loss does not concern that node
// alone. If a node sees that its own clients are served, its lost probes do not count.
func (v *siteView) isUnreachable(p port) bool {
	return v.anyProbes(p, func(w *Witness, probes *cluster.Path) bool {
		return probes.Unreachable && !probes.SoleObserver && p.isLostIn(probes) && !w.servesAnyPortOf(p.vip)
	})
}

// hasUnconfirmedLoss is like isUnreachable, for a loss that has not lasted for long enough yet.
func (v *siteView) hasUnconfirmedLoss(p port) bool {
	return v.anyProbes(p, func(w *Witness, probes *cluster.Path) bool {
		return probes.Suspect && !probes.SoleObserver && !probes.Filtered && p.isLostIn(probes) && !w.servesAnyPortOf(p.vip)
	})
}

// silentFailure returns the evidence that a port fails although no failing client is seen there: the clients' packets have stopped
// arriving, the port refuses service probes, or probes are lost again during an outage. State is empty if there is no such evidence.
func (v *siteView) silentFailure(p port) control.Evidence {
	down := control.Evidence{State: control.StateDown}
	var cutOff []string
	for _, w := range v.servers {
		if w.spotCheck(p).Verdict == cluster.ClientsCutOff {
			cutOff = append(cutOff, w.Name)
		}
	}
	refused := func(_ *Witness, probes *cluster.Path) bool {
		return probes.Service == cluster.ServiceRefused && probes.Port == p.number && !p.udp
	}
	switch {
	case cutOff != nil && len(cutOff) == len(v.servers) && !v.mayReachSilentNode:
		down.Basis = control.BasisNothingArrives
		down.Cause = alarm.CauseNothingArrives
		down.Nodes = cutOff
	case v.anyProbes(p, refused):
		down.Basis = control.BasisPortRefused
		down.Cause = alarm.CauseNoListener
	case v.inOutage && v.hasUnconfirmedLoss(p): // Each attempt of a search has to confirm the loss again.
		down.State = DownIf(!hasPartlyWorked(v.all))
		down.Basis = control.BasisProbesLost
	default:
		return control.Evidence{}
	}
	return down
}

// missingEvidence says why nothing shows whether a port works.
func (v *siteView) missingEvidence(p port) control.Basis {
	keepsConnections := func(w *Witness) bool { return w.spotCheck(p).Verdict == cluster.ClientsUnknown }
	probesOthers := func(w *Witness, _ *cluster.Path) bool { return !w.State.Announcing || p.number == 0 }
	switch {
	case v.mayReachSilentNode:
		return control.BasisSilentNode
	case slices.ContainsFunc(v.servers, (*Witness).hasFailed):
		return control.BasisChanging
	case slices.ContainsFunc(v.servers, keepsConnections):
		return control.BasisOldConnections
	case v.hasUnconfirmedLoss(p):
		return control.BasisUnconfirmedLoss
	case p.udp:
		return control.BasisNoDatagram
	case v.anyProbes(p, probesOthers):
		return control.BasisProbesUnanswered
	default:
		return control.BasisNoProber
	}
}

// anyProbes reports whether the probe results of some node of the site match.
func (v *siteView) anyProbes(p port, matches func(*Witness, *cluster.Path) bool) bool {
	for i := range v.all {
		w := &v.all[i]
		if w.Site != v.path.Site {
			continue
		}
		at := slices.IndexFunc(w.State.Paths, func(probes cluster.Path) bool { return probes.VIP == p.vip })
		if at >= 0 && matches(w, &w.State.Paths[at]) {
			return true
		}
	}
	return false
}

func (w *Witness) hasFailed() bool { return w.State.Fitness == services.Out }

// spotCheck returns the node's spot check of a port, or the zero value. A spot check is the result of watching the clients of a port that
// no service probe tests. For a service that lists no port, an outage at any port that the node has found counts.
func (w *Witness) spotCheck(p port) cluster.SpotCheck {
	for _, check := range w.State.SpotChecks {
		failsUnlisted := p.number == 0 && check.VIP == p.vip && check.IsOutage()
		if p.isSubjectOf(&check.ClientEvidence) || failsUnlisted {
			return check
		}
	}
	return cluster.SpotCheck{}
}

// watchVerdict returns what the node's failover rules have concluded about the clients of a port, or the zero value.
func (w *Witness) watchVerdict(p port) cluster.ClientEvidence {
	for _, e := range w.State.Clients {
		if p.isSubjectOf(&e) {
			return e
		}
	}
	return cluster.ClientEvidence{}
}

// serves reports whether the node has recently seen a client served at a port. The failover rules keep the result ClientsServed until a
// client contradicts it, so that result counts only with recent connections.
func (w *Witness) serves(p port) bool {
	if w.hasFailed() {
		return false
	}
	if check := w.spotCheck(p); check.Verdict != "" {
		return check.Verdict == cluster.ClientsServed
	}
	watched := w.watchVerdict(p)
	return watched.Verdict == cluster.ClientsServed && watched.Completed+watched.Working > 0
}

func (w *Witness) servesAnyPortOf(vip netip.Prefix) bool {
	served := func(c cluster.SpotCheck) bool { return c.VIP == vip && c.Verdict == cluster.ClientsServed }
	return slices.ContainsFunc(w.State.SpotChecks, served)
}

// ClientsOverruleProbes reports whether clients are seen to be served, and no port fails in any site.
func ClientsOverruleProbes(evidence []control.Evidence) bool {
	isServed := func(e control.Evidence) bool {
		return e.Basis == control.BasisClients || e.Basis == control.BasisDatagrams
	}
	return slices.ContainsFunc(evidence, isServed) && !slices.ContainsFunc(evidence, func(e control.Evidence) bool { return e.Fails() })
}

// WatchVerdict returns what the node's failover rules have concluded about the clients of the VIP and port that the argument `check` names,
// or "".
func (w *Witness) WatchVerdict(check *cluster.SpotCheck) cluster.ClientVerdict {
	return w.watchVerdict(port{vip: check.VIP, number: check.Port, udp: check.UDP}).Verdict
}
