package clientwatch

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"rhid/internal/sys/async"
	"rhid/internal/sys/hostnet"
)

const socketsInterval = time.Second

// Watcher reports on the clients of the VIPs that it is asked to watch. It has no socket
// and no timer while it watches no VIP. It is safe for concurrent use.
type Watcher struct {
	log           *slog.Logger
	view          *hostnet.View
	wake, changed chan struct{}

	mu       sync.Mutex
	requests map[netip.Prefix]Request // those that Run has not yet taken
	reports  Reports                  // since the last Collect
}

// NewWatcher returns a Watcher without VIPs.
func NewWatcher(log *slog.Logger, view *hostnet.View) *Watcher {
	return &Watcher{
		log: log, view: view, wake: make(chan struct{}, 1), changed: make(chan struct{}, 1),
		requests: map[netip.Prefix]Request{}, reports: Reports{},
	}
}

// Watch starts, restarts or ends the watch of some VIPs, and leaves the others alone. It never blocks.
func (w *Watcher) Watch(requests map[netip.Prefix]Request) {
	if len(requests) == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for prefix, request := range requests {
		w.requests[prefix] = Request{Mode: request.Mode, Ports: slices.Clone(request.Ports), AnswersDue: slices.Clone(request.AnswersDue)}
		delete(w.reports, prefix)
	}
	async.Signal(w.wake)
}

// Changed receives a value when Collect has new reports.
func (w *Watcher) Changed() <-chan struct{} { return w.changed }

// Collect returns what has happened since the last call, and nothing from before a VIP's latest Request.
func (w *Watcher) Collect() Reports {
	w.mu.Lock()
	defer w.mu.Unlock()
	reports := w.reports
	w.reports = Reports{}
	return reports
}

// Run watches until ctx ends, in the network namespace of its thread. If the kernel refuses
// the capture, the reports say so, and Run goes on.
func (w *Watcher) Run(ctx context.Context) error {
	sessions := []*session{w.newSession(closeWatch()), w.newSession(lightLook())}
	for {
		select {
		case <-ctx.Done():
			for _, s := range sessions {
				s.tap.close()
			}
			return nil
		case <-w.wake:
		case <-nextStep(sessions):
		}
		requests := w.takeRequests()
		for i, s := range sessions {
			if len(s.vips)+len(requests) == 0 {
				continue
			}
			w.publish(s.step(requests))
			if len(s.vips) == 0 { // The next watch begins without what this one has cached.
				sessions[i] = w.newSession(s.effort)
			}
		}
	}
}

// nextStep receives a value when a session has work to do. It is nil while no VIP is watched.
func nextStep(sessions []*session) <-chan time.Time {
	var times []time.Time
	for _, s := range sessions {
		if len(s.vips) > 0 {
			times = append(times, s.due())
		}
	}
	if len(times) == 0 {
		return nil
	}
	return time.After(time.Until(slices.MinFunc(times, time.Time.Compare)))
}

func (w *Watcher) takeRequests() map[netip.Prefix]Request {
	w.mu.Lock()
	defer w.mu.Unlock()
	requests := w.requests
	w.requests = map[netip.Prefix]Request{}
	return requests
}

func (w *Watcher) publish(reports Reports) {
	if len(reports) == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for prefix, report := range reports {
		if _, outdated := w.requests[prefix]; !outdated {
			w.reports[prefix] = report.including(w.reports[prefix])
		}
	}
	async.Signal(w.changed)
}

// including returns r with the counts of an earlier report added. It changes the maps of r.
func (r Report) including(earlier Report) Report {
	r.Packets = r.Packets || earlier.Packets
	r.Heard += earlier.Heard
	if r.Before == nil {
		r.Before = earlier.Before
	}
	if r.Senders == nil {
		r.Senders = earlier.Senders
	}
	for port, senders := range earlier.Senders {
		r.Senders[port] |= senders
	}
	for port, before := range earlier.Ports {
		sum := r.Ports[port]
		sum.Completed += before.Completed
		sum.Failed += before.Failed
		sum.Refused += before.Refused
		sum.Repeated += before.Repeated
		sum.Misaddressed += before.Misaddressed
		sum.Silent += before.Silent
		sum.Connected = sum.Connected || before.Connected
		r.Connections = r.Connections || (earlier.Connections && before.hasLosses())
		sum.Ignored = sum.Ignored || before.Ignored
		sum.Direct = sum.Direct || before.Direct
		r.Ports[port] = sum
	}
	return r
}

