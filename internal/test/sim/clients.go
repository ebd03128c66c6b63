package sim

import (
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// Pace is how often the clients of one kind send.
type Pace uint8

// The paces.
const (
	Busy Pace = iota
	Quiet
	Absent
)

// PortTraffic is what each branch sends to one port of every VIP.
type PortTraffic struct {
	Terminals   Pace // each keeps one long connection
	Connections Pace // new, short ones
	OneWay      bool // the Connections are UDP datagrams that get no answer
}

// Traffic has an entry for firstPort, which also applies to any further port, and one for secondPort.
type Traffic [2]PortTraffic

func (t Traffic) at(port uint16) PortTraffic {
	if port == secondPort {
		return t[1]
	}
	return t[0]
}

func trafficNames() map[string]Traffic {
	return map[string]Traffic{
		"busy":           {},
		"quiet":          {{Terminals: Quiet, Connections: Quiet}, {Terminals: Quiet, Connections: Quiet}},
		"terminals":      {{Terminals: Quiet, Connections: Absent}, {Terminals: Quiet, Connections: Absent}},
		"busy-terminals": {{Connections: Absent}, {Connections: Absent}},
		"rare":           {{Terminals: Absent, Connections: Quiet}, {Terminals: Absent, Connections: Quiet}},
		"short":          {{Terminals: Absent, Connections: Busy}, {Terminals: Absent, Connections: Busy}},
		"none":           {{Terminals: Absent, Connections: Absent}, {Terminals: Absent, Connections: Absent}},
		"udp":            {{Terminals: Absent, Connections: Absent}, {Terminals: Absent, Connections: Busy}},
		"syslog":         {{Terminals: Absent, Connections: Absent}, {Terminals: Absent, Connections: Busy, OneWay: true}},
		"one-port":       {{Terminals: Quiet, Connections: Quiet}, {Terminals: Absent, Connections: Absent}},
	}
}

// The ports of a service, unless Network.PortList has others.
const (
	firstPort  uint16 = 443
	secondPort uint16 = 8583
)

const (
	busyInterval            = 200 * time.Millisecond
	quietConnectionInterval = 5 * time.Second
	// quietTerminalInterval gives the six terminals of three branches one request every 5 s between them.
	quietTerminalInterval = 30 * time.Second
	// terminalTimeout is how long a terminal retransmits before it gives its connection up.
	terminalTimeout = 15 * time.Second
)

// client is a terminal, or a stream of new connections, from the branch behind a router to one port of a VIP.
type client struct {
	branch   string
	vip      *VIP
	port     uint16
	flow     flow
	path     int // the index of its branch and flow in a routing
	terminal bool
	interval time.Duration

	arrival    *Host         // the host that its packets get to
	server     *Host         // the host that would answer it now; nil during an outage
	connection *Host         // the host that a terminal is connected to, if any
	due        time.Time     // when it sends its next request or opens its next connection
	answeredAt time.Time     // when a terminal's last request was answered
	triedAt    time.Time     // when a host's client watch last saw it try to connect
	failing    bool          // it has sent something during the current outage
	outage     time.Duration // the length of the current outage

	availability clientAvailability
	stability    clientStability
	wait         clientWait
	noticeable   time.Duration // for how long a node could have known of this outage
	uptime       time.Duration // for how long it has been served without a break
	unalarmed    time.Duration // for how long a node could have raised an alarm for this outage, and none has

	// The counters run until a test resets them.
	outages int
	longest time.Duration
	moves   int
	waited  time.Duration // the sum of its waits
	resets  int           // how often a terminal has lost its connection
	visited []*Host       // the servers, in turn
}

func (c *client) String() string {
	kind := "a new connection"
	if c.terminal {
		kind = "a terminal"
	}
	return fmt.Sprintf("%s from branch %s to port %d of %s", kind, c.branch, c.port, c.vip.Prefix.Addr())
}

// StartClients puts the clients of every VIP into every branch, and has the oracle judge what they experience.
func (w *World) StartClients() {
	for _, vip := range w.VIPs {
		if w.IdleSecondVIP && vip.isSecond() {
			continue
		}
		for _, port := range w.clientPorts() {
			vip.addClients(port, false, w.Traffic.at(port).Connections)
			vip.addClients(port, true, w.Traffic.at(port).Terminals)
		}
		if len(vip.clients) > maxClients {
			w.Violatef("%s has %d clients, and the oracle can judge %d", vip.Prefix, len(vip.clients), maxClients)
		}
		for i, c := range vip.clients { // The clients take turns within their interval.
			c.due = w.Now().Add(c.interval * time.Duration(i) / time.Duration(len(vip.clients)))
			c.answeredAt = c.due.Add(-c.interval)
		}
		w.clients = append(w.clients, vip.clients...)
	}
	w.sampleClients()
}

// delayConnections has the next new connection come after a time. The other streams follow within their interval.
func (w *World) delayConnections(d time.Duration) {
	for _, vip := range w.VIPs {
		for i, c := range vip.clients {
			if !c.terminal {
				c.due = w.Now().Add(d + c.interval*time.Duration(i)/time.Duration(len(vip.clients)))
			}
		}
	}
}

func (v *VIP) addClients(port uint16, terminal bool, pace Pace) {
	interval := busyInterval
	switch {
	case pace == Absent:
		return
	case !terminal && v.w.ConnectionInterval != 0:
		interval = v.w.ConnectionInterval
	case pace == Quiet && terminal:
		interval = quietTerminalInterval
	case pace == Quiet:
		interval = quietConnectionInterval
	}
	for i, p := range v.w.paths {
		c := &client{branch: p.branch, vip: v, port: port, flow: p.flow, path: i, terminal: terminal, interval: interval}
		if h := v.arrival(p.branch, p.flow); c.servedBy(h) {
			c.server = h
		}
		if terminal {
			c.connection = c.server
		}
		c.visited = []*Host{c.server}
		v.clients = append(v.clients, c)
	}
}

func (w *World) sampleClients() {
	w.after(sampleInterval, w.sampleClients)
	now := w.Now()
	arrivals := make(routing, len(w.paths))
	for _, vip := range w.VIPs {
		for i, p := range w.paths {
			arrivals[i] = vip.arrival(p.branch, p.flow)
		}
		for _, c := range vip.clients {
			c.sample(arrivals[c.path])
			if !now.Before(c.due) {
				c.send(now)
			}
		}
		vip.captureStrangers(now)
	}
	w.judge()
}

// servedBy reports that a host answers this client, if its packets get there.
func (c *client) servedBy(h *Host) bool {
	if h == nil || !c.vip.w.Healthy(h, c.vip.Service) || c.lacksWayBack() || c.lacksGatewayAt(h) || c.isLostBefore(h) {
		return false
	}
	return c.admittedBy(h) && h.BlackHoles.listens(c.port) && !h.servers.behind.fails(c, h)
}

// lacksWayBack reports that no host's answer gets to this client.
func (c *client) lacksWayBack() bool {
	return c.vip.w.wayBackLost && c.branch == wanRouter && !c.vip.w.Traffic.at(c.port).OneWay
}

// lacksGatewayAt reports that a host's gateway drops the answers to this client.
func (c *client) lacksGatewayAt(h *Host) bool {
	return c.vip.w.lacksGateway(h) && !c.vip.w.Traffic.at(c.port).OneWay
}

func (c *client) admittedBy(h *Host) bool {
	holes := c.vip.blackHolesAt(h)
	isEstablished := h == c.connection
	dropsFlow := (holes.has(HostDropsHalf) && c.hasDeadFlowAtHost()) || (holes.has(ConntrackFull) && !isEstablished)
	return holes.admit(c.port, isEstablished) && !dropsFlow
}

func (c *client) sample(arrival *Host) {
	w := c.vip.w
	server := arrival
	if h := c.connection; h != nil && (!h.On || !w.Healthy(h, c.vip.Service) || !h.BlackHoles.listens(c.port)) {
		c.reset()
	}
	if !c.servedBy(arrival) {
		server = nil
	}
	if server != c.server {
		c.moves++
		if server != nil && c.visited[len(c.visited)-1] != server {
			c.visited = append(c.visited, server)
		}
		w.traceMove(c, server)
	}
	c.arrival = arrival
	c.server = server
	if server != nil {
		c.outage = 0
		c.uptime += sampleInterval
		c.failing = false
		return
	}
	c.uptime = 0
	if c.outage == 0 {
		c.outages++
	}
	c.outage += sampleInterval
	c.longest = max(c.longest, c.outage)
}

// traceMove writes one line for the clients of a branch that move together.
func (w *World) traceMove(c *client, to *Host) {
	move := tracedMove{w.Now(), c.vip, c.branch, to}
	if len(w.tracedMoves) > 0 && !w.tracedMoves[0].at.Equal(move.at) {
		w.tracedMoves = w.tracedMoves[:0]
	}
	if !slices.Contains(w.tracedMoves, move) {
		w.tracedMoves = append(w.tracedMoves, move)
		w.Tracef("    branch %s reaches %s at %s", c.branch, netip.AddrPortFrom(c.vip.Prefix.Addr(), c.port), to)
	}
}

type tracedMove struct {
	at     time.Time
	vip    *VIP
	branch string
	to     *Host
}

// send makes one attempt. The client repeats an unanswered one at every sample.
func (c *client) send(now time.Time) {
	refused := c.arrival != nil && c.arrival != c.connection && c.admittedBy(c.arrival) && !c.isLostBefore(c.arrival)
	if c.connection != nil && (refused || c.outage >= terminalTimeout) {
		c.reset()
	}
	c.captureSend(now)
	c.countAtProxy(now)
	if c.server == nil {
		c.failing = true
		return
	}
	c.due = now.Add(c.interval)
	if c.connection != c.server {
		c.noteNewConnection()
	}
	if c.terminal {
		c.connection = c.server
		c.answeredAt = now
	}
}

func (c *client) reset() {
	c.connection = nil
	c.resets++
}

// takeResets returns how many connections a service's terminals have lost since the last call.
func (w *World) takeResets(service string) (resets int) {
	for _, c := range w.clients {
		if c.vip.Service == service {
			resets += c.resets
			c.resets = 0
		}
	}
	return resets
}

// server returns the host that accepts a branch's new connections on every port, or nil.
func (v *VIP) server(p path) *Host {
	if h := v.arrival(p.branch, p.flow); h != nil && v.w.Healthy(h, v.Service) && !v.blackHolesAt(h).harmsClients() && !v.w.lacksGateway(h) {
		if h.servers.behind.isFaulty() {
			return nil
		}
		return h
	}
	return nil
}

// Served reports that every branch reaches a healthy host that has the VIP.
func (v *VIP) Served() bool {
	return !slices.ContainsFunc(v.w.paths, func(p path) bool { return v.server(p) == nil })
}
