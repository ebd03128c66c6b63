package failover

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/internal/failover/readiness"
	"rhid/internal/failover/spotcheck"
	"rhid/internal/observe/clientwatch"
)

// This file has the events that come from watching the clients, and from the standby probes.

// ClientsObserved carries the reports on the clients' traffic, for the VIPs that Effects.WatchClients has asked to watch.
type ClientsObserved clientwatch.Reports

func (ev ClientsObserved) apply(e *Engine) {
	for _, vip := range slices.SortedFunc(maps.Keys(ev), netip.Prefix.Compare) {
		s := e.byVIP[vip]
		if s == nil {
			continue
		}
		if s.serving.ExaminesClients(vip) {
			ClientWatchTested(ev[vip].Blind).apply(e)
		}
		report, changed := s.serving.ObserveClients(vip, ev[vip])
		if changed {
			e.markVIP(vip)
		}
		if s.retention.ObserveClients(vip, report, e.node.Now) {
			e.markVIP(vip)
		}
	}
}

// ClientWatchTested says why this host cannot capture the clients' packets. It is empty if the capture works.
type ClientWatchTested string

func (ev ClientWatchTested) apply(e *Engine) {
	e.watchFault.Detail = string(ev)
	e.node.TrackSince(&e.watchFault.Since, ev != "")
}

// CheckTimedOut carries the ID of a health check that has timed out but is still up.
// The active node then watches its clients, to learn whether they fail too.
type CheckTimedOut string

func (ev CheckTimedOut) apply(e *Engine) {
	users, nextResult := e.checks.Users(string(ev))
	for _, name := range users {
		if s := e.services[name]; s.last.Act.Announcing() {
			s.serving.AwaitCheck(nextResult)
			e.dirty[name] = true
		}
	}
}

// ListenersFound carries the TCP ports at which this host listens, for each VIP of the services that list no port.
type ListenersFound map[netip.Prefix][]spotcheck.Listener

func (ev ListenersFound) apply(e *Engine) {
	for vip, listeners := range ev {
		if s := e.byVIP[vip]; s != nil && s.serving.ObserveListeners(vip, listeners) {
			e.markVIP(vip)
		}
	}
}

// StandbyTested carries the findings of a round of standby probes.
type StandbyTested struct {
	Findings readiness.Findings
	Began    time.Time
}

func (ev StandbyTested) apply(e *Engine) {
	for _, s := range e.local {
		if s.serving.ObserveStandbyProbes(ev.Findings, ev.Began) {
			e.dirty[s.view.Name] = true
		}
	}
}

// WithFullServers adds what the health checks know to the reports on the clients' traffic. If a check finds a server full, that is, without
// room for more clients, each TCP port of the server's service counts as having a full accept queue. Package clientwatch cannot see every
// queue, for example behind TPROXY.
//
// The clients that wait in such a queue are no sign of a hang, because the check has just seen the server work.
func (e *Engine) WithFullServers(reports clientwatch.Reports) ClientsObserved {
	observed := ClientsObserved(maps.Clone(reports))
	for vip, report := range reports {
		if s := e.byVIP[vip]; s == nil || !s.health.IsFull() {
			continue
		}
		report.Ports = maps.Clone(report.Ports)
		for port, counts := range report.Ports {
			if !port.UDP {
				counts.QueueFull = true
				counts.Waiting = 0
				report.Ports[port] = counts
			}
		}
		observed[vip] = report
	}
	return observed
}
