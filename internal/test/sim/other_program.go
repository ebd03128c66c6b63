package sim

import (
	"rhid/internal/failover"
	"rhid/internal/observe/lanwatch"
)

// setOwner has another program keep every VIP as an address on a host, or on none. Packets without a host route go there.
func (e *engines) setOwner(owner *Host, on bool) {
	e.w.owner = nil
	if on {
		e.w.owner = owner
	}
	for _, vip := range e.w.VIPs {
		vip.refresh()
	}
	for _, h := range e.w.Hosts {
		if n := e.nodes[h]; n.running() {
			n.step(e.observeLAN(h))
		}
	}
}

// observeLAN returns what a host sees of the other program. Only the owner's site has the VIPs in its subnet.
func (e *engines) observeLAN(h *Host) failover.LANObserved {
	signs := failover.LANObserved{}
	for _, vip := range e.w.VIPs {
		switch owner := e.w.owner; {
		case owner == nil || owner.Site != h.Site:
		case owner == h:
			signs[vip.Prefix] = lanwatch.Here
		case owner.On:
			signs[vip.Prefix] = lanwatch.AnsweredByNode
		default: // Something else answers in its place.
			signs[vip.Prefix] = lanwatch.Answered
		}
	}
	return signs
}
