package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/announce/forward"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/prose"
)

// This file reports why connections would not survive a move. That is a fault only if the file states `keep_connections: true`.
// Otherwise each cause is one warning for the whole cluster, which changes no exit status.

// codeNotKept is the code of that warning.
const codeNotKept = "connections-not-kept"

// Some of its causes. Where the file asks to keep connections, they are the codes of findings.
const (
	causeKernel        = "kernel"
	causePortInUse     = "port-in-use"
	causeTranslatedVIP = "translated-vip"
	causeForwarder     = "forwarder" // another warning of the running forwarder
)

const (
	notKeptAdvice = "Failover works, but it may reset the established connections. To accept that, set keep_connections: false."
	maxNamed      = 3 // how many listeners or pieces of evidence a finding spells out
)

func (h *Host) asksToKeepConnections() bool {
	return slices.ContainsFunc(h.Model.Services, func(s *model.Service) bool { return s.Conf.AsksToKeepConnections() })
}

func (h *Host) hasTunnelTo(node string) bool {
	return slices.ContainsFunc(h.Model.Services, func(s *model.Service) bool { return slices.Contains(s.TunnelPeers, node) })
}

// noteUnless returns the severity of a condition that forwarding copes with.
func noteUnless(isAsked bool) control.FindingSeverity {
	if isAsked {
		return control.SeverityWarning
	}
	return control.SeverityInfo
}

// obstacle reports something that keeps connections from being kept. The severity and the code apply if the file asks for them.
func (r *report) obstacle(isAsked bool, severity control.FindingSeverity, code, correction, evidence string, args ...any) {
	if isAsked {
		r.add(severity, code, correction, evidence, args...)
	} else {
		r.notKept(code, correction, evidence, args...)
	}
}

// notKept adds the warning for a file that did not ask. It needs no limit, because joinObstacles leaves one for each cause.
func (r *report) notKept(cause, correction, evidence string, args ...any) *Finding {
	r.findings = append(r.findings, Finding{Finding: control.Finding{
		Severity: control.SeverityWarning, Code: codeNotKept, Cause: cause, Node: r.node,
		Evidence: fmt.Sprintf(evidence, args...), Advice: notKeptAdvice, Correction: correction,
	}})
	return &r.findings[len(r.findings)-1]
}

// Obstacles returns the findings for what a running daemon has found in the way of connections that it keeps only by default.
func Obstacles(m *model.Model, obstacles []control.Alarm) []control.Finding {
	r := report{node: m.Self.Name}
	port := m.Config.Tunnel().Port
	for i := range obstacles {
		a := &obstacles[i]
		cause := string(a.Cause)
		evidence := a.Detail
		correction := "journalctl --unit rhid --lines 50 # and make the correction that is named above"
		switch a.Cause {
		case "":
			cause = causeForwarder
		case alarm.CauseNoTunnel:
			correction = fmt.Sprintf("uname -r; ss -lnp --udp sport = :%d # rhid needs Linux 5.10 with its modules, and a free %s", port, tunnelKey)
		case alarm.CausePeerWithoutTunnel:
			evidence = "node " + a.AffectedNode + ": " + a.Detail
			correction = "rhid version # upgrade that node, and give it the same configuration"
		case alarm.CauseTunnelSilent:
			evidence = fmt.Sprintf("%s does not answer through the tunnel on UDP port %d", a.AffectedNode, port)
			correction = acceptFromNodes("udp", port)
		case alarm.CauseNarrowLink:
			correction = "ip link # compare the MTU of that link with its switch port's"
		case alarm.CauseOutputChain, alarm.CauseReversePath:
			correction = a.Row().Expand(alarm.Arguments{TunnelDevice: forward.Device})
		}
		finding := r.notKept(cause, correction, "%s", evidence)
		if a.AffectedNode != "" && a.Cause == alarm.CauseTunnelSilent { // Either firewall may drop the port.
			finding.Nodes = sortedSet([]string{m.Self.Name, a.AffectedNode})
		} else if a.AffectedNode != "" {
			finding.Nodes = []string{a.AffectedNode} // The node that collects the findings overwrites Node with the sender.
		}
	}
	return r.public()
}

