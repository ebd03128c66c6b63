package serving

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/clients"
	"rhid/internal/failover/spotcheck"
	"rhid/internal/observe/clientwatch"
)

// This file has the spot checks: the active node samples the clients' traffic at the ports that no service probe tests. Package spotcheck
// evaluates the samples after the election, for the status and the alarms. Only one failover rule uses a result of the spot checks; see
// unprobedFault.
//
// Capability: reporting.

// spotChecks is the state of one service's spot checks, which sample the clients' traffic at the ports that no service probe tests.
type spotChecks struct {
	spotcheck.Checks

	// looks has, for each VIP, the ports whose traffic package clientwatch samples in its cheap mode, clientwatch.Look.
	looks map[netip.Prefix][]clientwatch.Port
	// answersDue has the UDP ports at which a health check expects an answer.
	answersDue []uint16
	// unlisted has the ports that were found for each VIP, if the service lists none.
	unlisted map[netip.Prefix]*spotcheck.Unlisted

	lockedOutSince time.Time // since when this host itself drops or refuses the clients of some port
}

// probeReport is what one live node reports about its probes of a VIP.
type probeReport struct {
	cluster.Path

	node       string
	spotChecks []cluster.SpotCheck
}

// configureSpotChecks applies a new configuration.
func (s *Judge) configureSpotChecks() {
	old := s.spotChecks.unlisted
	s.spotChecks.unlisted = nil
	if conf := s.view.Model.Conf; conf.LacksPorts() {
		s.spotChecks.unlisted = make(map[netip.Prefix]*spotcheck.Unlisted, len(conf.VIPs))
		for _, vip := range conf.VIPs {
			s.spotChecks.unlisted[vip] = cmp.Or(old[vip], new(spotcheck.Unlisted))
		}
	}
	s.spotChecks.answersDue = nil
	if len(s.view.Model.Conf.UDPPorts) > 0 {
		s.spotChecks.answersDue = s.view.Model.AnsweringUDPPorts()
	}
}

// UpdateSpotChecks finds the ports that no service probe tests, and updates what the clients' traffic shows about those ports.
func (s *Judge) UpdateSpotChecks() {
	var gaps []spotcheck.Gap
	var buffer [4]probeReport
	for own := range s.evidence.OwnPaths {
		reports := append(buffer[:0], probeReport{Path: own, node: s.view.Node.Self()})
		for peer := range s.view.Node.LivePeers {
			state := peer.Service(s.view.Name)
			if theirs, known := state.PathTo(own.VIP); known {
				reports = append(reports, probeReport{Path: theirs, node: peer.Name, spotChecks: state.SpotChecks})
			}
		}
		s.spotChecks.TrackProbes(own.VIP, sumUpProbes(reports), s.view.Now)
		s.trackUnlistedPorts(own.VIP, reports)
		if s.last.Act.Announcing() {
			gaps = s.appendGaps(gaps, own.VIP, reports)
		}
	}
	earlier := s.spotChecks.Published()
	s.spotChecks.Update(&s.view.Clock, gaps)
	if s.spotChecks.unlisted != nil && !slices.Equal(earlier, s.spotChecks.Published()) {
		s.view.WakeAt(s.view.Now.Add(clientwatch.LookInterval)) // trackUnlistedPorts has not seen the new results yet.
	}
	s.view.TrackSince(&s.spotChecks.lockedOutSince, len(s.spotChecks.LockedOut()) > 0)
	if s.spotChecks.lockedOutSince.Equal(s.view.Now) {
		s.view.Recheck()
	}
}

// trackUnlistedPorts notes the ports of a VIP at which any node serves clients, if the service lists no port.
func (s *Judge) trackUnlistedPorts(vip netip.Prefix, reports []probeReport) {
	unlisted := s.spotChecks.unlisted[vip]
	if unlisted == nil {
		return
	}
	var ofPeers []cluster.SpotCheck
	for i := range reports {
		ofPeers = append(ofPeers, reports[i].spotChecks...)
	}
	unlisted.TrackUse(&s.view.Clock, vip, s.spotChecks.Published(), ofPeers)
}

