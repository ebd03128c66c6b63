package pathprobe

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"hash"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"rhid/internal/sys/async"
)

// Options are the inputs of a Prober that never change.
type Options struct {
	Cluster, Self string
	Keys          func() [][]byte // the current gossip keys
	Network       Network
	Log           *slog.Logger
	// Align, if set, returns when the next probes at rest are due, at most one interval from now.
	Align func(now time.Time, interval time.Duration) time.Time
	// NewMAC, if set, replaces HMAC-SHA256 with another hash of at least 16 bytes. It is for the
	// simulator, which has no attacker and would spend a quarter of its time on signatures.
	NewMAC func() hash.Hash
}

// Prober sends and answers path probes. It is safe for concurrent use.
type Prober struct {
	opts    Options
	id      nodeID
	changed chan struct{}
	wake    chan struct{}
	warned  atomic.Bool // a warning has been logged about a probe that could not be sent

	hostState     HostState
	nextHostState time.Time

	mu       sync.Mutex
	coin     *rand.Rand // It is seeded, so that a simulation can be repeated.
	settings Settings
	names    map[nodeID]string
	codec    codec
	targets  map[Target]*target
	vipAt    map[netip.Addr]*target // by probe address
	egress   egressTable
	schedule schedule
	sampler  sampler
	inFlight [2]map[uint64]probe // by nonce: the current and the previous generation
	results  map[Target]Result   // not yet collected
	echoes   uint16              // counts echo requests to VIPs, to vary their identifier
	unheard  Unheard
}

// probe is a path probe or a service probe that has been sent.
type probe struct {
	target   *target
	path     *path
	sequence uint64
	at       time.Time // when it was sent; set only for a path probe

	isFresh  bool        // a service probe on a fresh flow
	surveyed *surveyFlow // of a survey's probe, which has no path
}

// datagram is a packet that is ready to send: a path probe, or else a packet of a service probe.
type datagram struct {
	gateway Gateway
	to      netip.Addr
	payload []byte
	service ServicePacket
}

// New returns a Prober without targets.
func New(opts Options) *Prober {
	p := &Prober{
		opts: opts, id: idOf(opts.Self), changed: make(chan struct{}, 1), wake: make(chan struct{}, 1),
		codec: codec{cluster: opts.Cluster, newMAC: opts.NewMAC}, results: map[Target]Result{}, inFlight: [2]map[uint64]probe{{}, {}},
	}
	p.coin = rand.New(rand.NewPCG(binary.BigEndian.Uint64(p.id[:]), 1))
	p.codec.setKeys(opts.Keys())
	return p
}

// setPorts changes the ports of a VIP's service probes, and discards the results for the old ports.
func (p *Prober) setPorts(t *target, ports []uint16, shared bool) {
	t.ports = ports
	t.shared = shared
	t.service = nil
	t.surveys = surveyState{requested: t.surveys.requested}
	p.setGateways(t, t.gateways())
}

