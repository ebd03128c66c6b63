package sim

import (
	"slices"
	"time"

	"rhid/internal/api/control"
)

// This file has the failures that the design accepts, because a node cannot tell a stranger's SYN from a customer's.
// Every condition is derived from the world, and none from what an engine believes.

// lossHistory is what the oracle remembers of the service probes that are lost at a host, for one VIP.
type lossHistory struct {
	ports             map[uint16]*portLoss
	strangersFailedAt map[uint16]time.Time // when only strangers had last tried a lost port, in vain
}

// portLoss is the time during which a host has had the VIP's traffic, and its peers have lost the service probes of a port.
type portLoss struct {
	since       time.Time
	completedAt time.Time // when a new connection last completed
}

// trackLosses must be called once for each sample, before any client is judged.
func (v *VIP) trackLosses() {
	for _, h := range v.w.Hosts {
		history := &v.history[h.index].loss
		if (h.BlackHoles == 0 && !v.w.serviceProbesDropped) || !v.isProbedAt(h) {
			history.ports = nil
			continue
		}
		if history.ports == nil {
			history.ports = map[uint16]*portLoss{}
		}
		for _, port := range v.conf.ports {
			v.trackPortLoss(h, port)
		}
	}
}

func (v *VIP) trackPortLoss(h *Host, port uint16) {
	w := v.w
	history := &v.history[h.index].loss
	holes := v.blackHolesAt(h)
	if holes.admit(port, false) && !holes.has(HostDropsServiceProbes|RouterDropsServiceProbes) && !w.serviceProbesDropped {
		delete(history.ports, port)
		return
	}
	if history.ports[port] == nil {
		history.ports[port] = &portLoss{since: w.Now()}
	}
	// Until loss_time has passed, a node cannot be sure that a connection has come after the loss.
	loss := history.ports[port]
	isVouchedFor := loss.completedAt.After(loss.since.Add(h.parsed.Cluster.LossTime))
	if len(w.strangers) == 0 || !holes.dropsStrangers(port) || isVouchedFor {
		return
	}
	if history.strangersFailedAt == nil {
		history.strangersFailedAt = map[uint16]time.Time{}
	}
	history.strangersFailedAt[port] = w.Now()
}

// isProbedAt reports that a running node gets some of the VIP's traffic, and hears a peer that probes the VIP.
func (v *VIP) isProbedAt(h *Host) bool {
	w := v.w
	probes := func(peer *Host) bool { return peer != h && peer.On && !peer.interrupted() && w.Connected(h, peer) }
	arrives := func(p path) bool { return v.arrival(p.branch, p.flow) == h }
	return !h.paused && slices.ContainsFunc(w.paths, arrives) && slices.ContainsFunc(w.Hosts, probes)
}

// dropsStrangers reports that the strangers' SYNs get to a host, and that its filter of the port drops them.
func (b BlackHole) dropsStrangers(port uint16) bool {
	arrive := b.arrives(port) && !b.has(RouterDropsVIPs|RouterDropsServiceProbes)
	return arrive && (b.has(HostDropsServiceProbes) || !b.admit(port, false))
}

// noteNewConnection records that the client's server has completed a handshake.
func (c *client) noteNewConnection() {
	if loss := c.vip.history[c.server.index].loss.ports[c.port]; loss != nil {
		loss.completedAt = c.vip.w.Now()
	}
}

// strangersExplainReport reports that, within a time, strangers have failed at a lost port that no new connection had vouched for.
// The design accepts a page for that, and the state "down".
func (v *VIP) strangersExplainReport(within time.Duration) bool {
	return slices.ContainsFunc(v.w.VIPs, func(other *VIP) bool {
		return other.Service == v.Service && slices.ContainsFunc(v.w.Hosts, func(h *Host) bool {
			return len(other.portsOfStrangers(h, within)) > 0
		})
	})
}

// isNotAboutStrangers reports a critical alarm that failing strangers cannot cause.
func isNotAboutStrangers(code string) bool {
	return isCritical(code) && code != control.AlarmClientsFailing && code != control.AlarmUnreachable
}

