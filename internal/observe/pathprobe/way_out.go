package pathprobe

import (
	"net/netip"
	"slices"
	"time"

	"rhid/internal/sys/probemark"
)

// Probes leave through the BGP neighbours, but the answers to clients leave through the host's gateway, such as a VRRP address.
// That gateway can fail while the other router still brings clients in. This file tests it by comparison: it repeats a path probe
// that is being answered, and sends it through the gateway. If that copy goes unanswered, it sends the probe both ways at once.
// Where an access list drops the path probes, it repeats a service probe instead.

// firstWayOutPort is the first source port of the repeated service probes. It follows the reused ports of every router.
const firstWayOutPort = probemark.FirstPort + (maxGateways+maxFallbackGateways)*flowsPerPath

// wayOut is the state of a GatewayToSite or GatewayToVIP target. Its paths through the gateway have Gateway.Fallback set.
type wayOut struct {
	group    *egressGroup
	original *target // the target whose probe is repeated; nil if none is being answered
	port     uint16  // the port of the service probe that is repeated; 0 for a path probe
	misses   int     // how many probes in a row were answered only through the routers
}

// IsGatewayTest reports whether the target is a test of the host's gateway.
func (t Target) IsGatewayTest() bool { return t.Kind == GatewayToSite || t.Kind == GatewayToVIP }

// configureWaysOut returns both tests for each address family that is announced over BGP.
// With OSPF alone the host has the routers' own routes, so its probes take the way of its answers.
func (p *Prober) configureWaysOut(keep func(Target, Rate) *target) (tests []*target) {
	for _, family := range []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()} {
		i := slices.IndexFunc(p.egress.groups, func(group *egressGroup) bool {
			return group.first.Addr().Is4() == family.Is4() && len(p.settings.VIPs[group.first].Routers) > 0
		})
		if i < 0 {
			continue
		}
		p.egress.groups[i].testsGateway = true
		for _, kind := range []Kind{GatewayToSite, GatewayToVIP} {
			t := keep(Target{Kind: kind, VIP: netip.PrefixFrom(family, 0)}, Steady)
			if t.wayOut == nil {
				t.wayOut = new(wayOut)
			}
			t.wayOut.group = p.egress.groups[i]
			tests = append(tests, t)
		}
	}
	return tests
}

// updateWaysOut gives a group's tests the host's gateways. If there are none for the moment, the tests keep the last ones,
// because the neighbour table forgets a gateway that is down.
func (p *Prober) updateWaysOut(group *egressGroup, gateways []Gateway) {
	p.mu.Lock()
	defer p.mu.Unlock()
	routers := slices.DeleteFunc(slices.Clone(group.gateways), func(g Gateway) bool { return g.Fallback })
	if len(gateways) == 0 || len(routers) == 0 {
		return
	}
	isOtherRouter := func(router Gateway) bool {
		return !slices.ContainsFunc(gateways, func(gateway Gateway) bool { return gateway.Address == router.Address })
	}
	var both []Gateway
	if slices.ContainsFunc(routers, isOtherRouter) { // Otherwise the ordinary probes test the gateway.
		both = append(withFallback(nil, gateways), routers...)
	}
	for _, t := range p.schedule.waysOut {
		if t.wayOut.group == group {
			p.setGateways(t, both)
		}
	}
}

// takeWaysOut appends the tests that a steady tick probes.
func (p *Prober) takeWaysOut(due []*target, now time.Time) []*target {
	for _, t := range p.schedule.waysOut {
		if len(t.paths) > 0 && !t.queued && p.isWayOutDue(t, now) {
			due = append(due, t)
		}
	}
	return due
}

// isWayOutDue reports whether a steady tick probes a test. That of a VIP counts only while that of another site is not answered,
// so until then it needs only to be known to pass.
func (p *Prober) isWayOutDue(t *target, now time.Time) bool {
	toSite := p.targets[Target{Kind: GatewayToSite, VIP: t.VIP}]
	isReserve := t.Kind == GatewayToVIP && len(toSite.result.Nodes) > 0 && !toSite.awaitsAnswer()
	return !isReserve || now.Sub(t.paths[0].sentAt) > pathProbeInterval-fastInterval
}

