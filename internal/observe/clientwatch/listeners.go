package clientwatch

import (
	"slices"
	"time"

	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/sockets"
)

// findListeners updates the ports' Listener and QueueFull. It lists the sockets early if an attempt
// has failed, so that the failure is reported together with the full queue that may explain it.
func (h *host) findListeners(vips []*vip, now time.Time) {
	if len(vips) == 0 {
		return
	}
	forRules := hostnet.Within(socketsInterval - Interval)
	forSockets := forRules
	switch {
	case slices.ContainsFunc(vips, isFresh):
		forRules = hostnet.Since(now)
		forSockets = forRules
	case slices.ContainsFunc(vips, hasFailures):
		forSockets = hostnet.Within(0)
	}
	listeners := h.view.Listeners(forSockets)
	for _, v := range vips {
		if v.listeners == listeners {
			continue
		}
		v.listeners = listeners
		for port, report := range v.ports {
			mayBeFull := !port.UDP && (report.Failed > 0 || report.QueueFull)
			report.Listener, report.QueueFull = v.listenerAt(port)
			if mayBeFull && !report.QueueFull {
				report.QueueFull = h.isTranslatedQueueFull(v.hostPort(port), forRules)
			}
			if report.Listener == NoListener && h.view.MayPassOn(v.hostPort(port), forRules) {
				report.Listener = MayListen
			}
		}
	}
}

func hasFailures(v *vip) bool {
	for _, counts := range v.ports {
		if counts.Failed > 0 {
			return true
		}
	}
	return false
}

func (v *vip) hostPort(port Port) hostnet.Port {
	return hostnet.Port{VIP: v.prefix, Number: port.Number, UDP: port.UDP}
}

// listenerAt returns the state of a port's listener, judged by the sockets alone. For Port{} it
// reports only whether some unlisted port has a full accept queue.
func (v *vip) listenerAt(port Port) (state Listener, queueFull bool) {
	isFull := func(s sockets.Socket) bool { return s.QueueFull }
	if port.Number == 0 {
		return MayListen, slices.ContainsFunc(v.listeners.TCP.FullPorts, func(number uint16) bool {
			other := Port{Number: number}
			return v.ports[other] == nil && slices.ContainsFunc(v.listeners.At(v.hostPort(other)), isFull)
		})
	}
	switch found := v.listeners.At(v.hostPort(port)); {
	case len(found) > 0:
		return Listens, slices.ContainsFunc(found, isFull)
	case v.listeners.Of(port.UDP).Listed:
		return NoListener, false
	default:
		return MayListen, false
	}
}

func (h *host) isTranslatedQueueFull(port hostnet.Port, fresh hostnet.Freshness) bool {
	if !h.view.MayPassOn(port, fresh) {
		return false
	}
	full, err := h.view.IsTranslatedQueueFull(port)
	if err != nil {
		h.log.Debug("cannot find the listeners behind a VIP", "error", err)
	}
	return full
}
