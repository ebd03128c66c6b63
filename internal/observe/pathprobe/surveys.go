package pathprobe

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/internal/sys/async"
)

// This file decides when the flows to a VIP are surveyed, and sums the surveys up. A round has two surveys for each router. One goes
// to the VIP. The other goes to this host's own address and back, and so tells a fault of the host's link from one further away.

const (
	// surveyInterval is the pause between two rounds of a VIP.
	surveyInterval = 3 * time.Second
	// Random loss or a rate limit starts rounds that find nothing. The pause after each of them doubles within these limits.
	minSurveyBackoff = 500 * time.Millisecond
	maxSurveyBackoff = 8 * time.Second
	// maxRounds bounds the rounds that run at once.
	maxRounds = 4
	// percentTolerance is by how much a new estimate must differ to replace the last one. It is twice the estimate's standard error.
	percentTolerance = 20
)

// LinkTest is what a survey of the host's own link has shown.
type LinkTest uint8

// The results of that survey.
const (
	LinkUntested LinkTest = iota // no router returns the probes
	LinkClean
	LinkLossy // some flows are lost every time, and others pass
)

// FlowLoss is the result of the latest survey of a VIP. It is the zero value unless flows are lost, or SetSurveys has asked for it.
type FlowLoss struct {
	Port     uint16
	Measured bool  // enough probes of the VIP have been answered to tell Percent
	Percent  uint8 // of the new flows to that port; 100 if only reused flows pass
	Link     LinkTest
}

// SurveyRequest asks for surveys of a VIP.
type SurveyRequest struct {
	Port    uint16 // is surveyed again and again, even if this node has lost no flow; 0 ends that
	Restart bool   // discards the results so far, because the VIP has moved
}

func (l FlowLoss) isLossy() bool { return l.Percent > 0 || l.Link == LinkLossy }

// surveyState is a VIP's part in the surveys.
type surveyState struct {
	suspected PortSet // A fresh flow to this port has been lost.
	requested uint16  // see SetSurveys
	notBefore time.Time
	round     []*flowSurvey // nil between rounds
	result    FlowLoss

	backoff time.Duration // the pause after the last round, if that has found nothing
}

func (s *surveyState) suspect(port PortSet) { s.suspected = cmp.Or(s.suspected, port) }

// forgetVIP drops what is known of the way to the VIP. The result of the host's own link stays, and is tested again.
func (s *surveyState) forgetVIP() {
	s.round = nil
	s.notBefore = time.Time{}
	s.result.Percent = 0
	s.result.Measured = false
	if !s.result.isLossy() {
		s.result = FlowLoss{}
	}
}

// SetSurveys changes the requests for some VIPs.
func (p *Prober) SetSurveys(requests map[netip.Prefix]SurveyRequest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, vip := range slices.SortedFunc(maps.Keys(requests), netip.Prefix.Compare) {
		t := p.targets[Target{Kind: ToVIP, VIP: vip}]
		if t == nil {
			continue
		}
		s := &t.surveys
		s.requested = requests[vip].Port
		if s.requested != 0 {
			t.trustFreshFlows()
		}
		if requests[vip].Restart {
			s.forgetVIP()
		}
		if !s.result.isLossy() {
			s.notBefore = time.Time{}
			s.result = FlowLoss{}
		}
		p.updateResult(t)
		p.schedule.enqueue(t)
		async.Signal(p.wake)
	}
}

// duePort returns the port that a VIP's next round is to survey, or 0 if none is due.
func (t *target) duePort(now time.Time) uint16 {
	s := &t.surveys
	if s.round != nil || now.Before(s.notBefore) {
		return 0
	}
	port := cmp.Or(s.requested, s.suspected.First(t.ports))
	if s.result.isLossy() {
		port = s.result.Port
	}
	if !slices.Contains(t.ports, port) {
		return 0
	}
	return port
}