// portsOfStrangers returns the lost ports of a host at which, within a time, strangers have failed and no client has connected.
func (v *VIP) portsOfStrangers(h *Host, within time.Duration) (ports []uint16) {
	for _, port := range v.conf.ports {
		if at, failed := v.history[h.index].loss.strangersFailedAt[port]; failed && v.w.Now().Sub(at) <= within {
			ports = append(ports, port)
		}
	}
	return ports
}

// strangersExplainMove reports the one move that failing strangers may cost a client, if no standby probe can tell that it is futile.
func (c *client) strangersExplainMove() bool {
	w := c.vip.w
	home := c.stability.home
	return !c.stability.movedByStrangers && slices.ContainsFunc(w.VIPs, func(v *VIP) bool {
		mayHelp := func(port uint16) bool { return !v.everyStandbyDrops(home, port) }
		return v.conf.unit == c.vip.conf.unit && slices.ContainsFunc(v.portsOfStrangers(home, outageWindow+w.convergenceTime()), mayHelp)
	})
}

// forgetStrangers allows another such move once the strangers, or all filters that drop them, have gone.
func (c *client) forgetStrangers() {
	w := c.vip.w
	drops := func(h *Host) bool { return slices.ContainsFunc(c.vip.conf.ports, c.vip.blackHolesAt(h).dropsStrangers) }
	if c.stability.movedByStrangers && (len(w.strangers) == 0 || !slices.ContainsFunc(w.Hosts, drops)) {
		c.stability.movedByStrangers = false
	}
}

// isDroppedAsNew reports that a client cannot connect to a host, and that no established connection fails at the same port.
func (c *client) isDroppedAsNew(h *Host) bool {
	if h == nil || c.connection != nil || c.vip.w.isUDP(c.port) || !c.vip.w.Healthy(h, c.vip.Service) {
		return false
	}
	holes := c.vip.blackHolesAt(h)
	onlyPortIsDropped := holes.admit(0, false) && holes.arrives(c.port) && holes.listens(c.port) && !holes.has(QueueFull)
	hasNoTerminals := c.vip.w.Traffic.at(c.port).Terminals == Absent
	return onlyPortIsDropped && !holes.admit(c.port, false) && (holes.admit(c.port, true) || hasNoTerminals)
}

// isRareBehindFilter reports rare new connections that fail behind a filter against probes, at which new connections had completed.
// They look like strangers, so the design accepts that they neither move the service nor page.
func (c *client) isRareBehindFilter() bool {
	if c.interval < quietConnectionInterval || !c.isDroppedAsNew(c.arrival) {
		return false
	}
	loss := c.vip.history[c.arrival.index].loss.ports[c.port]
	return loss != nil && !loss.completedAt.IsZero()
}

// mayStayWithAlarm reports that only new connections fail, and that a move is unlikely to help, because every standby drops its
// standby probe too.
func (c *client) mayStayWithAlarm() bool {
	return c.isDroppedAsNew(c.arrival) && c.vip.everyStandbyDrops(c.arrival, c.port)
}

// isWaitAccepted reports that the design accepts the client's wait at this moment.
func (c *client) isWaitAccepted() bool {
	if c.vip.w.bubble != nil {
		return false
	}
	isAlarmInTime := c.vip.alarmedRecently() || c.availability.avoidable <= c.vip.w.alarmBound()
	return c.isRareBehindFilter() || (isAlarmInTime && c.mayStayWithAlarm())
}

// everyStandbyDrops reports that the active node can know that the standby probe of a port fails at all nodes that could take over.
func (v *VIP) everyStandbyDrops(active *Host, port uint16) bool {
	standbys := 0
	for _, h := range v.w.Hosts {
		if h == active || !v.mayAnnounce(h) {
			continue
		}
		if !v.failsStandbyProbe(h, port) || !v.w.Connected(active, h) {
			return false
		}
		standbys++
	}
	return standbys > 0
}

// failsStandbyProbe reports that a node tests its own port, and that the test fails.
func (v *VIP) failsStandbyProbe(h *Host, port uint16) bool {
	holes := v.blackHolesAt(h)
	isTested := h.parsed.Cluster.StandbyProbes && v.w.SendsProbes(h) && slices.Contains(v.conf.ports, port)
	fails := !h.seesListener(port) || holes.dropsStandbyProbe(port) || h.wrongSignals.has(LostStandbyProbes)
	return isTested && fails && v.w.hasProbingSitePeer(h)
}
