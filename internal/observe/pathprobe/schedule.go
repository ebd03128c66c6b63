package pathprobe

import (
	"cmp"
	"slices"
	"time"
)

// The probe rate is bounded however many VIPs there are: at rest 80 a second for VIPs, 8 for peers and
// 8 for a gateway, and 4,000 a second more while routes change or probes go unanswered. That counts path probes:
// each comes with a service probe for each port of its VIP, and while it goes unanswered with an echo request.
const (
	steadyInterval = 250 * time.Millisecond
	steadyBudget   = 20
	peerBudget     = 2

	fastInterval = 50 * time.Millisecond
	fastBudget   = 200

	// MaxUrgent is how many VIPs can be probed at the Urgent rate through two routers.
	MaxUrgent = fastBudget / 2
)

// A VIP with more than narrowPorts ports is wide. Wide VIPs have budgets of their own, so that they neither delay the
// other VIPs nor multiply the probe rate. There, each narrowPorts ports count as one path probe.
const (
	narrowPorts      = 8
	wideSteadyBudget = 64
)

func (t *target) isWide() bool { return len(t.ports) > narrowPorts }

// cost returns what one probe of a target takes from a budget.
func (t *target) cost() int { return len(t.paths) * t.portGroups() }

func (t *target) portGroups() int { return max(1, (len(t.ports)+narrowPorts-1)/narrowPorts) }

// A late tick means that the node is short of CPU time, so that answers are late too and cause
// retries. Each late tick halves the budget of the fast rate. Urgent VIPs and peers are exempt from that.
const (
	lateTick      = 10 * time.Millisecond
	minFastBudget = 8
)

// stallTime is how late a tick must be for all results to count as stale.
const stallTime = time.Second

// generation is the period in which the probes in flight are forgotten. An answer is accepted for one to two generations.
const generation = time.Second

// Several unexpected changes within one generation suggest a network-wide event, and start
// a sweep of all VIPs instead of leaving each until its turn.
const (
	sweepThreshold = 2
	sweepInterval  = 5 * time.Second
)

// schedule chooses the targets of each tick.
type schedule struct {
	vips        []*target
	narrow      rotation // of the VIPs that are not wide
	wide, peers rotation
	reverse     rotation
	waysOut     []*target // the tests of the host's gateway, which are outside the rotation
	surveyed    []*target // the VIPs whose round of surveys is running
	queue       []*target // due at the fast rate, longest waiting first
	previous    []*target // probed in the last tick
	surprises   int       // changed results of Steady targets in this generation
	throttle    int       // by how much the budget of the fast rate is reduced
	nextTick    time.Time // as planned

	widePortGroups int // of all wide VIPs together

	nextFast, nextSteady, nextGeneration, nextSweep time.Time
}

// rotation hands out targets in turn.
type rotation struct {
	targets []*target
	next    int
}

// take appends the next targets, up to a budget of probes, that are not already queued.
func (r *rotation) take(due []*target, budget int) []*target {
	for range r.targets {
		if budget <= 0 {
			break
		}
		t := r.targets[r.next]
		r.next = (r.next + 1) % len(r.targets)
		if t.rate != Off && !t.queued {
			due = append(due, t)
			budget -= t.cost()
		}
	}
	return due
}

func (s *schedule) setVIPs(vips []*target) {
	s.vips = vips
	s.narrow = rotation{}
	s.wide = rotation{}
	s.widePortGroups = 0
	for _, t := range vips {
		if t.isWide() {
			s.wide.targets = append(s.wide.targets, t)
			s.widePortGroups += t.portGroups()
		} else {
			s.narrow.targets = append(s.narrow.targets, t)
		}
	}
}

// ticksPerRound returns the most steady ticks that may pass between two probes of a VIP, at a node with the most routers.
func (s *schedule) ticksPerRound(t *target) int {
	if t.isWide() {
		return (s.widePortGroups*maxGateways + wideSteadyBudget - 1) / wideSteadyBudget
	}
	return (len(s.narrow.targets)*maxGateways + steadyBudget - 1) / steadyBudget
}

