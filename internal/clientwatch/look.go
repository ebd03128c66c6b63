package clientwatch

import "time"

// probesInterval is how often a look reports a VIP at which only service probes arrive.
const probesInterval = 3 * time.Second

// lastLook is what the previous report of a look has said.
type lastLook struct {
	at         time.Time
	hadClients bool
	blind      string
	listeners  map[Port]Listener
}

// hasNews reports whether the next report of a look would say anything, and notes what that is. Thousands
// of VIPs without clients then cost the daemon nothing.
func (v *vip) hasNews(blind string, now time.Time) bool {
	last := &v.lastLook
	hasClients := false
	listenersChanged := false
	for port, counts := range v.ports {
		hasCounts := *counts != counts.withoutCounts()
		hasClients = hasClients || hasCounts || v.senders[port]&Clients != 0
		listenersChanged = listenersChanged || counts.Listener != last.listeners[port]
	}
	probesAreDue := len(v.senders) > 0 && now.Sub(last.at) >= probesInterval
	hasChanged := last.hadClients || listenersChanged || blind != last.blind
	if !v.fresh && !hasClients && !hasChanged && !probesAreDue {
		return false
	}
	*last = lastLook{at: now, hadClients: hasClients, blind: blind, listeners: make(map[Port]Listener, len(v.ports))}
	for port, counts := range v.ports {
		last.listeners[port] = counts.Listener
	}
	return true
}