// Configure sets the targets. Those that remain keep their state, and a new VIP starts at Off.
func (p *Prober) Configure(settings Settings) {
	p.mu.Lock()
	defer p.mu.Unlock()
	removed := p.targets
	p.settings = settings
	p.targets = map[Target]*target{}
	p.names = map[nodeID]string{}
	keep := func(key Target, rate Rate) *target {
		t := removed[key]
		delete(removed, key)
		if t == nil {
			t = &target{Target: key, rate: rate}
		}
		p.targets[key] = t
		return t
	}
	var vips, peers []*target
	p.vipAt = map[netip.Addr]*target{}
	for _, vip := range slices.SortedFunc(maps.Keys(settings.VIPs), netip.Prefix.Compare) {
		t := keep(Target{Kind: ToVIP, VIP: vip}, Off)
		t.address = probeAddress(vip)
		t.spreadsFlows = settings.VIPs[vip].SpreadsFlows
		vips = append(vips, t)
		p.vipAt[t.address] = t
		if egress := settings.VIPs[vip]; !slices.Equal(t.ports, egress.Ports) || t.shared != egress.Shared {
			p.setPorts(t, egress.Ports, egress.Shared)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(settings.Nodes)) {
		peers = append(peers, keep(Target{Kind: ToUplink, Node: name}, Steady))
		if router := settings.Routers[name]; router.IsValid() {
			t := keep(Target{Kind: ToRouter, Node: name}, Steady)
			t.address = router
			peers = append(peers, t)
		}
		p.names[idOf(name)] = name
		if name == p.opts.Self {
			continue
		}
		t := keep(Target{Kind: ToNode, Node: name}, Steady)
		t.address = settings.Nodes[name]
		p.setGateways(t, []Gateway{{}})
		peers = append(peers, t)
	}
	hasBothFamilies := len(vips) > 0 && vips[0].address.Is4() && vips[len(vips)-1].address.Is6()
	if hasBothFamilies {
		peers = append(peers, keep(p.ipv6SelfTest(), Steady))
	}
	p.egress.regroup(vips, settings)
	p.schedule.waysOut = p.configureWaysOut(keep)
	for _, t := range removed {
		p.setRate(t, Off)
	}
	// The VIPs are shuffled. Each batch should sample the VIPs of every node, so that the loss of a site shows at once.
	rand.New(rand.NewPCG(binary.BigEndian.Uint64(p.id[:]), 0)).Shuffle(len(vips), reflect.Swapper(vips))
	p.schedule.enqueue(peers...)
	p.schedule.setVIPs(vips)
	p.schedule.peers = rotation{targets: peers}
}

// ipv6SelfTest returns the target that probes this node's own uplink over IPv6. Only a node
// with VIPs of both families has it, because its uplink is otherwise probed over IPv4 alone.
func (p *Prober) ipv6SelfTest() Target {
	return Target{Kind: ToUplink, Node: p.opts.Self, VIP: netip.PrefixFrom(netip.IPv6Unspecified(), 0)}
}

// SetRates changes how often some VIPs are probed.
func (p *Prober) SetRates(rates map[netip.Prefix]Rate) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, vip := range slices.SortedFunc(maps.Keys(rates), netip.Prefix.Compare) {
		if t := p.targets[Target{Kind: ToVIP, VIP: vip}]; t != nil {
			p.setRate(t, rates[vip])
		}
	}
	if len(p.schedule.queue) > 0 {
		async.Signal(p.wake)
	}
}

func (p *Prober) setRate(t *target, rate Rate) {
	t.rate = rate
	if rate >= Fast {
		p.schedule.enqueue(t)
	}
	if rate == Off {
		t.arrivals = arrivals{}
		p.discard(t)
	}
}

// discard makes the result of a target unknown.
func (p *Prober) discard(t *target) {
	forget(t.paths)
	forget(t.service)
	t.surveys.forgetVIP()
	p.updateResult(t)
}

// Changed receives a value when Collect has new results.
func (p *Prober) Changed() <-chan struct{} { return p.changed }

// Collect returns the results that have changed since the last call.
func (p *Prober) Collect() map[Target]Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	results := p.results
	p.results = map[Target]Result{}
	return results
}

// Run probes and answers until ctx ends.
func (p *Prober) Run(ctx context.Context) error {
	var receiver sync.WaitGroup
	defer receiver.Wait()
	receiver.Go(func() { p.opts.Network.Receive(ctx, p) })
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-p.wake:
		case <-timer.C:
		}
		timer.Reset(time.Until(p.Tick(time.Now())))
	}
}

// Tick sends the probes that are due and returns when more are. A simulator may call Tick and Deliver in place of Run.
func (p *Prober) Tick(now time.Time) (next time.Time) {
	p.refreshGateways(now)
	p.refreshHostState(now)
	batch, next := p.dueProbes(now, p.opts.Keys())
	for _, d := range batch {
		p.send(d)
	}
	return next
}

