package sim

import "time"

// proxyState is what a health check with watch_exit says about a host's proxy.
type proxyState uint8

const (
	proxyRuns      proxyState = iota
	proxyHasExited            // The check has not failed three times yet.
	proxyIsDown
)

// proxyFallTime is how long three failed health checks take on average.
const proxyFallTime = 2500 * time.Millisecond

// ExitProxy ends the proxy of all a host's services, or starts it again.
func (w *World) ExitProxy(h *Host, exits bool) {
	report := func(state proxyState) {
		h.proxy = state
		if h.On {
			w.driver.ChecksChanged(h)
		}
	}
	w.SetBlackHole(h, NoListener, exits)
	if !exits {
		report(proxyRuns)
		return
	}
	report(proxyHasExited)
	w.rearm(&h.proxyCheckDue, w.now.Add(proxyFallTime), func() {
		if h.proxy == proxyHasExited {
			report(proxyIsDown)
		}
	})
}

// LoseSocket takes the health check's socket from a host's proxy, or gives it back.
func (w *World) LoseSocket(h *Host, isLost bool) {
	h.lacksSocket = isLost
	if h.On {
		w.driver.ChecksChanged(h)
	}
}

func (h *Host) hasLostSocket() bool { return h.lacksSocket && h.proxy == proxyRuns }
