package sim

import (
	"slices"
	"time"
)

// orderBound is how long a node may serve in the place of an earlier one, once the routers have converged.
// It leaves time for a backup route to give way to the proper successor.
const orderBound = 20 * time.Second

const (
	// blockedBound is how long the standby probes may take to show all nodes that a standby is blocked: two rounds and their retests.
	blockedBound = 40 * time.Second
	// blockedMemory is how long after the start of an outage the nodes must still act on that.
	blockedMemory = 10 * time.Second
)

// orderHistory is what the oracle remembers of a host to judge the takeover order of one VIP.
type orderHistory struct {
	// excused is set for the rest of the run when the nodes have had any reason to pass the host over.
	// Hold-downs, step-downs and the fail-back mode decide when such a host returns, and judgeMoves judges that.
	excused      bool
	skippedSince time.Time // since when a later node has served in its place

	blockedSince   time.Time // since when its standby probes have failed, while those of the active node would pass
	knownBlockedAt time.Time // when that had last been so for blockedBound
}

// judgeOrder checks that no node serves in the place of an earlier node that has had no fault,
// and that no blocked standby is tried before one.
func (v *VIP) judgeOrder() {
	w := v.w
	if v.conf.grouped || v.conf.announcers == 0 || len(v.clients) == 0 {
		return
	}
	mayHaveChanged := v.reports.samples == 0 || w.Now().Sub(w.lastEvent) <= sampleInterval
	for _, h := range w.Hosts {
		history := &v.history[h.index].order
		if mayHaveChanged && !history.excused {
			history.excused = !v.isFlawless(h)
		}
		if history.excused {
			continue
		}
		later := v.servesInPlaceOf(h)
		w.trackSince(&history.skippedSince, later != nil)
		if later != nil && w.Now().Sub(history.skippedSince) > orderBound+w.convergenceTime() {
			w.record(WrongSuccessor, NoException, "%s serves %s, although %s is earlier in the order and has had no fault", later, v.Prefix, h)
		}
	}
	for _, h := range w.Hosts {
		v.judgeBlockedStandby(h)
	}
}

// judgeBlockedStandby checks that no client is sent in vain to a standby that is known to be blocked, while another node has had no fault.
func (v *VIP) judgeBlockedStandby(h *Host) {
	w := v.w
	history := &v.history[h.index].order
	if !h.BlackHoles.harmsClients() || !h.On || h.paused {
		history.blockedSince = time.Time{}
		history.knownBlockedAt = time.Time{}
		return
	}
	isBlocked := func(port uint16) bool {
		return v.failsStandbyProbe(h, port) && !slices.ContainsFunc(w.Hosts, func(other *Host) bool {
			return v.Offers(other) && (other.BlackHoles != 0 || !w.Connected(h, other))
		})
	}
	w.trackSince(&history.blockedSince, slices.ContainsFunc(v.conf.ports, isBlocked) && v.served() == v.allClients())
	if !history.blockedSince.IsZero() && w.Now().Sub(history.blockedSince) >= blockedBound {
		history.knownBlockedAt = w.Now()
	}
	if w.Now().Sub(history.knownBlockedAt) > blockedMemory || !v.sentInVain(h) {
		return
	}
	if i := slices.IndexFunc(w.Hosts, func(other *Host) bool { return !v.history[other.index].order.excused }); i >= 0 {
		w.record(WrongSuccessor, NoException, "%s is known to be blocked, and is tried for %s before %s", h, v.Prefix, w.Hosts[i])
	}
}

// isFlawless reports that a host would serve every client alone, that its peers hear it, and that no operator prefers another.
func (v *VIP) isFlawless(h *Host) bool {
	w := v.w
	pin, pinned := w.overrides[overrideKey{"pin", "service:" + v.Service}]
	_, frozen := w.overrides[overrideKey{"freeze", "cluster"}]
	if frozen || (pinned && pin.arg != h.Name) || w.isDrained(h, v.Service) {
		return false
	}
	hasProxyFault := h.servers.hasFault() || h.lacksSocket
	if !w.Able(h, v.Service) || !w.HasQuorum(h) || h.BlackHoles != 0 || h.wrongSignals != 0 || hasProxyFault {
		return false
	}
	isOutOfTouch := func(peer *Host) bool { return peer.On && !peer.interrupted() && !w.Connected(h, peer) }
	if slices.ContainsFunc(w.Hosts, isOutOfTouch) {
		return false
	}
	return !slices.ContainsFunc(w.VIPs, func(other *VIP) bool {
		return other.Service == v.Service && other.servedUnder(announcers{first: h}) != other.allClients()
	})
}

// servesInPlaceOf returns a host that has clients and is later in the takeover order than a standby, or nil.
// It returns nil during an outage, and while a handover or a backup route adds an announcer.
func (v *VIP) servesInPlaceOf(standby *Host) (later *Host) {
	if v.Offers(standby) || v.served() != v.allClients() {
		return nil
	}
	place := slices.Index(v.conf.order, standby.Name)
	announcing := 0
	for _, h := range v.w.Hosts {
		if !v.Offers(h) || (v.conf.perSite && h.Site != standby.Site) {
			continue
		}
		announcing++
		if slices.Index(v.conf.order, h.Name) > place && v.hasClients(h) {
			later = h
		}
	}
	if announcing > v.conf.announcers {
		return nil
	}
	return later
}

// excuseFromOrder ends the judgement of the takeover order, because a reload may have changed that order.
func (w *World) excuseFromOrder() {
	for _, vip := range w.VIPs {
		for i := range vip.history {
			vip.history[i].order.excused = true
		}
	}
}