// joinObstacles leaves one warning for each cause, however many nodes and checks have found it.
func joinObstacles(found []control.Finding) (joined []control.Finding) {
	var causes []string
	byCause := map[string][]control.Finding{}
	for _, f := range found {
		if f.Code != codeNotKept {
			joined = append(joined, f)
			continue
		}
		cause := rootCause(&f, found)
		if byCause[cause] == nil {
			causes = append(causes, cause)
		}
		if f.Cause == cause { // The finding that names the cause comes first, so that its correction is used.
			byCause[cause] = slices.Insert(byCause[cause], 0, f)
		} else {
			byCause[cause] = append(byCause[cause], f)
		}
	}
	for _, cause := range causes {
		var nodes, evidence []string
		for _, f := range byCause[cause] {
			nodes = append(nodes, f.AllNodes()...)
			evidence = append(evidence, f.Evidence)
		}
		one := byCause[cause][0]
		one.SetNodes(sortedSet(nodes)...)
		evidence = sortedSet(evidence)
		one.Evidence = strings.Join(evidence[:min(len(evidence), maxNamed)], "; ")
		if more := len(evidence) - maxNamed; more > 0 {
			one.Evidence += fmt.Sprintf("; and %d more", more)
		}
		joined = append(joined, one)
	}
	return joined
}

// rootCause returns the cause of a warning. That is the cause of another warning about the same node, if that one explains it.
func rootCause(f *control.Finding, found []control.Finding) string {
	explanations := map[string][]string{
		causeForwarder:              {causeTranslatedVIP},
		string(alarm.CauseNoTunnel): {causeKernel},
	}
	for i := range found {
		if other := &found[i]; other.Code == codeNotKept && other.Node == f.Node && slices.Contains(explanations[f.Cause], other.Cause) {
			return other.Cause
		}
	}
	return f.Cause
}

// reportTakenTunnelPort finds that the nodes would keep connections, if the file did not use the tunnel's port for something else.
func reportTakenTunnelPort(r *report, cfg *config.Config) {
	if !cfg.TunnelPortIsTaken() {
		return
	}
	withOtherPort := *cfg
	withOtherPort.Forwarding = new(config.Forwarding)
	if withOtherPort.KeepsConnections() {
		r.notKept("port-in-file", "rhid rollout rhid.yaml # after setting "+tunnelKey+" to a free UDP port, and opening it between the nodes",
			"the file uses the tunnel's UDP port %d for gossip or path probes, so a move resets connections", cfg.Tunnel().Port).
			About = "cluster"
	}
}

// BoundListeners describes the listeners that take no packet from the tunnel, at the services that state `keep_connections: true`.
// It returns "" if there are none. The list of the host's sockets may be as old as maxAge.
func (h *Host) BoundListeners(maxAge time.Duration) string {
	if !h.asksToKeepConnections() || !h.keepsConnections() {
		return ""
	}
	return h.describeBoundListeners(h.view().Listeners(hostnet.Within(maxAge)), true)
}

func (h *Host) describeBoundListeners(listeners *hostnet.Listeners, isAsked bool) string {
	var ports []string
	for _, s := range h.Model.Services {
		if !s.KeepsConnections() || s.Conf.AsksToKeepConnections() != isAsked {
			continue
		}
		for _, port := range s.PortsBoundToLink(listeners) {
			ports = append(ports, fmt.Sprintf("%s port %d", s.Name, port))
		}
	}
	if ports == nil {
		return ""
	}
	return "a listener that is bound to one interface takes no packet from the tunnel, so a move resets the connections of " +
		prose.List(ports, maxNamed)
}

func (h *Host) checkBoundListeners(r *report) {
	if !h.keepsConnections() {
		return
	}
	listeners := h.listeners()
	for _, isAsked := range []bool{true, false} {
		hasAlarm := isAsked && h.Running
		if evidence := h.describeBoundListeners(listeners, isAsked); evidence != "" && !hasAlarm {
			r.obstacle(isAsked, control.SeverityProblem, string(alarm.CauseBoundListener), string(alarm.UnbindListener), "%s", evidence)
		}
	}
}
