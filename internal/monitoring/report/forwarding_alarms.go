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
)

// Forwarding is the forwarder's status, and when its faults began.
type Forwarding struct {
	forward.Status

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

func (s *Snapshot) forwardingAlarms() []control.Alarm {
	var alarms []control.Alarm
	raise := func(node string, cause alarm.Cause, since time.Time, detail string) {
		a := control.Alarm{
			Code: control.AlarmForwarding, What: node, Since: since, Detail: detail,
			AffectedNode: node, Cause: cause,
		}
		if cause == alarm.CauseNotice { // a notice has an ID of its own, so that it does not hide a fault
			a.What += control.ForwardingNotice
		}
		alarms = append(alarms, a)
	}
	f := &s.Forwarding
	if f.Err != nil {
		raise(s.Model.Self.Name, "", f.faultSince, "a move may reset connections: "+f.Err.Error())
		return alarms
	}
	if len(f.Warnings) > 0 {
		raise(s.Model.Self.Name, f.cause(), f.faultSince, strings.Join(f.Warnings, "; "))
	}
	notices := slices.Clone(f.Notices)
	narrow := f.narrowPaths.settled(s.Now)
	if hosts := narrow.suspects(s.Model.Self.Name); hosts != nil {
		alarms = append(alarms, narrow.linkAlarm(hosts))
	} else {
		for _, path := range narrow.paths {
			notices = append(notices, path.String())
		}
	}
	if len(notices) > 0 {
		raise(s.Model.Self.Name, alarm.CauseNotice, cmp.Or(f.noticeSince, narrow.since), strings.Join(notices, "; "))
	}
	for n := range s.liveNodes {
		since, silent := f.peerFaultSince[n.Name]
		if !silent || s.Now.Sub(since) < AlarmAfter || !s.expectsTunnel(n) {
			continue
		}
		raise(n.Name, alarm.CauseTunnelSilent, since, fmt.Sprintf("it does not answer through the tunnel, so a move resets its connections; "+
			"check its configuration, and open UDP port %d between the nodes", s.Model.Config.Tunnel().Port))
	}
	return alarms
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
