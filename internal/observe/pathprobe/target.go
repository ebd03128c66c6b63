package pathprobe

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/internal/sys/probemark"
)

// target is the probing state of a VIP or a peer.
type target struct {
	Target

	address netip.Addr
	group   *egressGroup // of a VIP
	ports   []uint16
	shared  bool    // see Egress.Shared
	paths   []*path // one for each gateway
	service []*path // of a VIP: for each gateway, the echo request and each port
	rate    Rate
	queued  bool
	retry   bool // queued only for an unanswered probe
	result  Result

	spreadsFlows bool        // see Egress.SpreadsFlows
	surveys      surveyState // of a VIP

	turns      turns     // of a VIP or an uplink
	arrivals   arrivals  // of a VIP
	wayOut     *wayOut   // of a gateway's test
	troubles   *Troubles // of a ToNode target
	troublesAt time.Time // when the probe was sent whose answer had those troubles
}

// path is one kind of probe of a target through one gateway.
type path struct {
	gateway Gateway  // zero for ToNode
	probes  PortSet  // the service probe; none for the path probe
	flows   *flowSet // of a TCP port

	selfTestFlow uint16   // of the probe of this node's own uplink
	bypasses     bypasses // of the probes of this node's own uplink and router

	sent, answered    uint64    // sequence numbers of the latest probes
	firstSent, sentAt time.Time // of the first unanswered probe, and of the latest one
	waiting           bool      // no answer, not even a late one, has arrived since the latest probe

	node                     string // the node that answers; empty if that is unknown or the path is lost
	lost, confirmed, refused bool
}

// These values stand in path.node for an answered service probe, because its answer names no node.
const (
	anyServer = "*"
	anyProxy  = "*proxy"
)

const (
	// doubtThreshold is how many probes in a row must go unanswered before the cause is looked for.
	doubtThreshold = 2
	// lossThreshold is how many unanswered probes make a path lost: half a second at the fast rate. With 5 % loss
	// in each direction that happens by chance once in 10^10 probes.
	lossThreshold = 10
)

// isRouter reports a target that is probed with echo requests.
func (t *target) isRouter() bool { return t.Kind == ToRouter || t.Kind == Reverse }

// lossLimits say when unanswered probes make a path lost, and when that is confirmed.
type lossLimits struct {
	probes uint64
	time   time.Duration
}

// lossLimits returns the limits for a target. A peer or a router needs fewer unanswered probes than a VIP: its retries
// begin later, but its loss must be known by the time that the VIP's loss is confirmed. A router needs
// fewer still, because its state must be known when a heartbeat is lost.
func (t *target) lossLimits(lossTime time.Duration) lossLimits {
	probes := uint64(lossTime / fastInterval)
	if t.Kind == ToVIP {
		return lossLimits{probes: min(lossThreshold, probes), time: lossTime}
	}
	if t.IsGatewayTest() { // The probes stay fast until the loss is confirmed, so a gateway that returns in time is noticed in time.
		return lossLimits{probes: lossThreshold - doubtThreshold, time: 3 * lossTime}
	}
	if t.isRouter() {
		probes = min(probes, lossThreshold-1)
	}
	return lossLimits{probes: min(lossThreshold, max(probes, 2*doubtThreshold+1)-doubtThreshold-1)}
}

// judge counts the latest probe as unanswered, and reports whether that changes the path's state.
// Only a probe confirms a loss, never the passing of time, so a confirmation cannot be stale.
func (p *path) judge(limits lossLimits) (changed bool) {
	if p.confirmed || p.sent-p.answered < limits.probes {
		return false
	}
	p.confirmed = p.sentAt.Sub(p.firstSent)+fastInterval >= limits.time
	changed = p.confirmed || !p.lost
	p.node = ""
	p.lost = true
	if p.flows != nil {
		p.flows.forgetAnswers()
	}
	return changed
}

func (p *path) recordProbe(now time.Time) {
	if !p.waiting {
		p.firstSent = now
	}
	p.sent++
	p.sentAt = now
	p.waiting = true
}

func (p *path) recordAnswer(sequence uint64, node string) (changed bool) {
	changed = p.node != node
	p.answered = sequence
	p.waiting = false
	p.node = node
	p.lost = false
	p.confirmed = false
	p.refused = false
	p.bypasses = bypasses{}
	return changed
}

// recordReply ends the SYN of a flow, and reports that another host than before answers the flow. node is empty for a refusal.
func (p *path) recordReply(reply ServicePacket, node string) (changed bool) {
	if p.flows == nil {
		return false
	}
	f := p.flows.find(reply)
	if f == nil {
		return false
	}
	f.pending = false
	if node == "" {
		return false
	}
	changed = f.node != node
	f.node = node
	f.failing = false
	return changed
}

// answeredBy reports that node gave the latest answer, or for a shared VIP that of any flow.
func (p *path) answeredBy(node string) bool {
	if p.flows == nil || !p.flows.shared {
		return p.node == node
	}
	return slices.ContainsFunc(p.flows.flows[:], func(f flow) bool { return f.node == node })
}

// forget makes a path unknown, and its probes that are in flight void.
func (p *path) forget() {
	p.recordAnswer(p.sent, "")
	if p.flows != nil {
		p.flows.forgetAnswers()
		p.flows.restart()
		p.flows.fresh.endWait()
	}
}

func forget(paths []*path) {
	for _, p := range paths {
		p.forget()
	}
}

