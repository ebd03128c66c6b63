// Package clients judges, from the reports of internal/clientwatch, whether this node serves its clients. Probes only
// raise a suspicion; this decides it. "Script" names a file in internal/test/sim/testdata.
package clients

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/clientwatch"
	"rhid/internal/config"
	"rhid/internal/failover/timing"
)

// Watch is what has been seen of one service since its watch began. The zero value is off.
type Watch struct {
	request  clientwatch.Request
	vips     map[netip.Prefix]*vip
	began    time.Time
	lossTime time.Duration

	hasWorked bool // for some client, at any VIP
}

type vip struct {
	ports       map[clientwatch.Port]*port
	terminals   terminals
	reported    bool
	blind       bool
	packetAt    time.Time
	gapEndedAt  time.Time // when a packet last ended a silence; zero if a probe has arrived since
	cutOff      bool
	connections bool
}

// Requests are for the watcher, by VIP.
type Requests = map[netip.Prefix]clientwatch.Request

// Set changes the mode, and returns the requests for the watcher; nil if they are the same.
func (w *Watch) Set(mode clientwatch.Mode, conf *config.Service, now time.Time, lossTime time.Duration) Requests {
	if mode == w.request.Mode {
		return nil
	}
	requests := Requests{}
	for address := range w.vips {
		requests[address] = clientwatch.Request{}
	}
	*w = Watch{}
	if mode == clientwatch.Off {
		return requests
	}
	request := clientwatch.Request{Mode: mode, Ports: listedPorts(conf)}
	*w = Watch{request: request, vips: map[netip.Prefix]*vip{}, began: now, lossTime: lossTime}
	for _, address := range conf.VIPs {
		v := &vip{ports: map[clientwatch.Port]*port{{}: {verdict: cluster.ClientsUnknown}}}
		for _, listed := range w.request.Ports {
			v.ports[listed] = &port{verdict: cluster.ClientsUnknown}
		}
		w.vips[address] = v
		requests[address] = w.request
	}
	return requests
}

// Covers reports that the watch is off, or has just the VIPs and ports of a service.
func (w *Watch) Covers(conf *config.Service) bool {
	unwatched := func(address netip.Prefix) bool { return w.vips[address] == nil }
	sameVIPs := len(w.vips) == len(conf.VIPs) && !slices.ContainsFunc(conf.VIPs, unwatched)
	return w.request.Mode == clientwatch.Off || (sameVIPs && slices.Equal(w.request.Ports, listedPorts(conf)))
}

func listedPorts(conf *config.Service) (ports []clientwatch.Port) {
	for _, number := range conf.Ports {
		ports = append(ports, clientwatch.Port{Number: uint16(number)}) //nolint:gosec // validated
	}
	for _, number := range conf.UDPPorts {
		ports = append(ports, clientwatch.Port{Number: uint16(number), UDP: true}) //nolint:gosec // validated
	}
	return ports
}

// Observe takes a report, and says whether it changes a verdict. Most do not, and must not cost an election.
func (w *Watch) Observe(address netip.Prefix, r clientwatch.Report, now time.Time) (changed bool) {
	v := w.vips[address]
	if v == nil {
		return false
	}
	blind := r.Blind != ""
	cutOff := v.observePackets(&r, w.began, now, w.lossTime) && !blind
	wasSilent := v.terminals.fellSilent
	v.terminals.observe(&r, now)
	changed = !v.reported || v.blind != blind || v.cutOff != cutOff || v.connections != r.Connections || v.terminals.fellSilent != wasSilent
	v.reported = true
	v.blind = blind
	v.cutOff = cutOff
	v.connections = r.Connections
	for _, seen := range r.Ports {
		w.hasWorked = w.hasWorked || seen.Completed+seen.Working > 0
	}
	for key, p := range v.ports {
		verdict := p.verdict
		listener := p.latest.Listener
		p.observe(w.significant(key, r.Ports[key]), now, w.lossTime)
		if key.Number != 0 && !key.UDP {
			p.observeArrivals(r.Senders[key], r.Before[key], w.began, now, w.lossTime)
		}
		changed = changed || p.verdict != verdict || p.latest.Listener != listener
	}
	return changed
}

// significant drops the failures that would decide at once, where they may be normal. An unlisted port may be closed, and
// once a client has contradicted the probes, one that is ignored may be a stranger. Script: first-ignored-client-decides.
func (w *Watch) significant(key clientwatch.Port, seen clientwatch.PortReport) clientwatch.PortReport {
	if key.Number == 0 {
		seen.Refused = 0
	}
	seen.Ignored = seen.Ignored && key.Number != 0 && !w.hasWorked
	return seen
}

