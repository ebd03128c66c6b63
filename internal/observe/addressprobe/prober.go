package addressprobe

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"rhid/internal/observe/pathprobe"
	"rhid/internal/sys/async"
	"rhid/internal/sys/beat"
	"rhid/internal/sys/probemark"
)

const (
	// slowTicks is the number of intervals between two probes of a control, or of a target that is lost.
	slowTicks = 4
	// restBudget is the most probes in one interval while all targets answer. More targets take turns.
	restBudget = 50
	// flows is how many source ports take turns. They are few, because firewalls and NAT keep an entry for each.
	flows = 8
	// sequenceStep keeps a flow's next SYN within the window of its last one, so that the server ends a handshake whose reset was lost.
	sequenceStep = 16
)

// Prober probes the targets. It counts time in ticks of one Interval, so a pause of the process is no loss.
// It is safe for concurrent use.
type Prober struct {
	send    func(pathprobe.ServicePacket) error
	changed chan struct{}
	wake    chan struct{}

	mu        sync.Mutex
	targets   []*target
	byAddress map[netip.AddrPort]*target
	lossTicks int // the loss time
	turns     int // by how much the budget stretches the time between two probes at rest
	tick      int
	echoes    uint16
	changes   Results // since the last Collect
}

// target is the state of a Target.
type target struct {
	Target

	result     Result
	sent       int
	recent     [flows]pathprobe.ServicePacket // the last request of each flow, until it is answered
	sequence   uint32                         // of the first round of the flows
	isAwaited  bool                           // The probe of the last tick has no reply yet.
	cannotSend bool
	misses     int // how many probes in a row have had no reply

	answeringSince, answeredAt, silentSince int // ticks
}

// New returns a prober without targets. The function send may fail with pathprobe.ErrLocalAddress.
func New(send func(pathprobe.ServicePacket) error) *Prober {
	return &Prober{send: send, changed: make(chan struct{}, 1), wake: make(chan struct{}, 1), changes: Results{}}
}

// Configure replaces the targets. Those that remain keep their state.
func (p *Prober) Configure(targets []Target, lossTime time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	old := p.byAddress
	p.byAddress = make(map[netip.AddrPort]*target, len(targets))
	p.targets = nil
	load := 0 // probes in slowTicks intervals
	for _, conf := range targets {
		t := old[conf.To]
		if t == nil {
			t = &target{sequence: rand.Uint32()} //nolint:forbidigo // unpredictable, so only a host on the path can answer
		}
		t.Target = conf
		p.byAddress[conf.To] = t
		p.targets = append(p.targets, t)
		load += slowTicks / t.restTicks()
	}
	p.lossTicks = int((lossTime + Interval - 1) / Interval)
	p.turns = max(1, (load+restBudget*slowTicks-1)/(restBudget*slowTicks))
	async.Signal(p.wake)
}

// Changed receives a value when Collect has something to return.
func (p *Prober) Changed() <-chan struct{} { return p.changed }

// Collect returns the results that have changed since its last call.
func (p *Prober) Collect() Results {
	p.mu.Lock()
	defer p.mu.Unlock()
	changes := p.changes
	p.changes = Results{}
	return changes
}

// Run sends probes until ctx ends. Without targets it does not wake up.
func (p *Prober) Run(ctx context.Context, phase beat.Phase) {
	for {
		p.mu.Lock()
		hasTargets := len(p.targets) > 0
		p.mu.Unlock()
		var next <-chan time.Time
		if hasTargets {
			next = phase.After(Interval)
		}
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
		case <-next:
			p.Tick()
		}
	}
}

// Tick counts the probes that have had no reply, and sends those that are due.
func (p *Prober) Tick() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tick++
	answering := sync.OnceValue(p.findAnswering)
	for i, t := range p.targets {
		if t.isAwaited {
			t.isAwaited = false
			if t.misses == 0 {
				t.silentSince = p.tick
			}
			t.misses++
			p.judgeSilence(t, answering)
		}
		isInDoubt := t.result.State == Pending || (t.misses > 0 && t.result.State != Lost)
		if isInDoubt || (p.tick+i)%(t.restTicks()*p.turns) == 0 {
			p.probe(t)
		}
	}
}

func (t *target) restTicks() int {
	if t.IsControl || t.result.State == Lost || t.result.State == Untestable {
		return slowTicks
	}
	return 1
}