// vip is the state of one watch.
type vip struct {
	prefix netip.Prefix
	mode   Mode
	ports  map[Port]*PortReport // the counts for the next report, of each listed port and of Port{}
	fresh  bool                 // not yet reported
	began  time.Time

	answersDue []uint16           // see Request.AnswersDue
	listeners  *hostnet.Listeners // of the whole host, as its ports last reported them

	packets      bool
	reached      bool // a packet has arrived since the watch began
	senders      map[Port]Senders
	before       map[Port]Established
	heard        int
	connections  bool
	direct       bool      // the replies bypass this host
	gaplessSince time.Time // since when no packet of its sampled connections has been missed

	connectedPorts      map[Port]bool // those that have a client's socket
	passesOnConnections bool          // DNAT or IPVS has a client's connection

	lastLook lastLook
	served   map[Port]bool // the ports that a look has seen served since its last pause
}

func newVIP(prefix netip.Prefix, request Request, now time.Time) *vip {
	v := &vip{
		prefix: prefix, mode: request.Mode, ports: map[Port]*PortReport{{}: {}}, fresh: true, began: now, gaplessSince: now,
		answersDue: request.AnswersDue, listeners: &hostnet.Listeners{}, served: map[Port]bool{},
	}
	for _, port := range request.Ports {
		if port.Number != 0 {
			v.ports[port] = &PortReport{}
		}
	}
	return v
}

// listed returns the key under which a port is reported: the port itself, or Port{} if it is not listed.
func (v *vip) listed(port Port) Port {
	if v.ports[port] == nil {
		return Port{}
	}
	return port
}

func (v *vip) noteSender(port Port, sender Senders) {
	if sender == 0 || (port.Number == 0 && sender == Probes) {
		return
	}
	if v.senders == nil {
		v.senders = map[Port]Senders{}
	}
	v.senders[port] |= sender
}

// withoutCounts returns what carries over to the next report.
func (r PortReport) withoutCounts() PortReport {
	return PortReport{Listener: r.Listener, QueueFull: r.QueueFull, Sampled: r.Sampled}
}

// report returns the next report, and resets the counts.
func (v *vip) report() Report {
	report := Report{
		Ports: make(map[Port]PortReport, len(v.ports)), Packets: v.packets, Connections: v.connections,
		Senders: v.senders, Before: v.before, Heard: v.heard,
	}
	if v.mode == Look && hasLostTCPAttempts(v) {
		isUnsearched := v.connectedPorts == nil
		report.Connections = isUnsearched || len(v.connectedPorts) > 0 || v.passesOnConnections
	}
	v.senders = nil
	v.before = nil
	v.heard = 0
	for port, counts := range v.ports {
		report.Ports[port] = *counts
		*counts = counts.withoutCounts()
	}
	v.packets = false
	v.fresh = false
	return report
}

// vipTable finds the most specific VIP that contains an address.
type vipTable struct {
	byPrefix map[netip.Prefix]*vip
	lengths  []int // descending
}

func newVIPTable(vips []*vip) vipTable {
	t := vipTable{byPrefix: make(map[netip.Prefix]*vip, len(vips))}
	lengths := map[int]bool{}
	for _, v := range vips {
		t.byPrefix[v.prefix.Masked()] = v
		lengths[v.prefix.Bits()] = true
	}
	t.lengths = slices.Sorted(maps.Keys(lengths))
	slices.Reverse(t.lengths)
	return t
}

func (t vipTable) find(address netip.Addr) *vip {
	for _, length := range t.lengths {
		prefix, _ := address.Prefix(length) // zero if the length is of the other family
		if v := t.byPrefix[prefix]; v != nil {
			return v
		}
	}
	return nil
}