// send sends a datagram. A failure is only logged, and then counts like a lost packet.
func (p *Prober) send(d datagram) {
	var err error
	switch {
	case d.payload == nil:
		err = p.opts.Network.SendService(d.gateway, d.service)
	case d.gateway == (Gateway{}):
		err = p.opts.Network.Send(d.to, d.payload)
	default:
		err = p.opts.Network.SendVia(d.gateway, d.to, d.payload)
	}
	if err == nil {
		return
	}
	level := slog.LevelDebug
	// A link that is down or full has alarms of its own. Any other cause gets one warning, or nothing would explain the unverified paths.
	errno, _ := errors.AsType[syscall.Errno](err)
	if !slices.Contains(transientErrors(), errno) && !p.warned.Swap(true) {
		level = slog.LevelWarn
	}
	p.opts.Log.Log(context.Background(), level, "a probe could not be sent", "to", cmp.Or(d.to, d.service.Server), "error", err)
}

func transientErrors() []syscall.Errno {
	return []syscall.Errno{syscall.EAGAIN, syscall.ENOBUFS, syscall.ENETDOWN, syscall.ENETUNREACH, syscall.EHOSTUNREACH, syscall.ENXIO, 0}
}

// selfTestPort keeps the probe of this node's own uplink from having equal ports as well as equal addresses,
// which firewalls take for a LAND attack. It is the first of the sampling ports, which they must pass anyway.
const selfTestPort = firstSamplePort

// selfTestPorts is how many ports that probe tries in turn while it is unanswered. A link that loses some flows is not down.
const selfTestPorts = 8

// appendProbes counts the losses of a target, and adds one probe for each of its paths.
func (p *Prober) appendProbes(batch []datagram, t *target, now time.Time) []datagram {
	if t.rate == Off || (t.IsGatewayTest() && !p.prepareWayOut(t)) {
		return batch
	}
	if t.hasNewDoubt() {
		// The peers are probed now, because their state must be known when the loss is reported.
		// The gateways are resolved again, because the router may have been replaced.
		p.schedule.enqueue(p.schedule.peers.targets...)
		p.egress.stale = true
	}
	changed := p.expireArrivals(t, now)
	limits := t.lossLimits(p.settings.LossTime)
	for path := range t.probedPaths {
		changed = path.judge(limits) || changed
		path.recordProbe(now)
		if t.repeatsServiceProbe() {
			batch = p.appendRepeatedRequest(batch, t, path)
			continue
		}
		if t.isRouter() || !path.probes.IsEmpty() {
			batch = p.appendRequest(batch, t, path)
			continue
		}
		nonce := rand.Uint64()
		p.inFlight[0][nonce] = probe{target: t, path: path, sequence: path.sent, at: now}
		payload := p.codec.encode(message{kind: typeProbe, nonce: nonce, sender: p.id, address: t.address})
		gateway := path.gateway
		if t.Kind == ToUplink && t.Node == p.opts.Self {
			if path.sent-path.answered > 1 {
				path.selfTestFlow = (path.selfTestFlow + 1) % selfTestPorts
			}
			gateway.SourcePort = selfTestPort + path.selfTestFlow
		}
		batch = append(batch, datagram{gateway: gateway, to: t.address, payload: payload})
	}
	if changed {
		p.updateResult(t)
	}
	if t.Kind == ToVIP && t.result.Lost {
		p.egress.noteLoss(t.group)
	}
	p.beginRound(t, now)
	return batch
}

// Deliver implements Receiver.
func (p *Prober) Deliver(to netip.Addr, payload []byte) {
	for _, answer := range p.handle(to, payload) {
		p.send(answer)
	}
}

