package report

import (
	"strings"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/failover/flowloss"
)

// This file puts the evidence into words. Nothing decides by them.

// summarise returns the few words that stand beside a service's state, from the entry that has decided that state.
func summarise(e *control.Evidence, all []control.Evidence) string {
	switch {
	case e.Basis == control.BasisClientsFail && !e.UDP:
		return "connections fail at " + strings.Join(e.Nodes, ", ")
	case e.Basis == control.BasisClientsFail:
		return "UDP requests fail at " + strings.Join(e.Nodes, ", ")
	case e.Basis != control.BasisProbesLost:
		return describe(e)
	case e.Port == 0:
		return "unreachable" + fromSites(e, all)
	default:
		return e.PortName() + " is unreachable" + fromSites(e, all)
	}
}

// fromSites names all sites for which the port of an entry fails, so that a fault of the service is not taken for one of a site.
func fromSites(e *control.Evidence, all []control.Evidence) string {
	var failing []string
	worksElsewhere := false
	sites := 0
	for i := range all {
		if other := &all[i]; other.VIP == e.VIP && other.Port == e.Port && other.UDP == e.UDP {
			sites++
			worksElsewhere = worksElsewhere || other.Passes()
			if other.Fails() {
				failing = append(failing, other.Site)
			}
		}
	}
	switch {
	case e.Site == "":
		return ""
	case sites > 1 && len(failing) == sites:
		return " from every site"
	case len(failing) < sites && !worksElsewhere:
		return " from " + strings.Join(failing, ", ") + ", and not shown to work from any other site"
	default:
		return " from " + strings.Join(failing, ", ")
	}
}

// describe returns an entry's basis as a sentence.
func describe(e *control.Evidence) string {
	text := template(e)
	if !strings.Contains(text, "{") {
		return text
	}
	text = strings.Replace(text, "{port}", e.PortName(), 1)
	return strings.Replace(text, "{nodes}", strings.Join(e.Nodes, ", "), 1)
}

// template returns the sentence of an entry, with placeholders for its port and its nodes.
func template(e *control.Evidence) string {
	if e.Basis == control.BasisStranger {
		return "a route from outside the cluster attracts the clients"
	}
	switch e.State {
	case control.StateUp:
		return successTemplate(e.Basis)
	case control.StateUnverified:
		return gapTemplate(e)
	default:
		return failureTemplate(e)
	}
}

func successTemplate(basis control.Basis) string {
	switch basis {
	case control.BasisServiceProbe:
		return "a service probe connects to {port} at {nodes}"
	case control.BasisClients:
		return "clients of {port} are served at {nodes}"
	case control.BasisDatagrams:
		return "datagrams arrive at {port} of {nodes}; no health check expects an answer there"
	default:
		return "a probe from another site connects to {port}"
	}
}

func failureTemplate(e *control.Evidence) string {
	switch e.Basis {
	case control.BasisClientsFail:
		return "clients of {port} fail at {nodes}" + describeCause(e.Cause, ": ")
	case control.BasisPartialLoss:
		return partialLossTemplate(e)
	case control.BasisProbesLost:
		return "the probes of {port} used to pass, and are lost"
	case control.BasisNothingArrives:
		return "neither probes nor clients arrive at {port} of {nodes}"
	case control.BasisPortRefused:
		return "nothing listens on {port}"
	case control.BasisChecksFail:
		return "it fails on every node"
	case control.BasisDrained:
		return "drained by an operator"
	default:
		return "no node announces it"
	}
}

func partialLossTemplate(e *control.Evidence) string {
	text := flowloss.Loss{Percent: e.LostPercent}.Share() + " to {port} fail"
	switch {
	case len(e.Nodes) == 0:
		return text + " from site " + e.Site
	case e.Cause == alarm.CausePartialLoss:
		return text + " from site " + e.Site + " to {nodes}"
	default:
		return text + " at {nodes}" + describeCause(e.Cause, ": ")
	}
}

func gapTemplate(e *control.Evidence) string {
	switch {
	case e.Basis == control.BasisRoute:
		return "the route leads to {nodes}, but the service lists no ports or udp_ports to test"
	case e.Basis == control.BasisClients:
		return "some clients are served at {nodes}, but the service lists no ports or udp_ports to test"
	case e.Basis == control.BasisAddressUntested && e.Port == 0:
		return "no port of " + e.VIP.Addr().String() + " is known to probe; add ports to the service"
	case e.Basis == control.BasisAddressUntested:
		return "no probe from another site connects to {port} of " + e.VIP.Addr().String()
	case e.Port == 0 && lacksProbes(e.Basis):
		return "no probe confirms it"
	case e.Basis == control.BasisProbesUnanswered:
		return "no service probe connects to {port}, and no client has come"
	case e.Basis == control.BasisNoProber:
		return "no other node probes {port}, and no client has come"
	case e.Basis == control.BasisNoDatagram:
		return "no client has been served at {port} lately"
	case e.Basis == control.BasisOldConnections:
		return "old connections to {port} work, but no new one has been seen"
	case e.Basis == control.BasisUnconfirmedLoss:
		return "the probes of {port} have just been lost"
	case e.Basis == control.BasisSilentNode:
		return "clients may go to a node that this one cannot hear"
	case e.Basis == control.BasisCutOff:
		return "this node is cut off"
	case e.Basis == control.BasisOtherProgram:
		return "another program has the VIP"
	case e.Basis == control.BasisShadow:
		return "shadow mode"
	default:
		return "the active node is not known yet"
	}
}

// lacksProbes reports that a service has an active node, and that only the evidence from probes or clients is missing.
func lacksProbes(basis control.Basis) bool {
	switch basis {
	case control.BasisProbesUnanswered, control.BasisNoProber, control.BasisNoDatagram, control.BasisOldConnections,
		control.BasisRoute, control.BasisClients, control.BasisAddressUntested:
		return true
	default:
		return false
	}
}

// describeCause says what a node has observed of its failing clients, after a separator. It returns "" for an unknown cause.
func describeCause(cause alarm.Cause, separator string) string {
	switch cause {
	case alarm.CauseHostFirewall:
		return separator + "their packets arrive and the listener is there, but the host does not let them in"
	case alarm.CauseNoListener:
		return separator + "nothing listens there"
	case alarm.CauseNoReturn:
		return separator + "answers leave, and nothing comes back"
	case alarm.CauseUnanswered:
		return separator + "their datagrams reach no socket, or get no answer"
	case alarm.CauseWrongSource:
		return separator + "the server answers from another address than the VIP"
	case alarm.CauseLossyLink:
		return separator + "its link loses some flows"
	case alarm.CauseConntrackFull:
		return separator + "its conntrack table is full"
	case alarm.CauseServersFailClients:
		return separator + "the proxy cannot connect them to a server"
	case alarm.CausePortWithoutServers:
		return separator + "the proxy has no server for that port"
	case alarm.CauseSourcePorts:
		return separator + "the proxy has run out of source ports"
	case alarm.CauseFull:
		return separator + "the proxy is full"
	default:
		return ""
	}
}
