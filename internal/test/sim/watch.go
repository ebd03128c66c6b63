package sim

import (
	"maps"
	"slices"
	"time"

	"rhid/internal/observe/clientwatch"
)

const (
	// The times that the real watcher gives a handshake, and remembers a connection for.
	handshakeTimeout = 300 * time.Millisecond
	connectionWindow = 2 * time.Second
	activeWindow     = 1500 * time.Millisecond

	synRetransmission = time.Second
	minRetransmission = 200 * time.Millisecond
)

// capture is what a host's packet socket sees of a VIP.
type capture struct {
	on       bool
	since    time.Time
	packets  bool
	senders  map[uint16]clientwatch.Senders // by port
	reported bool
	heard    []*client // the terminals that have sent on an older connection
	counted  int       // how many of heard the watcher has reported
	attempts []attempt
	previous map[clientwatch.Port]clientwatch.PortReport // of the last report of a look
}

// attempt is a SYN or a UDP request, whose outcome the watcher knows at some time.
type attempt struct {
	knownAt            time.Time
	port               uint16
	completed, refused bool
	answered           bool // the host has answered, in vain
	repeated           bool // it is a retransmission
}

func (c *capture) note(port uint16, sender clientwatch.Senders) {
	c.packets = true
	if c.senders == nil {
		c.senders = map[uint16]clientwatch.Senders{}
	}
	c.senders[port] |= sender
}

// startCapture discards what a host has seen, and switches its capture on or off.
func (v *VIP) startCapture(h *Host, on bool) { v.captures[h.index] = capture{on: on, since: v.w.Now()} }

// captureSend notes a client's packet at the host that it gets to.
func (c *client) captureSend(now time.Time) {
	h := c.arrival
	if h == nil || !c.vip.captures[h.index].on || !h.BlackHoles.arrives(c.port) || c.isLostBefore(h) {
		return
	}
	seen := &c.vip.captures[h.index]
	seen.note(c.port, clientwatch.Clients)
	if c.connection == h && !slices.Contains(seen.heard, c) {
		seen.heard = append(seen.heard, c)
	}
	pauses := c.failing && c.interval != busyInterval
	if c.connection != nil || (pauses && now.Sub(c.triedAt) < min(c.interval, synRetransmission)) {
		return
	}
	retransmits := pauses && c.interval >= synRetransmission // A faster stream opens its next connection first.
	a := attempt{knownAt: now.Add(handshakeTimeout), port: c.port, repeated: retransmits && now.Sub(c.triedAt) < 2*synRetransmission}
	c.triedAt = now
	switch {
	case !c.admittedBy(h):
	case (c.lacksWayBack() || c.lacksGatewayAt(h)) && h.BlackHoles.listens(c.port):
		a.knownAt = now.Add(synRetransmission)
		a.answered = true
	default: // a proxy accepts connections even if its health checks fail
		a.knownAt = now
		a.completed = h.BlackHoles.listens(c.port)
		a.refused = !a.completed
	}
	seen.attempts = append(seen.attempts, a)
}

func countsClients(mode clientwatch.Mode) bool {
	return mode == clientwatch.Packets || mode == clientwatch.Look
}

// nextReport is report, and says whether the watcher would send it. A look reports less, and only while something happens.
func (v *VIP) nextReport(h *Host, request clientwatch.Request) (r clientwatch.Report, isDue bool) {
	r = v.report(h, request)
	if request.Mode != clientwatch.Look {
		return r, true
	}
	seen := &v.captures[h.index]
	isDue = !maps.Equal(r.Ports, seen.previous)
	attemptsFail := false
	for key, port := range r.Ports {
		attemptsFail = attemptsFail || (!key.UDP && port.Failed+port.Refused > 0)
		isQuiet := port == clientwatch.PortReport{Listener: port.Listener, QueueFull: port.QueueFull}
		isDue = isDue || !isQuiet || r.Senders[key] != 0
	}
	seen.previous = r.Ports
	return clientwatch.Report{Ports: r.Ports, Senders: r.Senders, Connections: attemptsFail && v.hasTerminalsAt(h)}, isDue
}