func (p *Prober) probe(t *target) {
	flow := t.sent % flows
	request := pathprobe.ServicePacket{
		Server: t.To.Addr(), Port: t.To.Port(), ClientPort: probemark.FirstPort + uint16(flow), //nolint:gosec // below flows
		Sequence: t.sequence + uint32(t.sent/flows)*sequenceStep, //nolint:gosec // sequence numbers wrap around
	}
	if request.Port == 0 { // A firewall would pass a reused identifier as established, whatever its rules now say.
		p.echoes++
		request.ClientPort = probemark.FirstPort + p.echoes%probemark.Ports
	}
	t.sent++
	t.recent[flow] = request
	err := p.send(request)
	if errors.Is(err, pathprobe.ErrLocalAddress) {
		p.recordReply(t, Untestable)
		return
	}
	t.cannotSend = err != nil
	t.isAwaited = true
}

// answering holds the latest replies, in ticks, of the targets that have been answering for the whole loss time.
type answering struct {
	byAddress map[netip.Addr]int
	overTCP   map[bool]int // The key is true for IPv4.
}

// findAnswering leaves out a target that has only just returned. When this node's way out is repaired, the targets return one by one.
func (p *Prober) findAnswering() answering {
	found := answering{byAddress: map[netip.Addr]int{}, overTCP: map[bool]int{}}
	for _, t := range p.targets {
		isSteady := p.tick-t.answeringSince >= p.lossTicks && p.tick-t.answeredAt <= max(p.lossTicks, slowTicks)
		if t.result.State != Answered || !isSteady {
			continue
		}
		address := t.To.Addr()
		found.byAddress[address] = max(found.byAddress[address], t.answeredAt)
		if t.To.Port() != 0 {
			found.overTCP[address.Is4()] = max(found.overTCP[address.Is4()], t.answeredAt)
		}
	}
	return found
}

// judgeSilence updates the result of a target whose last probe has had no reply.
func (p *Prober) judgeSilence(t *target, others func() answering) {
	switch {
	case t.misses <= p.lossTicks:
	case t.misses <= 2*p.lossTicks:
		p.setResult(t, Result{State: Missing})
	case t.cannotSend:
		p.setResult(t, Result{State: Lost, Way: CannotSend})
	default:
		p.setResult(t, Result{State: Lost, Way: others().wayTo(t)})
	}
}

// wayTo compares a lost target with the replies that have come since it fell silent. An echo reply says nothing about TCP, which a
// firewall filters separately.
func (a answering) wayTo(t *target) Way {
	addressAnswers := a.byAddress[t.To.Addr()] >= t.silentSince
	tcpPasses := a.overTCP[t.To.Addr().Is4()] >= t.silentSince
	switch {
	case addressAnswers && tcpPasses:
		return AddressAnswers
	case tcpPasses:
		return OthersAnswer
	case addressAnswers:
		return OnlyEchoAnswers
	default:
		return NothingAnswers
	}
}

// Deliver takes a packet that may be the reply to a probe. A reset is no reply, because a client could not connect.
func (p *Prober) Deliver(reply pathprobe.ServicePacket) {
	if reply.Kind != pathprobe.Accept && reply.Kind != pathprobe.Proxy {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.byAddress[netip.AddrPortFrom(reply.Server, reply.Port)]
	if t == nil || !t.takeRequest(reply) {
		return
	}
	if reply.Kind == pathprobe.Proxy {
		p.recordReply(t, Untestable)
	} else {
		p.recordReply(t, Answered)
	}
	if reply.Port != 0 {
		reply.Kind = pathprobe.Abort
		_ = p.send(reply) // The kernel sends a reset too, unless its firewall drops the SYN-ACK.
	}
}

// takeRequest reports whether a packet is the first reply to one of the recent probes.
func (t *target) takeRequest(reply pathprobe.ServicePacket) bool {
	reply.Kind = pathprobe.Request
	for i, request := range t.recent {
		if request == reply {
			t.recent[i] = pathprobe.ServicePacket{}
			return true
		}
	}
	return false
}

func (p *Prober) recordReply(t *target, state State) {
	if t.result.State != state {
		t.answeringSince = p.tick
	}
	t.answeredAt = p.tick
	t.isAwaited = false
	t.misses = 0
	p.setResult(t, Result{State: state})
}

func (p *Prober) setResult(t *target, result Result) {
	if t.result != result {
		t.result = result
		p.changes[t.To] = result
		async.Signal(p.changed)
	}
}
