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