// forgetServiceProbes drops the results of the echo requests. If ports is true, it also drops those of the TCP probes through gateway.
func (t *target) forgetServiceProbes(gateway Gateway, ports bool) (changed bool) {
	for _, p := range t.service {
		if p.probes.echo || (ports && p.gateway == gateway) {
			changed = changed || p.lost || p.node != ""
			p.forget()
		}
	}
	return changed
}

func (t *target) gateways() (all []Gateway) {
	for _, p := range t.paths {
		all = append(all, p.gateway)
	}
	return all
}

// setGateways keeps the state of the paths whose gateway remains.
func (t *target) setGateways(gateways []Gateway) {
	old := slices.Concat(t.paths, t.service)
	keep := func(gateway Gateway, probes PortSet) *path {
		if i := slices.IndexFunc(old, func(p *path) bool { return p.gateway == gateway && p.probes == probes }); i >= 0 {
			return old[i]
		}
		p := &path{gateway: gateway, probes: probes}
		if probes.ports != 0 {
			p.flows = &flowSet{shared: t.shared}
		}
		return p
	}
	pools := make([]*portPool, len(t.ports)) // The routers share them, for the same reason as below.
	for _, p := range t.service {
		if p.flows != nil {
			pools[p.probes.firstIndex()] = p.flows.fresh.pool
		}
	}
	t.paths = nil
	t.service = nil
	var firstPort uint16 = probemark.FirstPort
	for _, gateway := range gateways {
		t.paths = append(t.paths, keep(gateway, PortSet{}))
		if t.Kind == ToVIP {
			t.service = append(t.service, keep(gateway, Echo()))
		}
		for i := range t.ports {
			p := keep(gateway, PortAt(i))
			pools[i] = cmp.Or(pools[i], new(portPool))
			p.flows.fresh.pool = pools[i]
			p.flows.firstPort = firstPort
			t.service = append(t.service, p)
		}
		firstPort += flowsPerPath // the routers may share a source address, and lead to one server
	}
}

// probedPaths iterates over the paths that are due for a probe. An echo request can only explain lost
// path probes, so it waits for those, and its loss counts from the same moment.
func (t *target) probedPaths(yield func(*path) bool) {
	if t.IsGatewayTest() {
		t.probedWaysOut(yield)
		return
	}
	doubted := !slices.ContainsFunc(t.paths, func(p *path) bool { return !p.waiting || p.sent-p.answered < doubtThreshold })
	for _, p := range t.service {
		if p.probes.echo && doubted && !p.waiting && p.node == "" {
			p.sent += doubtThreshold
			p.waiting = true
			p.firstSent = t.paths[0].firstSent
		}
		if (!p.probes.echo || doubted) && t.turns.includes(p) && !yield(p) {
			return
		}
	}
	for _, p := range t.paths {
		if t.turns.includes(p) && !yield(p) {
			return
		}
	}
}

// hasNewDoubt reports that the probes of a VIP that was answered have just begun to go unanswered.
func (t *target) hasNewDoubt() bool {
	begun := func(p *path) bool { return p.node != "" && p.waiting && p.sent-p.answered == doubtThreshold }
	return t.Kind == ToVIP && (slices.ContainsFunc(t.paths, begun) || slices.ContainsFunc(t.service, begun))
}

// awaitsAnswer reports an unanswered probe on a path whose loss is not yet confirmed.
func (t *target) awaitsAnswer() bool {
	isExplained := t.surveys.result.isLossy()
	open := func(p *path) bool { return (p.waiting && !p.confirmed) || (p.awaitsFreshAnswer() && !isExplained) }
	return slices.ContainsFunc(t.paths, open) || slices.ContainsFunc(t.service, open)
}

func (t *target) summarise(self string) Result {
	if t.IsGatewayTest() {
		return t.summariseWayOut(self)
	}
	result := Result{Lost: len(t.paths) > 0, Confirmed: len(t.paths) > 0 && t.Kind == ToVIP}
	for _, p := range t.paths {
		result.Lost = result.Lost && p.lost
		result.Confirmed = result.Confirmed && p.confirmed
		if p.node != "" && !slices.Contains(result.Nodes, p.node) {
			result.Nodes = append(result.Nodes, p.node)
		}
	}
	slices.Sort(result.Nodes)
	result.Filtered = result.Lost && slices.ContainsFunc(t.paths, (*path).isFiltered)
	if result.Lost && t.Kind == ToVIP {
		result.Routers = t.routers()
	}
	result.Service = t.summariseService(self)
	result.Flows = t.summariseFlows(result.Service.Lost)
	result.Troubles = t.troubles
	return result
}

func (t *target) summariseService(self string) ServiceResult {
	var notLost, notConfirmed PortSet
	service := ServiceResult{Received: t.arrivals.recent}
	for _, p := range t.service {
		service.Returned = service.Returned || p.answeredBy(self)
		lost := p.lost || (p.flows != nil && p.flows.fresh.areLost())
		confirmed := p.confirmed || (p.flows != nil && p.flows.fresh.confirmed)
		switch {
		case lost:
			service.Lost = service.Lost.With(p.probes)
		case p.answeredBy(anyServer):
			service.Answered = service.Answered.With(p.probes)
		case p.answeredBy(anyProxy):
			service.Proxied = service.Proxied.With(p.probes)
		}
		if !lost {
			notLost = notLost.With(p.probes)
		} else if p.refused {
			service.Refused = service.Refused.With(p.probes)
		}
		if !confirmed {
			notConfirmed = notConfirmed.With(p.probes)
		}
	}
	service.Lost = service.Lost.Without(notLost)
	service.Confirmed = service.Lost.Without(notConfirmed)
	service.Refused = service.Refused.Within(service.Lost)
	service.Proxied = service.Proxied.Without(service.Answered)
	return service
}