// session watches either the VIPs in the mode Look, or those in all other modes.
type session struct {
	effort            effort
	vips              map[netip.Prefix]*vip
	captured, passive []*vip // passive has those in the mode Sockets
	tap               *tap
	host              host

	nextPoll, nextReport, nextPassive time.Time
}

func (w *Watcher) newSession(e effort) *session {
	return &session{
		effort: e, vips: map[netip.Prefix]*vip{}, tap: &tap{log: w.log, view: w.view, effort: e}, host: host{log: w.log, view: w.view},
	}
}

func (s *session) due() time.Time {
	if len(s.captured) > 0 {
		return s.nextPoll
	}
	return s.nextPassive
}

// step applies new requests, and does what is due.
func (s *session) step(requests map[netip.Prefix]Request) Reports {
	now := time.Now()
	if len(requests) > 0 {
		s.apply(requests, now)
	}
	var due []*vip
	if len(s.captured) > 0 && !now.Before(s.nextPoll) {
		s.tap.poll(now)
		if s.effort.look {
			s.tap.pauseIfServed(now)
		}
		s.nextPoll = now.Add(s.effort.poll)
		if now.Add(s.effort.poll / 2).After(s.nextReport) {
			s.nextReport = s.nextReport.Add(s.effort.report)
			if s.nextReport.Before(now) {
				s.nextReport = now.Add(s.effort.report)
			}
			s.count(now)
			due = slices.Clone(s.captured)
		}
	}
	s.host.findConnected(due, now)
	passiveDue := !now.Before(s.nextPassive)
	if passiveDue {
		s.nextPassive = now.Add(socketsInterval)
	}
	for _, v := range s.passive {
		if passiveDue || v.fresh {
			due = append(due, v)
		}
	}
	s.host.findListeners(due, now)
	reports := Reports{}
	for _, v := range due {
		if v.mode == Look && !v.hasNews(s.tap.blind, now) {
			continue
		}
		report := v.report()
		if v.mode >= Packets {
			report.Blind = s.tap.blind
		}
		reports[v.prefix] = report
	}
	return reports
}

// count completes the next reports of the captured VIPs.
func (s *session) count(now time.Time) {
	if !s.effort.look {
		s.readConnections(now)
	} else if s.tap.hasFlows() {
		s.host.renewDirect(s.captured, now)
	}
	s.tap.count(now)
}

// readConnections reads the kernel's tables for the VIPs in the mode Packets. A retention can last for a day,
// so for its VIPs only the services of IPVS are read, and only once.
func (s *session) readConnections(now time.Time) {
	vips := slices.DeleteFunc(slices.Clone(s.captured), func(v *vip) bool { return v.mode != Packets })
	if len(vips) > 0 {
		s.host.findConnections(vips, now)
		s.host.countEstablished(vips)
	}
	retained := slices.DeleteFunc(slices.Clone(s.captured), func(v *vip) bool { return v.mode != Retained || !v.fresh })
	if len(retained) > 0 {
		services, _ := s.host.view.VirtualServices(hostnet.Since(now)) //nolint:errcheck // without the list, no VIP is known to be direct
		markDirect(retained, services)
	}
}

func (s *session) apply(requests map[netip.Prefix]Request, now time.Time) {
	if len(s.captured) == 0 {
		s.nextPoll = now.Add(s.effort.poll)
		s.nextReport = now.Add(s.effort.report)
	}
	for prefix, request := range requests {
		delete(s.vips, prefix)
		isForSession := request.Mode != Off && (request.Mode == Look) == s.effort.look
		if isForSession && prefix.IsValid() {
			s.host.nextDirect = time.Time{}
			s.vips[prefix] = newVIP(prefix, request, now)
		}
	}
	before := s.captured
	s.captured = nil
	s.passive = nil
	for _, v := range s.vips {
		if v.mode >= Packets {
			s.captured = append(s.captured, v)
		} else {
			s.passive = append(s.passive, v)
		}
	}
	if len(before) != len(s.captured) || slices.ContainsFunc(before, func(v *vip) bool { return s.vips[v.prefix] != v }) {
		s.tap.watch(s.captured, now)
	}
}