func (s *schedule) enqueue(targets ...*target) {
	for _, t := range targets {
		t.retry = false
		if !t.queued && t.rate != Off {
			t.queued = true
			s.queue = append(s.queue, t)
		}
	}
}

// takeQueued appends queued targets, urgent VIPs and peers first.
func (s *schedule) takeQueued(due []*target) []*target {
	priority := func(t *target) int {
		if t.rate == Urgent || t.Kind != ToVIP {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(s.queue, func(a, b *target) int { return cmp.Compare(priority(a), priority(b)) })
	narrowBudget, wideBudget := fastBudget, fastBudget
	s.queue = slices.DeleteFunc(s.queue, func(t *target) bool {
		budget := &narrowBudget
		if t.isWide() {
			budget = &wideBudget
		}
		if *budget <= 0 || (*budget <= s.throttle && priority(t) > 0) {
			return false
		}
		t.queued = false
		if !t.retry || t.awaitsAnswer() { // Otherwise the answer was only late.
			due = append(due, t)
			*budget -= t.cost()
		}
		return true
	})
	return due
}

// adaptThrottle halves the budget after a late tick, and restores it in steps.
func (s *schedule) adaptThrottle(now time.Time) {
	budget := fastBudget - s.throttle
	if !s.nextTick.IsZero() && now.Sub(s.nextTick) > lateTick {
		budget = max(min(budget, len(s.previous))/2, minFastBudget)
	} else {
		budget += budget / 4
	}
	s.throttle = max(0, fastBudget-budget)
}

// restInterval returns the time between two steady ticks. It is shorter with a short
// loss time, or waiting for the next probe would take longer than confirming its loss.
func (p *Prober) restInterval() time.Duration {
	return min(steadyInterval, max(p.settings.LossTime/4, 2*fastInterval).Truncate(fastInterval))
}

// dueProbes returns the probes of this tick and the time of the next.
func (p *Prober) dueProbes(now time.Time, keys [][]byte) (batch []datagram, next time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.codec.setKeys(keys)
	s := &p.schedule
	if now.Before(s.nextFast) {
		return nil, s.nextFast
	}
	if !s.nextTick.IsZero() && now.Sub(s.nextTick) >= stallTime {
		for _, t := range s.vips {
			p.discard(t)
		}
		s.enqueue(s.vips...)
	}
	s.adaptThrottle(now)
	s.nextFast = now.Add(fastInterval)
	if s.surprises >= sweepThreshold && !now.Before(s.nextSweep) {
		s.enqueue(s.vips...)
		s.nextSweep = now.Add(sweepInterval)
	}
	if !now.Before(s.nextGeneration) {
		p.inFlight = [2]map[uint64]probe{make(map[uint64]probe, len(p.inFlight[0])), p.inFlight[0]}
		s.surprises = 0
		s.nextGeneration = now.Add(generation)
	}
	for _, t := range s.previous {
		if !t.queued && (t.rate >= Fast || t.awaitsAnswer()) {
			s.enqueue(t)
			t.retry = t.rate < Fast
		}
	}
	due := s.previous[:0]
	if !now.Before(s.nextSteady) {
		due = s.narrow.take(due, steadyBudget)
		due = s.wide.take(due, wideSteadyBudget)
		due = s.peers.take(due, peerBudget)
		due = s.reverse.take(due, steadyBudget)
		due = p.takeWaysOut(due, now)
		s.nextSteady = now.Add(p.restInterval())
		if p.opts.Align != nil {
			s.nextSteady = p.opts.Align(now, p.restInterval())
		}
		batch = p.sampleProbes(now)
	}
	next = s.nextFast
	if len(s.queue) == 0 && s.nextSteady.After(next) {
		next = s.nextSteady
	}
	s.previous = s.takeQueued(due)
	for i, t := range s.previous {
		t.choosePaths(i < len(due), now)
		batch = p.appendProbes(batch, t, now)
	}
	batch = p.appendSurveys(batch, now)
	if len(s.surveyed) > 0 {
		next = s.nextFast
	}
	s.nextTick = next
	return batch, next
}
