package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/announce/forward"
	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
)

// Forwarding is the forwarder's status, and when its faults began.
type Forwarding struct {
	forward.Status

	// BoundListeners describes the listeners that take no packet from the tunnel, at the services that ask to keep connections.
	BoundListeners control.Condition

	faultSince, noticeSince time.Time
	peerFaultSince          map[string]time.Time
	narrowPaths             narrowPaths
}

// Next returns the record for a new status. A fault that continues keeps the start time that it has in f.
func (f Forwarding) Next(status forward.Status, now time.Time) Forwarding {
	next := Forwarding{Status: status, peerFaultSince: map[string]time.Time{}}
	if status.Err != nil || len(status.Warnings) > 0 {
		next.faultSince = cmp.Or(f.faultSince, now)
	}
	next.narrowPaths = f.narrowPaths.next(&status, now)
	if len(status.Notices)+len(status.NarrowPaths) > 0 {
		next.noticeSince = cmp.Or(f.noticeSince, now)
	}
	for name, peer := range status.Peers {
		if !peer.Answers {
			next.peerFaultSince[name] = cmp.Or(f.peerFaultSince[name], now)
		}
	}
	return next
}

// cause returns what the forwarder's self-test has found, if anything.
func (f Forwarding) cause() alarm.Cause {
	switch {
	case f.OutputBlocked:
		return alarm.CauseOutputChain
	case f.ReversePathFiltered:
		return alarm.CauseReversePath
	default:
		return ""
	}
}

// forwardingAlarms returns the faults of forwarding for the services that state `keep_connections: true`.
func (s *Snapshot) forwardingAlarms() []control.Alarm {
	var alarms []control.Alarm
	if s.asksToKeepConnections() {
		alarms = s.ownForwardingFaults()
	}
	if s.Forwarding.Err != nil {
		return alarms
	}
	if bound := s.Forwarding.BoundListeners; bound.Detail != "" {
		a := forwardingAlarm(s.Model.Self.Name, alarm.CauseBoundListener, bound.Since, bound.Detail)
		a.What += " (listener)" // The ID differs from that of the host's other faults, so that neither hides the other.
		alarms = append(alarms, a)
	}
	for n := range s.liveNodes {
		if s.isSilentInTunnel(n) && s.expectsTunnel(n) {
			alarms = append(alarms, s.silentPeerFault(n))
		}
	}
	return alarms
}

// ForwardingObstacles returns what keeps this node from keeping connections where the file has not asked for that. They have the form of
// alarms, but only doctor reports them.
func (s *Snapshot) ForwardingObstacles() (obstacles []control.Alarm) {
	if s.Shadow != nil || !s.Model.KeepsConnections() {
		return nil
	}
	if !s.asksToKeepConnections() {
		obstacles = s.ownForwardingFaults()
	}
	if s.Forwarding.Err != nil {
		if obstacles != nil {
			obstacles[0].Cause = alarm.CauseNoTunnel
		}
		return obstacles
	}
	for n := range s.liveNodes {
		switch state, isExpected := s.defaultForwardingOf(n); {
		case !isExpected:
		case state.Role == "":
			obstacles = append(obstacles, forwardingAlarm(n.Name, alarm.CausePeerWithoutTunnel, n.Since,
				"it does not forward connections, so it probably runs a release that does so only with keep_connections"))
		case !state.CannotForward && !s.Forwarding.OutputBlocked && s.isSilentInTunnel(n): // Otherwise a host's own fault is the cause.
			obstacles = append(obstacles, s.silentPeerFault(n))
		}
	}
	return obstacles
}

func (s *Snapshot) asksToKeepConnections() bool {
	return slices.ContainsFunc(s.Model.Services, func(service *model.Service) bool { return service.Conf.AsksToKeepConnections() })
}

func forwardingAlarm(node string, cause alarm.Cause, since time.Time, detail string) control.Alarm {
	a := control.Alarm{Code: control.AlarmForwarding, What: node, Since: since, Detail: detail, AffectedNode: node, Cause: cause}
	if cause == alarm.CauseNotice { // A notice has an ID of its own, so that it does not hide a fault.
		a.What += control.ForwardingNotice
	}
	return a
}

// ownForwardingFaults returns what the forwarder has found on this host, and on the paths from it.
func (s *Snapshot) ownForwardingFaults() (faults []control.Alarm) {
	f := &s.Forwarding
	self := s.Model.Self.Name
	if f.Err != nil {
		return []control.Alarm{forwardingAlarm(self, "", f.faultSince, "a move may reset connections: "+f.Err.Error())}
	}
	if len(f.Warnings) > 0 {
		faults = append(faults, forwardingAlarm(self, f.cause(), f.faultSince, strings.Join(f.Warnings, "; ")))
	}
	notices := slices.Clone(f.Notices)
	narrow := f.narrowPaths.settled(s.Now)
	if hosts := narrow.suspects(self); hosts != nil {
		faults = append(faults, narrow.linkAlarm(hosts))
	} else {
		for _, path := range narrow.paths {
			notices = append(notices, path.String())
		}
	}
	if len(notices) > 0 {
		faults = append(faults, forwardingAlarm(self, alarm.CauseNotice, cmp.Or(f.noticeSince, narrow.since), strings.Join(notices, "; ")))
	}
	return faults
}

func (s *Snapshot) isSilentInTunnel(n *cluster.NodeView) bool {
	since, isSilent := s.Forwarding.peerFaultSince[n.Name]
	return isSilent && s.Now.Sub(since) >= AlarmAfter
}

func (s *Snapshot) silentPeerFault(n *cluster.NodeView) control.Alarm {
	return forwardingAlarm(n.Name, alarm.CauseTunnelSilent, s.Forwarding.peerFaultSince[n.Name],
		fmt.Sprintf("it does not answer through the tunnel, so a move resets its connections; "+
			"check its configuration, and open UDP port %d between the nodes", s.Model.Config.Tunnel().Port))
}

// defaultForwardingOf returns a live peer's part in a service whose connections it should keep with this node by default. The second
// result is false if there is no such service, if the peer is still starting, or if an alarm would report its silence.
func (s *Snapshot) defaultForwardingOf(n *cluster.NodeView) (cluster.Forwarding, bool) {
	if n.State == nil || s.Now.Sub(n.Since) < AlarmAfter || s.Now.Sub(n.Started) < AlarmAfter || s.expectsTunnel(n) {
		return cluster.Forwarding{}, false
	}
	for _, service := range s.Model.Services {
		isShared := slices.Contains(service.TunnelPeers, n.Name) && slices.Contains(service.Conf.Order, n.Name)
		if state := n.Service(service.Name).Forwarding; isShared && state.Role != cluster.ChainStarting {
			return state, true
		}
	}
	return cluster.Forwarding{}, false
}

// expectsTunnel reports that a live peer has started, and shares a service with keep_connections with this node.
func (s *Snapshot) expectsTunnel(n *cluster.NodeView) bool {
	if n.State == nil || s.Now.Sub(n.Since) < AlarmAfter {
		return false
	}
	for _, service := range s.Model.Services {
		shared := service.Conf.AsksToKeepConnections() && slices.Contains(service.Conf.Order, n.Name)
		if shared && n.Service(service.Name).Forwarding.Role != cluster.ChainStarting {
			return true
		}
	}
	return false
}
