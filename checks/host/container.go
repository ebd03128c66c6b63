package host

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"rhid/checks"
	"rhid/internal/sys/sockets"
)

// This file tells a full server in a container from a hung one. The kernel shows neither the size of a container's
// accept queue nor the times of its connections, so two looks at the container are compared.

// containerHistory is what a guard remembers of a container.
type containerHistory struct {
	previous *containerLook // It is nil if the accept queue was empty.
	troubled bool           // The latest probe has timed out, or has found the queue stuck.
}

// containerLook is the state of a container at one time.
type containerLook struct {
	queue        queueSnapshot
	clients      int                     // accepted connections at any port, because one limit may cover several
	unread       map[netip.AddrPort]bool // the clients whose data the server has not read
	segmentsSent uint64
	partial      bool // There were too many connections to read in time.
}

// lookAtContainer returns nil if no connection waits, or if the container cannot be read.
func (g *guard) lookAtContainer(t checks.Target, limit time.Duration) *containerLook {
	queue, err := g.readQueue(t)
	if err != nil || queue.waiting == 0 {
		return nil
	}
	look := &containerLook{unread: map[netip.AddrPort]bool{}}
	look.queue.members = map[netip.AddrPort]bool{}
	listening := map[uint16]bool{}
	listenersErr := g.server.SearchTCP(sockets.Listening, 0, func(s sockets.Socket) bool {
		listening[s.Local.Port()] = true
		if s.Local.Port() == g.server.Address.Port() {
			look.queue.lengthBefore += s.Unread
		}
		return true
	})
	start := time.Now()
	connectionsErr := g.server.SearchTCP(sockets.Established|sockets.CloseWait, 0, func(s sockets.Socket) bool {
		if listening[s.Local.Port()] {
			look.add(s, g.server.Address.Port())
		}
		look.partial = limit > 0 && time.Since(start) > limit
		return !look.partial
	})
	after, queueErr := g.waitingAtPort()
	look.queue.lengthAfter = after
	look.segmentsSent, err = g.server.Container.SegmentsSent()
	if listenersErr != nil || connectionsErr != nil || queueErr != nil || err != nil {
		return nil
	}
	return look
}

func (l *containerLook) add(s sockets.Socket, port uint16) {
	switch {
	case !s.Owned && s.Local.Port() == port:
		l.queue.members[s.Remote] = true
	case s.Owned && s.State == sockets.Established:
		l.clients++
		if s.Unread > 0 {
			l.unread[s.Remote] = true
		}
	}
}

// judgeContainerQueue has a result only if the accept queue is stuck: it has not been empty since the previous probe,
// and either that probe was in trouble or some connection is still waiting.
func (g *guard) judgeContainerQueue(_ context.Context, t checks.Target) (res checks.Result, stuck bool) {
	history := &g.container
	previous := history.previous
	look := g.lookAtContainer(t, t.Limit/2)
	stuck = look != nil && previous != nil && (history.troubled || overlap(previous.queue.members, look.queue.members))
	history.previous = look
	history.troubled = stuck
	if !stuck {
		return res, false
	}
	waiting := fmt.Sprintf("%d waiting in the accept queue", look.queue.lengthBefore)
	if sign := look.signOfHang(previous); sign != "" {
		return hungResult(g.server, sign+"; "+waiting), true
	}
	if !look.queue.hasAdvancedSince(&previous.queue) { // The kernel of a hung server sends segments too.
		return fullOrHungResult(g.server, waiting), true
	}
	return fullResult(g.server, waiting), true
}

// signOfHang says what shows that the server has not worked since the previous look, or returns "".
func (l *containerLook) signOfHang(previous *containerLook) string {
	hasSent := l.segmentsSent != previous.segmentsSent
	switch {
	case l.queue.hasAdvancedSince(&previous.queue):
		return ""
	case l.clients == 0 && !l.partial:
		return "it has no clients and accepts none"
	case !hasSent && overlap(previous.unread, l.unread):
		return "it neither reads from its clients nor sends to them"
	default:
		return ""
	}
}

// explainContainerTimeout leaves the verdict to the next probe if the container looks full at first sight.
func (g *guard) explainContainerTimeout(t checks.Target, res checks.Result) checks.Result {
	look := g.lookAtContainer(t, t.Limit/16) // The runner waits only briefly for a probe that has timed out.
	g.container = containerHistory{previous: look, troubled: true}
	if look != nil && look.clients > 0 && len(look.unread) == 0 {
		res.Inconclusive = true
		res.Detail += fmt.Sprintf("; %d waiting in the accept queue; the state is unchanged", look.queue.lengthBefore)
	}
	return res
}

func overlap(a, b map[netip.AddrPort]bool) bool {
	for client := range a {
		if b[client] {
			return true
		}
	}
	return false
}
