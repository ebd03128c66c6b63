// Package lanwatch finds the VIPs that another program, such as keepalived, has as an address on a LAN.
//
// It reads this host's own addresses. For a VIP in one of this host's subnets, it also asks the LAN as a client there would: by ARP, or
// by a neighbour solicitation. That works whatever the other host runs, and with a virtual MAC address too. rhid's own VIPs are on lo,
// and get no answer.
package lanwatch

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/vrf"
)

// Sign is what is known about a VIP. Of two signs, the higher says more about another program.
type Sign uint8

// The signs.
const (
	Unasked        Sign = iota // The VIP is in no subnet of this host.
	Silent                     // No host on the LAN answers for it.
	Asking                     // It is too early to tell.
	Answered                   // Something answers for it that is not known as a router or a node.
	AnsweredByNode             // The host of another node answers for it.
	Here                       // It is an address on one of this host's LAN links.
)

// The pace of the requests is counted in rounds, so that a pause of this process does not look like another host's silence.
const (
	round        = 100 * time.Millisecond
	slowRound    = time.Second // for the VIPs on which no decision waits
	answeredRest = 2           // rounds between the requests to a host that answers
	silentRest   = 10          // rounds between the requests that nobody answers
	maxMisses    = 4           // unanswered requests in a row after which a VIP is Silent
)

// gatewaysLifetime limits how often the routing tables are read, because they can be large.
const gatewaysLifetime = 10 * time.Second

// Settings are the parts of the configuration that a Watcher needs.
type Settings struct {
	VIPs    []netip.Prefix
	Routers []netip.Addr // The answers of these and of the host's gateways are proxy ARP, and do not count.
	Nodes   []netip.Addr // These hosts are no routers, although OSPF can make them next hops.
	VRF     vrf.Name
}

// Watcher keeps the sign of each VIP up to date. It is safe for concurrent use.
type Watcher struct {
	log     *slog.Logger
	changed chan struct{}
	wake    chan struct{}

	mu       sync.Mutex
	settings Settings
	slow     map[netip.Prefix]bool // see SetAsking
	here     map[netip.Prefix]bool
	onLink   map[netip.Prefix]*inquiry
	signs    map[netip.Prefix]Sign
	stale    bool // The host's addresses have changed.

	gateways       []netip.Addr
	gatewaysReadAt time.Time
}

// inquiry is the series of requests for one VIP.
type inquiry struct {
	from   hostnet.LANAddress
	sign   Sign
	misses int  // requests since the last answer
	rest   int  // rounds until the next request
	answer Sign // the highest since the last round, or Unasked
}

// advance passes one round, and reports whether a request is due.
func (q *inquiry) advance() (isDue bool) {
	switch {
	case q.answer != Unasked:
		*q = inquiry{from: q.from, sign: q.answer, rest: answeredRest - 1}
	case q.misses >= maxMisses && q.sign != Silent:
		q.sign = Silent
		q.rest = silentRest - 1
	}
	if q.rest > 0 {
		q.rest--
		return false
	}
	if q.sign == Silent {
		q.rest = silentRest - 1
	} else {
		q.misses++
	}
	return true
}

// New returns a watcher without VIPs.
func New(log *slog.Logger) *Watcher {
	return &Watcher{log: log, changed: make(chan struct{}, 1), wake: make(chan struct{}, 1), slow: map[netip.Prefix]bool{}}
}

// Configure replaces the VIPs. When it returns, Signs has every new VIP that is Here or must be asked for.
func (w *Watcher) Configure(settings Settings) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.settings = settings
	clear(w.slow)
	w.readAddresses()
	w.publish()
	signal(w.wake)
}

// SetAsking says for some VIPs whether a decision waits for the LAN's answer, as it does for all of them after Configure. The others are
// asked for at a tenth of the pace, which is enough for an alarm.
func (w *Watcher) SetAsking(changes map[netip.Prefix]bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for vip, wanted := range changes {
		if q := w.onLink[vip]; q != nil && wanted && w.slow[vip] {
			*q = inquiry{from: q.from, sign: Asking}
		}
		w.slow[vip] = !wanted
	}
	if len(w.onLink) > 0 {
		w.publish()
		signal(w.wake)
	}
}

// Changed signals a new result of Signs.
func (w *Watcher) Changed() <-chan struct{} { return w.changed }

// Signs returns the VIPs that are not Unasked. The map must not be modified.
func (w *Watcher) Signs() map[netip.Prefix]Sign {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.signs
}

// Run watches until ctx ends. While no VIP is in a subnet of this host, it has no packet socket and no timer.
func (w *Watcher) Run(ctx context.Context) error {
	go hostnet.WatchAddresses(ctx, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.stale = true
		signal(w.wake)
	})
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-w.wake:
		}
		if w.refresh() > 0 {
			w.ask(ctx)
		}
	}
}