// unprobedFault decides whether an announcer that no other node's probe reaches has a fault for which it must step down.
//
// The announcer has a fault if its host has dropped or refused the clients of a port for `loss_time` (2 s), and that port works at another
// announcer. The wait gives the other announcer time to report that the port fails there too, in which case a move would repair nothing.
// This rule skips a port whose service probes used to pass and are now lost, because package clients already judges the clients of such a
// port.
//
// Without this rule, the last node of a site would keep its route while it drops every client, although another site serves the VIP.
//
// Scripts: last-node-of-site-fails, move-to-unprobed-node-is-undone, port-fails-at-both-last-nodes.
func (s *Judge) unprobedFault() (check cluster.SpotCheck, found bool) {
	if !s.view.Elapsed(s.spotChecks.lockedOutSince, s.view.Node.Config().Cluster.LossTime) {
		return check, false
	}
	for _, check := range s.spotChecks.LockedOut() {
		isWatched := s.watchedVerdict(spotcheck.Target{VIP: check.VIP, Port: clientwatch.Port{Number: check.Port}}) != ""
		if !isWatched && s.evidence.WorksAtAnotherAnnouncer(cluster.ServicePort{VIP: check.VIP, Port: check.Port}) {
			return check, true
		}
	}
	return check, false
}

// sumUpProbes combines the nodes' reports on one VIP: whether some probes are lost, whether some pass, and whether served clients show that
// a loss is harmless.
func sumUpProbes(reports []probeReport) (sum spotcheck.Probes) {
	for i := range reports {
		report := &reports[i]
		sum.Lost = sum.Lost || report.Suspect
		sum.Pass = sum.Pass || (report.Service == cluster.ServiceVerified && !slices.Equal(report.Nodes, []string{report.node}))
		for _, check := range report.spotChecks {
			isServed := check.VIP == report.VIP && !check.UDP && check.Verdict == cluster.ClientsServed
			sum.Refuted = sum.Refuted || (isServed && hasLostProbes(reports, clientwatch.Port{Number: check.Port}))
		}
	}
	return sum
}

// hasLostProbes reports whether some node has lost probes of a port, or of its whole VIP, that used to pass.
func hasLostProbes(reports []probeReport, port clientwatch.Port) bool {
	for i := range reports {
		report := &reports[i]
		concernsPort := len(report.LostPorts) == 0 || (!port.UDP && slices.Contains(report.LostPorts, port.Number))
		if report.Suspect && !report.SoleObserver && concernsPort {
			return true
		}
	}
	return false
}

// appendGaps appends the ports of a VIP at which no peer's service probe connects to this node. The first report is this node's. While a
// health check finds the server full, no probe counts: the kernel completes the probe's handshake, but no process accepts the connection.
func (s *Judge) appendGaps(gaps []spotcheck.Gap, vip netip.Prefix, reports []probeReport) []spotcheck.Gap {
	ports := s.listedPorts()
	isFull := s.health.IsFull()
	if len(ports) == 0 && (isFull || hasLostProbes(reports, clientwatch.Port{})) {
		ports = []clientwatch.Port{{}}
	}
	if unlisted := s.spotChecks.unlisted[vip]; unlisted != nil && len(ports) == 0 {
		return append(gaps, unlisted.Gaps(vip)...)
	}
	isProbed := func(port clientwatch.Port) bool {
		connects := func(report probeReport) bool {
			mayArriveHere := len(report.Nodes) == 0 || slices.Contains(report.Nodes, s.view.Node.Self())
			return mayArriveHere && report.Accepts(port.Number)
		}
		return port.Number != 0 && !port.UDP && !s.evidence.Unprobed() && slices.ContainsFunc(reports[1:], connects)
	}
	for _, port := range ports {
		if isProbed(port) && !isFull {
			continue
		}
		target := spotcheck.Target{VIP: vip, Port: port}
		gaps = append(gaps, spotcheck.Gap{
			Target:     target,
			OneWay:     port.UDP && !slices.Contains(s.spotChecks.answersDue, port.Number),
			ProbesLost: hasLostProbes(reports, port),
			OthersPass: slices.ContainsFunc(ports, isProbed),
			Watched:    s.watchedVerdict(target),
			HasFailed:  s.search.SteppedDown() && slices.Contains(s.search.FailedPorts, cluster.ServicePort{VIP: vip, Port: port.Number}),
			Full:       isFull && !port.UDP,
			MayHang:    s.health.MayHang(),
		})
	}
	return gaps
}