// prepareWayOut runs before each probe of a test. It chooses the probe to repeat, and counts the last one if only the gateway has lost it.
func (p *Prober) prepareWayOut(t *target) (hasOriginal bool) {
	w := t.wayOut
	if w.original == nil || w.port != 0 || !p.mayRepeat(t, w.original) {
		p.chooseOriginal(t)
	}
	if w.original != nil {
		t.address = w.original.address
	}
	var gatewayAnswers, routerAnswers, routerMayAnswer bool
	for _, path := range t.paths {
		answers := path.node != "" && !path.waiting
		if path.gateway.Fallback {
			gatewayAnswers = gatewayAnswers || answers
		} else {
			routerAnswers = routerAnswers || answers
			routerMayAnswer = routerMayAnswer || path.node != ""
		}
	}
	switch {
	case gatewayAnswers || !routerMayAnswer:
		w.misses = 0
	case routerAnswers:
		w.misses++
	}
	if w.misses == doubtThreshold { // The gateway may have been replaced.
		p.egress.stale = true
	}
	p.updateResult(t)
	return w.original != nil
}

func (p *Prober) chooseOriginal(t *target) {
	candidates := p.schedule.peers.targets
	if t.Kind == GatewayToVIP {
		candidates = p.schedule.vips
	}
	w := t.wayOut
	w.port = 0
	if i := slices.IndexFunc(candidates, func(c *target) bool { return p.mayRepeat(t, c) }); i >= 0 {
		w.original = candidates[i]
		return
	}
	if w.original != nil {
		candidates = slices.Concat([]*target{w.original}, candidates) // The same VIP is kept for as long as it answers.
	}
	for _, c := range candidates {
		if port := c.answeredPort(p.opts.Self); port != 0 && c.group == w.group {
			w.original = c
			w.port = port
			return
		}
	}
	w.original = nil
	forget(t.paths)
}

// answeredPort returns a port of a VIP whose service probes arrive at a host although the path probes are lost, or 0.
func (t *target) answeredPort(self string) uint16 {
	if !t.result.Confirmed {
		return 0
	}
	for _, p := range t.service {
		if !p.probes.echo && (p.node == anyServer || p.node == self) {
			return p.probes.First(t.ports)
		}
	}
	return 0
}

// repeatsServiceProbe reports whether the target is a test of the gateway that sends service probes.
func (t *target) repeatsServiceProbe() bool { return t.wayOut != nil && t.wayOut.port != 0 }

// appendRepeatedRequest adds the service probe of a test. The gateways have one set of source ports, and the routers have another.
func (p *Prober) appendRepeatedRequest(batch []datagram, t *target, path *path) []datagram {
	if path.flows == nil {
		path.flows = &flowSet{firstPort: firstWayOutPort}
		if !path.gateway.Fallback {
			path.flows.firstPort += flowsPerPath
		}
	}
	request := ServicePacket{Server: t.address, Port: t.wayOut.port}
	batch = p.prepareReusedFlow(batch, t, path, &request)
	p.inFlight[0][request.key()] = probe{target: t, path: path, sequence: path.sent}
	return append(batch, datagram{gateway: path.gateway, to: t.address, service: request})
}

// mayRepeat reports whether a test can compare the gateway with the routers by the probe of another target.
func (p *Prober) mayRepeat(t, original *target) bool {
	nodes := original.result.Nodes
	if len(nodes) == 0 || original.address.Is4() != t.VIP.Addr().Is4() {
		return false
	}
	if t.Kind == GatewayToVIP {
		return original.group == t.wayOut.group && !slices.ContainsFunc(nodes, p.isBehindOtherRouters)
	}
	return original.Kind == ToUplink && p.isBehindOtherRouters(original.Node)
}

// isBehindOtherRouters reports whether a node is in another site, and has another router than this node.
func (p *Prober) isBehindOtherRouters(node string) bool {
	router := p.settings.Routers[node]
	return router.IsValid() && router != p.settings.Routers[p.opts.Self]
}

// probedWaysOut iterates over the paths of a test that are due for a probe. Those through the routers wait until the gateway is in doubt.
func (t *target) probedWaysOut(yield func(*path) bool) {
	doubted := t.wayOut.misses > 0 || !slices.ContainsFunc(t.paths, func(p *path) bool {
		return p.gateway.Fallback && (!p.waiting || p.sent-p.answered < doubtThreshold)
	})
	for _, p := range t.paths {
		if !p.gateway.Fallback && !doubted {
			p.forget()
		} else if !yield(p) {
			return
		}
	}
}

// summariseWayOut returns a result that names this node while the gateway forwards the probes.
func (t *target) summariseWayOut(self string) Result {
	if slices.ContainsFunc(t.paths, func(p *path) bool { return p.gateway.Fallback && p.node != "" }) {
		return Result{Nodes: []string{self}}
	}
	return Result{Lost: t.wayOut.misses >= lossThreshold-doubtThreshold}
}