// ask runs rounds until no VIP must be asked for. Without a socket, every VIP ends up Silent, so that the services can start.
func (w *Watcher) ask(ctx context.Context) {
	sockets, err := openSockets()
	if err != nil {
		w.log.Warn("rhid cannot ask whether another host has a VIP on the LAN; it needs CAP_NET_RAW", "error", err)
	}
	defer sockets.close()
	var lastRound, lastSlowRound time.Time
	for period := w.refresh(); period > 0; period = w.refresh() {
		select {
		case <-ctx.Done():
			return
		case <-w.wake:
		case <-time.After(period - time.Since(lastRound)):
			lastRound = time.Now()
			includesSlow := lastRound.Sub(lastSlowRound) >= slowRound
			if includesSlow {
				lastSlowRound = lastRound
			}
			w.runRound(sockets, includesSlow)
		}
	}
}

// refresh reads the host's addresses if they have changed. It returns the time between rounds, or 0 if no VIP must be asked for.
func (w *Watcher) refresh() (period time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stale {
		w.readAddresses()
		w.publish()
	}
	for vip := range w.onLink {
		if !w.slow[vip] {
			return round
		}
		period = slowRound
	}
	return period
}

func (w *Watcher) runRound(sockets sockets, includesSlow bool) {
	answers := sockets.receive()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.noteAnswers(answers)
	for vip, q := range w.onLink {
		if (includesSlow || !w.slow[vip]) && q.advance() {
			sockets.request(q.from, vip.Addr())
		}
	}
	w.publish()
}

// noteAnswers marks the VIPs for which another host than a router has answered.
func (w *Watcher) noteAnswers(answers []answer) {
	answers = slices.DeleteFunc(answers, func(a answer) bool {
		q := w.onLink[hostPrefix(a.address)]
		return q == nil || q.from.Link != a.link
	})
	if len(answers) == 0 {
		return
	}
	if time.Since(w.gatewaysReadAt) > gatewaysLifetime {
		w.gateways = hostnet.ReadGateways()
		w.gatewaysReadAt = time.Now()
	}
	isVIP := func(gateway netip.Addr) bool { return w.onLink[hostPrefix(gateway)] != nil }
	routers := hostnet.ReadMACs(slices.DeleteFunc(slices.Concat(w.gateways, w.settings.Routers), isVIP))
	nodes := hostnet.ReadMACs(w.settings.Nodes)
	for _, a := range answers {
		q := w.onLink[hostPrefix(a.address)]
		q.answer = max(q.answer, a.classify(nodes, routers))
	}
}

// classify returns the sign that an answer gives, or Unasked for a router's.
func (a *answer) classify(nodes, routers []net.HardwareAddr) Sign {
	isSource := func(mac net.HardwareAddr) bool { return slices.Equal(mac, a.sender) || slices.Equal(mac, a.mac) }
	switch {
	case slices.ContainsFunc(nodes, isSource):
		return AnsweredByNode
	case slices.ContainsFunc(routers, isSource):
		return Unasked
	default:
		return Answered
	}
}

// readAddresses finds the VIPs that are Here, and those in a subnet of this host. An inquiry that is under way goes on.
func (w *Watcher) readAddresses() {
	w.stale = false
	addresses, err := hostnet.ReadLANAddresses(w.settings.VRF)
	if err != nil {
		w.log.Warn("rhid may miss a VIP that another program has on the LAN", "error", err)
	}
	previous := w.onLink
	w.here = map[netip.Prefix]bool{}
	w.onLink = map[netip.Prefix]*inquiry{}
	for _, vip := range w.settings.VIPs {
		isVIP := func(a hostnet.LANAddress) bool { return hostPrefix(a.Prefix.Addr()) == vip }
		link := slices.IndexFunc(addresses, func(a hostnet.LANAddress) bool { return vip.IsSingleIP() && a.Prefix.Contains(vip.Addr()) })
		switch {
		case slices.ContainsFunc(addresses, isVIP):
			w.here[vip] = true
		case link < 0:
		case previous[vip] != nil:
			w.onLink[vip] = previous[vip]
			w.onLink[vip].from = addresses[link]
		default:
			w.onLink[vip] = &inquiry{from: addresses[link], sign: Asking}
		}
	}
}

func (w *Watcher) publish() {
	signs := map[netip.Prefix]Sign{}
	for vip := range w.here {
		signs[vip] = Here
	}
	for vip, q := range w.onLink {
		signs[vip] = q.sign
	}
	if !maps.Equal(signs, w.signs) {
		w.signs = signs
		signal(w.changed)
	}
}

func hostPrefix(address netip.Addr) netip.Prefix { return netip.PrefixFrom(address, address.BitLen()) }

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