// observePackets reports that nothing arrives any more. Without probes, quiet clients leave long gaps. Script: last-node-unprobed.
func (v *vip) observePackets(r *clientwatch.Report, began, now time.Time, lossTime time.Duration) (silent bool) {
	if r.Packets {
		if now.Sub(timing.Latest(began, v.packetAt)) >= timing.RecoveryNoticed {
			v.gapEndedAt = now
		}
		v.packetAt = now
	}
	for _, senders := range r.Senders {
		if senders&clientwatch.Probes != 0 {
			v.gapEndedAt = time.Time{}
		}
	}
	sporadic := v.packetAt.Sub(v.gapEndedAt) < lossTime && !v.gapEndedAt.IsZero()
	return now.Sub(v.packetAt) >= lossTime && (!sporadic || now.Sub(v.packetAt) >= timing.ClientSilence)
}

// Sampled reports that every VIP has had a report.
func (w *Watch) Sampled() bool { return !w.anyVIP(func(v *vip) bool { return !v.reported }) }

func (w *Watch) anyVIP(match func(*vip) bool) bool {
	for _, v := range w.vips {
		if match(v) {
			return true
		}
	}
	return false
}

// Loss is a VIP whose probes some node has lost.
type Loss struct {
	VIP       netip.Prefix
	Ports     []uint16 // the TCP ports, if the others are answered
	Confirmed bool     // for loss_time
}

// evidence returns the verdicts on the ports of a loss, the worst first; none if the kernel shows no packets.
func (w *Watch) evidence(loss Loss, now time.Time) (all []cluster.ClientEvidence) {
	v := w.vips[loss.VIP]
	if v == nil || !v.reported || v.blind || w.request.Mode != clientwatch.Packets {
		return nil
	}
	seconds := min(w.lossTime, now.Sub(w.began)).Round(clientwatch.Interval).Seconds()
	if v.cutOff {
		return []cluster.ClientEvidence{{VIP: loss.VIP, Verdict: cluster.ClientsCutOff, Seconds: seconds}}
	}
	judged := slices.DeleteFunc(slices.Clone(w.request.Ports), func(p clientwatch.Port) bool {
		return !p.UDP && loss.Ports != nil && !slices.Contains(loss.Ports, p.Number)
	})
	if !slices.ContainsFunc(w.request.Ports, func(p clientwatch.Port) bool { return !p.UDP }) {
		judged = append(judged, clientwatch.Port{})
	}
	for _, key := range judged {
		e := cluster.ClientEvidence{VIP: loss.VIP, Port: key.Number, UDP: key.UDP, Seconds: seconds}
		v.ports[key].describe(&e)
		all = append(all, e)
	}
	sortWorstFirst(all)
	return all
}

func sortWorstFirst(all []cluster.ClientEvidence) {
	order := cluster.ClientVerdicts()
	slices.SortStableFunc(all, func(a, b cluster.ClientEvidence) int {
		return cmp.Compare(slices.Index(order, a.Verdict), slices.Index(order, b.Verdict))
	})
}

// hasClients reports that a move would reset a connection, or take a working port of any VIP away.
func (w *Watch) hasClients() bool {
	return w.anyVIP(func(v *vip) bool {
		served := false
		for _, p := range v.ports {
			served = served || p.verdict == cluster.ClientsServed
		}
		return !v.blind && !v.cutOff && (v.connections || served)
	})
}

// Answers reports that the service answers its clients' requests, and leaves none waiting.
func (w *Watch) Answers() bool {
	working := 0
	for _, v := range w.vips {
		for _, p := range v.ports {
			if !p.newFailures.first.IsZero() || p.newFailures.proven || p.latest.Stalled+p.latest.Waiting > 0 {
				return false
			}
			working += p.latest.Working
		}
	}
	return working > 0
}

// Listeners returns the listed TCP ports that nothing listens on, and reports whether all have a socket.
func (w *Watch) Listeners() (missing []uint16, allListen bool) {
	allListen = len(w.vips) > 0
	for _, key := range w.request.Ports {
		if key.UDP {
			continue
		}
		if w.anyVIP(func(v *vip) bool { return v.ports[key].latest.Listener == clientwatch.NoListener }) {
			missing = append(missing, key.Number)
		}
		allListen = allListen && !w.anyVIP(func(v *vip) bool { return v.ports[key].latest.Listener != clientwatch.Listens })
	}
	return missing, allListen
}
