package host

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/checks"
	"rhid/checks/internal/batch"
	"rhid/internal/sys/async"
	"rhid/internal/sys/sockets"
)

// Backlog is a checks.Guard for a TCP server on this host. A connection attempt cannot tell a server at its
// connection limit from a hung server, because both leave the connection in the accept queue. Backlog tells them
// apart by the activity on the server's other connections.
type Backlog struct{}

// Probe reports a full server as degraded and a hung one as failed. It does not connect to either,
// which would only lengthen the queue. Any other target is left to p.
func (Backlog) Probe(ctx context.Context, t checks.Target, p checks.Prober) checks.Result {
	to, failure := t.Resolve(ctx)
	if failure != nil {
		return failure.Result("")
	}
	queue, err := localQueue(t, to)
	if queue.waiting > 0 {
		dump := serverDumps.Do(struct{}{}, t.Limit, struct{}{}, func([]struct{}) serverDump { return dumpServers(t.Limit / 2) })
		res, stuck := dump.judge(to.Port(), queue, t.Limit)
		if stuck && (res.OK || !shrinks(ctx, t, to, queue)) {
			return res
		}
		err = dump.err
	}
	res := p.Probe(ctx)
	if res.Cause != checks.CauseTimeout {
		return res
	}
	if err == nil {
		queue, err = localQueue(t, to)
	}
	switch {
	case err != nil:
		res.Detail += "; the accept queue cannot be read: " + err.Error()
	case queue.waiting > 0: // no time is left for a dump, so the next probe decides
		res.Inconclusive = true
		res.Detail += fmt.Sprintf("; %s; the state is unchanged", queue)
	}
	return res
}

// shrinks reads the accept queue again after readDelay, and reports whether it has become shorter. A server whose
// clients have just left looks hung until the kernel next lets it run.
func shrinks(ctx context.Context, t checks.Target, to netip.AddrPort, before acceptQueue) bool {
	if !async.Sleep(ctx, readDelay) {
		return false
	}
	after, err := localQueue(t, to)
	return err == nil && after.waiting < before.waiting
}

// serverDumps lets all checks share one dump of the sockets. When a proxy reaches its global connection limit, the
// accept queues of all its listeners fill at once.
var serverDumps batch.Group[struct{}, struct{}, serverDump] //nolint:gochecknoglobals // shared by all checks

// acceptQueue is the sum over the listeners that share an address (SO_REUSEPORT).
type acceptQueue struct {
	waiting, backlog int
	overflows        bool // the kernel drops SYNs
}

func (q acceptQueue) String() string {
	return fmt.Sprintf("%d waiting in the accept queue, backlog %d", q.waiting, q.backlog)
}

// localQueue returns the queue that a connection to the target joins. It is empty if the target is another host.
func localQueue(t checks.Target, to netip.AddrPort) (acceptQueue, error) {
	var listeners []sockets.Socket
	err := sockets.SearchTCP(sockets.Listening, to.Port(), func(s sockets.Socket) bool {
		listeners = append(listeners, s)
		return true
	})
	queue := queueFor(to.Addr().WithZone(""), listeners)
	if err != nil || queue.waiting == 0 {
		return acceptQueue{}, err
	}
	routes, err := netlink.RouteGetWithOptions(to.Addr().AsSlice(), &netlink.RouteGetOptions{Oif: t.Device, Mark: t.Mark})
	if err != nil {
		return acceptQueue{}, fmt.Errorf("looking up the route to %s: %w", to.Addr(), err)
	}
	if len(routes) == 0 || routes[0].Type != unix.RTN_LOCAL {
		return acceptQueue{}, nil
	}
	return queue, nil
}

// queueFor selects among the listeners of a port as the kernel does: the most specific address wins.
func queueFor(addr netip.Addr, listeners []sockets.Socket) (queue acceptQueue) {
	candidates := []netip.Addr{addr, netip.IPv6Unspecified()}
	if addr.Is4() {
		candidates = []netip.Addr{addr, netip.IPv4Unspecified(), netip.IPv6Unspecified()}
	}
	for _, bound := range candidates {
		found := false
		for _, l := range listeners {
			if l.Local.Addr() != bound || (l.IPv6Only && addr.Is4()) {
				continue
			}
			found = true
			queue.waiting += l.Unread
			queue.backlog += l.Backlog
			queue.overflows = queue.overflows || l.Unread > l.Backlog
		}
		if found {
			break
		}
	}
	return queue
}