// report returns what the watcher on a host would, since the last call.
func (v *VIP) report(h *Host, request clientwatch.Request) clientwatch.Report {
	now := v.w.Now()
	seen := &v.captures[h.index]
	r := clientwatch.Report{
		Ports: map[clientwatch.Port]clientwatch.PortReport{}, Packets: seen.packets,
		Senders: map[clientwatch.Port]clientwatch.Senders{}, Before: map[clientwatch.Port]clientwatch.Established{},
	}
	for _, number := range v.w.clientPorts() {
		key := clientwatch.Port{Number: number, UDP: v.w.isUDP(number)}
		if !slices.Contains(request.Ports, key) {
			key = clientwatch.Port{}
		}
		port := r.Ports[key]
		port.Listener = clientwatch.Listens
		port.QueueFull = h.BlackHoles.has(QueueFull)
		if !h.seesListener(number) {
			port.Listener = clientwatch.NoListener
		}
		if countsClients(request.Mode) {
			v.countClients(h, number, &port)
		}
		r.Ports[key] = port
		r.Senders[key] = seen.senders[number]
		r.Connections = r.Connections || key.UDP
		if !seen.reported {
			r.Before[key] = v.addEstablished(r.Before[key], h, number)
		}
	}
	r.Connections = r.Connections || v.hasTerminalsAt(h)
	r.Heard = len(seen.heard) - seen.counted
	seen.counted = len(seen.heard)
	seen.packets = false
	clear(seen.senders)
	seen.reported = true
	seen.attempts = slices.DeleteFunc(seen.attempts, func(a attempt) bool { return !a.knownAt.After(now) })
	return r
}

func (v *VIP) hasTerminalsAt(h *Host) bool {
	return slices.ContainsFunc(v.clients, func(c *client) bool { return c.connection == h })
}

func (n *Network) isUDP(port uint16) bool {
	return port == secondPort && (n.SecondPortUDP || n.Traffic.at(port).OneWay)
}

func (v *VIP) addEstablished(count clientwatch.Established, h *Host, port uint16) clientwatch.Established {
	for _, c := range v.clients {
		if c.port != port || c.connection != h {
			continue
		}
		count.All++
		if v.w.Now().Sub(c.answeredAt) < activeWindow {
			count.Active++
		}
	}
	return count
}

// countClients fills the report of a port with what a host has seen of its clients.
func (v *VIP) countClients(h *Host, number uint16, port *clientwatch.PortReport) {
	v.countAttempts(h, number, port)
	v.countConnections(h, number, port)
	if v.w.SYNFlood && v.captures[h.index].packets {
		port.Failed += floodRate
	}
	isConnected := func(c *client) bool { return c.port == number && c.connection == h }
	port.Connected = port.Failed+port.Refused > 0 && !v.w.isUDP(number) && slices.ContainsFunc(v.clients, isConnected)
}

func (v *VIP) countAttempts(h *Host, number uint16, port *clientwatch.PortReport) {
	now := v.w.Now()
	for _, a := range v.captures[h.index].attempts {
		switch {
		case a.port != number || a.knownAt.After(now):
		case a.completed:
			port.Completed++
		case a.refused:
			port.Refused++
		case v.w.isUDP(number):
			if v.w.SecondPortUDP { // A datagram to an unlisted port never fails.
				port.Failed++
			}
			if h.BlackHoles.has(WrongSource) {
				port.Misaddressed++
			}
		default:
			port.Failed++
			port.Ignored = port.Ignored || !a.answered
			if a.repeated {
				port.Repeated++
			}
		}
	}
}

func (v *VIP) countConnections(h *Host, number uint16, port *clientwatch.PortReport) {
	now := v.w.Now()
	for _, c := range v.clients {
		switch {
		case c.port != number || c.connection == nil:
		case c.failing && c.arrival == h && h.BlackHoles.arrives(number) && now.Sub(c.due) >= minRetransmission:
			port.Stalled++
			if !c.admittedBy(h) {
				port.Unacknowledged++
				port.Ignored = true
			}
		case c.connection == h && now.Sub(c.answeredAt) < connectionWindow && c.answeredAt.After(v.captures[h.index].since):
			port.Working++
		}
	}
}

// floodRate is how many spoofed SYNs a flood brings to each port in a report.
const floodRate = 1000
