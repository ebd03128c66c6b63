package clientwatch

import "time"

const (
	// probesInterval is how often a look reports a VIP at which only service probes arrive.
	probesInterval = 3 * time.Second
	// lookPause is how long a look at busy ports rests after it has seen every port served.
	lookPause = 3 * time.Second
)

// pauseIfServed closes the sockets of a look for a while, if the traffic is heavy and every listed port has served
// a client since they were opened. Sampling spares only the daemon: the kernel still runs the filters on each packet.
// A port that has had no client prevents the pause, because its only client might come just then.
func (t *tap) pauseIfServed(now time.Time) {
	if t.socket == nil || t.filter.sampling.equal(sampling{}) {
		return
	}
	t.tracker.judgeAttempts(now)
	allServed := true
	for _, v := range t.vips {
		allServed = v.noteServedPorts() && allServed
	}
	if allServed {
		t.count(now)
		t.close()
		t.reopen = now.Add(lookPause)
	}
}

// noteServedPorts reports whether most of the latest clients were served at each listed port.
func (v *vip) noteServedPorts() (all bool) {
	all = true
	for port, counts := range v.ports {
		if counts.Completed > 0 || counts.hasLosses() {
			v.served[port] = counts.Completed > counts.Failed+counts.Refused
		}
		all = all && (v.served[port] || port.Number == 0)
	}
	return all
}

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