// readDelay is how long data may be unread in a server that works.
const readDelay = 20 * time.Millisecond

// serverPort sums up the connections to one listening port.
type serverPort struct {
	accepted    int
	open        int           // accepted connections, except those that the client has closed and the server has not read to the end
	longestWait time.Duration // in the accept queue
	idle        time.Duration // since the server last read or wrote on any connection
	unreadFor   time.Duration // age of the newest data that the server should have read; 0 if there is none
}

func (p *serverPort) add(s sockets.Socket) {
	if !s.Owned {
		p.longestWait = max(p.longestWait, s.SinceSent) // nothing was sent, so this is the connection's age
		return
	}
	unread := s.Unread
	idle := s.SinceSent
	if s.State == sockets.CloseWait && unread > 0 {
		unread-- // the FIN
	} else {
		p.open++
	}
	if unread == 0 {
		idle = min(idle, s.SinceReceived)
	}
	if p.accepted == 0 || idle < p.idle {
		p.idle = idle
	}
	p.accepted++
	overdue := unread > 0 && s.SinceReceived >= readDelay
	newest := p.unreadFor == 0 || s.SinceReceived < p.unreadFor
	if overdue && newest {
		p.unreadFor = s.SinceReceived
	}
}

// ignoresClients reports whether the server has been idle for patience, although new data has arrived in that
// time. Unread data from before its last activity only shows back pressure on one connection.
func (p *serverPort) ignoresClients(patience time.Duration) bool {
	return p.unreadFor > 0 && p.unreadFor <= p.idle && p.idle >= patience
}

// serverDump has the listening ports of this host.
type serverDump struct {
	ports   map[uint16]*serverPort
	partial bool // there were too many connections to read in time
	err     error
}

func dumpServers(limit time.Duration) serverDump {
	dump := serverDump{ports: map[uint16]*serverPort{}}
	start := time.Now()
	dump.err = sockets.SearchTCP(sockets.Listening, 0, func(s sockets.Socket) bool {
		dump.ports[s.Local.Port()] = new(serverPort)
		return true
	})
	if dump.err != nil {
		return dump
	}
	dump.err = sockets.SearchTCP(sockets.Established|sockets.CloseWait, 0, func(s sockets.Socket) bool {
		if port := dump.ports[s.Local.Port()]; port != nil {
			port.add(s)
		}
		dump.partial = limit > 0 && time.Since(start) > limit
		return !dump.partial
	})
	return dump
}

// judge decides whether the server at port is full or hung. It has a result only if the accept queue is stuck,
// which means that the queue overflows or that a connection has waited in it for patience.
func (d serverDump) judge(port uint16, queue acceptQueue, patience time.Duration) (res checks.Result, stuck bool) {
	own := d.ports[port]
	if d.err != nil || own == nil || (!queue.overflows && own.longestWait < patience) {
		return res, false
	}
	busy := d.busyPort(own, queue.backlog, patience)
	switch {
	case d.partial: // a working connection may be in the rest of the dump
	case busy == nil:
		return checks.Failf(checks.CauseTimeout, "the server at port %d hangs: it has no clients and accepts none; %s",
			port, queue).Result(""), true
	case busy.ignoresClients(patience):
		return checks.Failf(checks.CauseTimeout, "the server at port %d hangs: it has served no client for %s; %s",
			port, busy.idle.Round(100*time.Millisecond), queue).Result(""), true
	}
	return checks.Result{OK: true, Degraded: true, Detail: fmt.Sprintf("the server at port %d is full: %s", port, queue)}, true
}

// busyPort returns the port whose clients explain why own accepts no more, or nil. A limit may cover
// several ports, like HAProxy's global maxconn, and the kernel does not tell which ones.
func (d serverDump) busyPort(own *serverPort, backlog int, patience time.Duration) *serverPort {
	if own.open > 0 {
		return own
	}
	var busiest, busiestStuck *serverPort
	total := 0
	for _, p := range d.ports {
		total += p.accepted
		if busiest == nil || p.accepted > busiest.accepted {
			busiest = p
		}
		stuckWithClients := p.longestWait >= patience && p.open > 0
		if stuckWithClients && (busiestStuck == nil || p.open > busiestStuck.open) {
			busiestStuck = p
		}
	}
	if busiestStuck == nil && total >= max(backlog, 1) { // HAProxy's backlog is its maxconn by default
		return busiest
	}
	return busiestStuck
}
