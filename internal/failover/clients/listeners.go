package clients

import "rhid/internal/observe/clientwatch"

// This file covers ports on which nothing listens.
//
// Capability: listeners.

// Listeners returns the service's TCP ports that nothing listens on, and reports whether each of the service's TCP ports has a listening
// socket. A port without a socket is not returned as missing if DNAT, a transparent proxy or IPVS may take its packets, but allListen is
// then false.
func (w *Watch) Listeners() (missing []uint16, allListen bool) {
	allListen = len(w.vips) > 0
	for _, key := range w.request.Ports {
		if key.UDP {
			continue
		}
		if w.anyVIP(func(v *vip) bool { return v.ports[key].seen.latest.Listener == clientwatch.NoListener }) {
			missing = append(missing, key.Number)
		}
		if w.anyVIP(func(v *vip) bool { return v.ports[key].seen.latest.Listener != clientwatch.Listens }) {
			allListen = false
		}
	}
	return missing, allListen
}