func (s *Judge) listedPorts() []clientwatch.Port { return clients.ListedPorts(s.view.Model.Conf) }

// watchedVerdict returns what the failover rules have published about the clients of a port, or "".
func (s *Judge) watchedVerdict(target spotcheck.Target) cluster.ClientVerdict {
	for _, e := range s.clients.published.Evidence {
		if e.VIP == target.VIP && e.Port == target.Port.Number && e.UDP == target.Port.UDP {
			return e.Verdict
		}
	}
	return ""
}

// UpdateLooks returns the requests that tell package clientwatch which VIPs to sample because no service probe tests some of their ports.
// Such spot checks use the cheap mode clientwatch.Look, but a VIP has one mode at a time. If the failover rules need a closer watch, their
// mode replaces Look, and its reports serve the spot checks too. If the failover rules watch only the sockets, Look replaces their mode.
// The argument `restarted` is true if the failover rules have just sent their own requests for all VIPs.
func (s *Judge) UpdateLooks(restarted bool) map[netip.Prefix]clientwatch.Request {
	old := s.spotChecks.looks
	rulesMode := s.clients.mode
	s.spotChecks.looks = nil
	if rulesMode == clientwatch.Off || rulesMode == clientwatch.Sockets {
		s.spotChecks.looks = s.spotChecks.Ports()
	}
	if len(old)+len(s.spotChecks.looks) == 0 {
		return nil
	}
	requests := map[netip.Prefix]clientwatch.Request{}
	for vip := range old {
		if s.spotChecks.looks[vip] == nil && !restarted {
			requests[vip] = s.clients.watch.Request()
		}
	}
	for vip, ports := range s.spotChecks.looks {
		if !restarted && slices.Equal(ports, old[vip]) {
			continue
		}
		if rulesMode == clientwatch.Sockets && !s.view.Model.Conf.LacksPorts() {
			ports = s.listedPorts()
		}
		requests[vip] = clientwatch.Request{Mode: clientwatch.Look, Ports: ports, AnswersDue: s.spotChecks.answersDue}
	}
	return requests
}

// EndLooks stops the sampling of a service's clients (the mode clientwatch.Look) at a reload, which may change the service's VIPs, ports
// and health checks. The next evaluation asks for the watches that are still needed. The results stay, so that a reload ends no alarm.
func (s *Judge) EndLooks() map[netip.Prefix]clientwatch.Request {
	requests := map[netip.Prefix]clientwatch.Request{}
	for vip := range s.spotChecks.looks {
		requests[vip] = s.clients.watch.Request()
	}
	s.spotChecks.looks = nil
	return requests
}

// ObserveListeners takes the TCP ports at which this host listens for a VIP, and reports whether they matter and have changed.
func (s *Judge) ObserveListeners(vip netip.Prefix, listeners []spotcheck.Listener) (changed bool) {
	unlisted := s.spotChecks.unlisted[vip]
	if unlisted == nil || slices.Equal(unlisted.Listeners, listeners) {
		return false
	}
	unlisted.Listeners = listeners
	return true
}

// observeForSpotChecks passes a report on the clients' traffic to package spotcheck, and returns the part of the report that the failover
// rules may use. If the report is only a sample (the mode clientwatch.Look), the rules get only the state of the listeners, because package
// clients needs a closer watch for its decisions.
func (s *Judge) observeForSpotChecks(vip netip.Prefix, report clientwatch.Report) (forRules clientwatch.Report, changed bool) {
	changed = s.ExaminesClients(vip) && s.spotChecks.Observe(vip, &report, s.view.Node.Now)
	if isLook := s.spotChecks.looks[vip] != nil; !isLook {
		return report, changed
	}
	var listeners clientwatch.Report
	if s.clients.mode == clientwatch.Sockets {
		listeners.Ports = make(map[clientwatch.Port]clientwatch.PortReport, len(report.Ports))
		for port, counts := range report.Ports {
			listeners.Ports[port] = clientwatch.PortReport{Listener: counts.Listener, QueueFull: counts.QueueFull}
		}
	}
	return listeners, changed
}
