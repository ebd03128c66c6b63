package sim

// WrongSignal is a set of faults that mislead a node while its host would serve every client.
// The signals that probes and gossip carry are broken in the network instead; see BlackHole and Firewall.
type WrongSignal uint8

// The wrong signals.
const (
	WrongCheck        WrongSignal = 1 << iota // The health checks fail.
	HiddenVIPRoutes                           // The host does not learn the routers' routes to the VIPs.
	HiddenRoutes                              // The host's table has no OSPF route at all, although the routers have the host's.
	HiddenListeners                           // The node sees no socket, as with a load balancer in XDP.
	LostStandbyProbes                         // The host's firewall drops only the standby probes.
	WrongRefusal                              // BMP reports the host's routes as filtered.
)

func wrongSignalNames() map[string]WrongSignal {
	return map[string]WrongSignal{
		"check": WrongCheck, "vip-routes": HiddenVIPRoutes, "routes": HiddenRoutes, "listeners": HiddenListeners,
		"standby-probes": LostStandbyProbes, "refusal": WrongRefusal,
	}
}

func (s WrongSignal) has(kinds WrongSignal) bool { return s&kinds != 0 }

// SetWrongSignal gives a host one of wrongSignalNames, or ends it.
func (w *World) SetWrongSignal(h *Host, name string, on bool) {
	kind := wrongSignalNames()[name]
	w.changeTopology(func() {
		h.wrongSignals &^= kind
		if on {
			h.wrongSignals |= kind
		}
		w.noteFault("wrong signal: "+name, h.Name, on)
	})
	if kind == WrongCheck && h.On {
		w.driver.ChecksChanged(h)
	}
}

// passesChecks reports whether a node's health checks let it announce a service.
func (w *World) passesChecks(h *Host, service string) bool {
	return w.Healthy(h, service) && !h.wrongSignals.has(WrongCheck)
}

// seesListener reports whether a node finds a socket for a port.
func (h *Host) seesListener(port uint16) bool {
	return h.BlackHoles.listens(port) && !h.wrongSignals.has(HiddenListeners)
}