// handle processes a datagram and returns the answers to it.
func (p *Prober) handle(to netip.Addr, payload []byte) []datagram {
	p.mu.Lock()
	defer p.mu.Unlock()
	m, valid := p.codec.decode(payload)
	sender, known := p.names[m.sender]
	if !valid || !known {
		return nil
	}
	switch {
	case m.kind == typeAnswer:
		p.recordAnswer(m.nonce, sender, m.address)
	case m.kind == typeRoutedAnswer:
		p.recordRoutedAnswer(m.nonce, sender, m.address.As16())
	case m.kind != typeProbe || m.address != to:
		return nil // The type is unknown, or this is a copy of a probe that was sent to another address.
	case m.sender == p.id: // The router has sent this node's own probe back.
		p.recordAnswer(m.nonce, sender, netip.Addr{})
	default:
		if peer := p.targets[Target{Kind: ToNode, Node: sender}]; peer.result.Lost && to == p.settings.Nodes[p.opts.Self] {
			p.schedule.enqueue(peer) // The peer has just started, and may get a service before its next regular probe.
		}
		reply := message{kind: typeAnswer, nonce: m.nonce, sender: p.id, address: p.egress.uplinkAddress()}
		return p.appendRoutedAnswer([]datagram{{to: p.settings.Nodes[sender], payload: p.codec.encode(reply)}}, sender, m.nonce)
	}
	return nil
}

// findProbe returns a recent probe, and reports whether it still awaits its answer. A replayed answer thus changes nothing.
func (p *Prober) findProbe(key uint64) (probe, bool) {
	sent, found := p.inFlight[0][key]
	if !found {
		sent, found = p.inFlight[1][key]
	}
	return sent, found && sent.path != nil && sent.sequence > sent.path.answered
}

func (p *Prober) recordAnswer(nonce uint64, node string, uplink netip.Addr) {
	p.sampler.recordAnswer(nonce, node == p.opts.Self)
	sent, found := p.findProbe(nonce)
	t := sent.target
	if !found || (t.Node != "" && t.Node != node) {
		return
	}
	p.recordArrival(sent, node)
	if t.Kind == ToNode {
		p.setUplink(node, uplink)
	}
}

func (p *Prober) recordArrival(sent probe, node string) {
	t := sent.target
	previous := sent.path.node
	isOwnUplink := t.Node == p.opts.Self && !t.VIP.IsValid()
	recovered := t.result.Lost && (t.Kind == ToNode || isOwnUplink)
	linkWasAtFault := isOwnUplink && !t.result.Filtered
	changed := sent.path.recordAnswer(sent.sequence, node)
	if t.Kind == ToVIP && node != anyProxy {
		p.egress.noteAnswer(t.group, sent.path.gateway)
	}
	if t.Kind == ToVIP && sent.path.probes.IsEmpty() {
		// What the previous node answered says nothing about this one.
		changed = t.forgetServiceProbes(sent.path.gateway, previous != "" && previous != node) || changed
		if previous != node && len(t.ports) > 0 {
			p.schedule.enqueue(t)
		}
	}
	if changed {
		p.updateResult(t)
	}
	if recovered {
		p.discardLosses(linkWasAtFault)
	}
}

// discardLosses forgets the VIPs' lost path probes when contact with a peer returns, because only their answers
// may have been lost. If this node's own link was at fault, it forgets the lost service probes too.
func (p *Prober) discardLosses(ownLink bool) {
	for _, t := range p.schedule.vips {
		switch {
		case ownLink && (t.result.Lost || !t.result.Service.Lost.IsEmpty()):
			p.discard(t)
		case t.result.Lost:
			forget(t.paths)
			p.updateResult(t)
		default:
			continue
		}
		p.schedule.enqueue(t)
	}
}

func (p *Prober) updateResult(t *target) {
	result := t.summarise(p.opts.Self)
	sameRoute := result.Lost == t.result.Lost && slices.Equal(result.Nodes, t.result.Nodes) && slices.Equal(result.Routers, t.result.Routers)
	sameDetails := result.Confirmed == t.result.Confirmed && result.Service == t.result.Service && result.Troubles == t.result.Troubles
	if sameRoute && sameDetails && result.Flows == t.result.Flows && result.Filtered == t.result.Filtered {
		return
	}
	routeChanged := !sameRoute && (t.result.Lost || t.result.Nodes != nil)
	serviceFailed := result.Service.Lost.Overlaps(t.result.Service.Answered)
	if t.rate == Steady && (routeChanged || serviceFailed) {
		p.schedule.surprises++
	}
	t.result = result
	p.results[t.Target] = result
	async.Signal(p.changed)
}