// beginRound runs whenever a VIP is probed.
func (p *Prober) beginRound(t *target, now time.Time) {
	port := t.duePort(now)
	if port == 0 || len(p.schedule.surveyed) >= maxRounds {
		return
	}
	var ownPorts portPool // No connection table matters on the way to this host's own address.
	for _, path := range t.service {
		if path.flows == nil || path.probes.First(t.ports) != port {
			continue
		}
		t.surveys.round = append(t.surveys.round, newFlowSurvey(path.gateway, t.address, port, path.flows.fresh.pool))
		if own := path.gateway.Source; own.IsValid() {
			t.surveys.round = append(t.surveys.round, newFlowSurvey(path.gateway, own, port, &ownPorts))
		}
	}
	if t.surveys.round != nil && !slices.Contains(p.schedule.surveyed, t) {
		p.schedule.surveyed = append(p.schedule.surveyed, t)
	}
}

// appendSurveys adds the probes of the running rounds, and reports the result of each round that has ended.
func (p *Prober) appendSurveys(batch []datagram, now time.Time) []datagram {
	for _, t := range p.schedule.surveyed {
		hasEnded := true
		for _, survey := range t.surveys.round {
			if !survey.hasEnded() {
				hasEnded = false
				batch = p.appendSurvey(batch, t, survey)
			}
		}
		if hasEnded && t.surveys.round != nil {
			t.endRound(now)
			p.updateResult(t)
		}
	}
	p.schedule.surveyed = slices.DeleteFunc(p.schedule.surveyed, func(t *target) bool { return t.surveys.round == nil })
	return batch
}

func (p *Prober) appendSurvey(batch []datagram, t *target, s *flowSurvey) []datagram {
	for _, f := range s.next(p.coin) {
		request := ServicePacket{Server: s.server, Port: s.port, ClientPort: f.port, Sequence: f.sequence}
		if f.pending && s.server == t.address {
			batch = appendAbort(batch, s.gateway, request)
		}
		f.pending = true
		p.inFlight[0][request.key()] = probe{target: t, surveyed: f}
		batch = append(batch, datagram{gateway: s.gateway, to: s.server, service: request})
	}
	return batch
}

// endRound sums the surveys up. Only a clean link ends the result LinkLossy, because a link that has got worse answers no survey.
func (t *target) endRound(now time.Time) {
	s := &t.surveys
	next := FlowLoss{Port: s.round[0].port}
	var dead, surveyed int
	for _, survey := range s.round {
		switch lost, known := survey.result(); {
		case !known:
		case survey.server == t.address:
			dead += lost
			surveyed += surveySize
		case lost > 0:
			next.Link = LinkLossy
		default:
			next.Link = max(next.Link, LinkClean)
		}
	}
	if next.Link == LinkUntested && s.result.Link == LinkLossy {
		next.Link = LinkLossy
	}
	if dead > 0 {
		next.Percent = uint8(100 * dead / surveyed) //nolint:gosec // below 100
		if old := s.result.Percent; old > 0 && max(old, next.Percent)-min(old, next.Percent) < percentTolerance {
			next.Percent = old
		}
	}
	next.Measured = surveyed > 0
	s.store(next, now)
}

// store takes the result of a round, and sets the time of the next.
func (s *surveyState) store(result FlowLoss, now time.Time) {
	if now.Sub(s.notBefore) > maxSurveyBackoff {
		s.backoff = 0
	}
	s.result = result
	s.round = nil
	s.suspected = PortSet{}
	s.notBefore = now.Add(surveyInterval)
	if s.requested == 0 && !result.isLossy() {
		s.result = FlowLoss{}
		s.backoff = min(max(2*s.backoff, minSurveyBackoff), maxSurveyBackoff)
		s.notBefore = now.Add(s.backoff)
	}
}

// summariseFlows returns the survey's result, unless the fresh flows to some port are all lost.
func (t *target) summariseFlows(lost PortSet) FlowLoss {
	result := t.surveys.result
	for _, p := range t.service {
		if p.flows != nil && p.flows.fresh.areLost() && lost.Overlaps(p.probes) {
			result.Port = p.probes.First(t.ports)
			result.Measured = true
			result.Percent = 100
			break
		}
	}
	return result
}

// hidesDeadFlows reports whether the service probes of a shared VIP may leave a flow that fails, as those of other VIPs do.
// They may if a survey has explained that flow's loss, so that it is no sign of a dead announcer.
func (t *target) hidesDeadFlows() bool {
	result := t.surveys.result
	return result.Link == LinkLossy || (result.Percent > 0 && !t.spreadsFlows)
}
