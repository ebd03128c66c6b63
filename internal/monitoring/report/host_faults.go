package report

import (
	"fmt"
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/failover/delivery"
	"rhid/internal/failover/readiness"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file finds out from the standby probes and the listeners whether a fault lies in a host, so that the advice
// does not send an operator to the routers.

// stepDownCause returns the fault in its own host that a node which has stepped down shows, or "".
// A dropped standby probe counts only if an announcing node accepts its own, because an allow list may drop both.
func stepDownCause(r *Service, state *cluster.ServiceState, all []delivery.Witness) alarm.Cause {
	if len(state.NoListener) > 0 {
		return alarm.CauseNoListener
	}
	if slices.ContainsFunc(state.Paths, func(p cluster.Path) bool { return p.Survey.Link == cluster.LinkLossy }) {
		return alarm.CauseLossyLink
	}
	ports := readiness.PortsOf(r.Model.Conf)
	for _, port := range ports {
		accepts := func(w delivery.Witness) bool {
			return w.State.Announcing && w.State.Readiness.Of(port).Finding == cluster.StandbyAccepts
		}
		switch finding := state.Readiness.Of(port).Finding; {
		case finding == cluster.StandbyNoListener && slices.ContainsFunc(all, accepts):
			return alarm.CauseNoListener
		case finding == cluster.StandbyDrops && slices.ContainsFunc(all, accepts):
			return alarm.CauseHostFirewall
		}
	}
	mayDrop := func(port cluster.ServicePort) bool { return state.Readiness.Of(port).Finding != cluster.StandbyAccepts }
	if state.LastAttempt().OnlyNewConnections && (len(ports) == 0 || slices.ContainsFunc(ports, mayDrop)) {
		return alarm.CauseHostFirewall
	}
	return ""
}

// blameProxies names HAProxy as the cause, where a node cannot serve because its HAProxy does not answer.
func (s *Snapshot) blameProxies(alarms []control.Alarm) {
	for i := range alarms {
		a := &alarms[i]
		if a.Code != control.AlarmCannotServe {
			continue
		}
		for n := range s.liveNodes {
			if n.Name == a.AffectedNode && n.Service(a.Service).ProxyDown {
				a.Cause = alarm.CauseProxyDown
			}
		}
	}
}

// hostFaultOfOutage returns a node that has stepped down in the present outage for a fault in its host, and that fault.
func (s *Snapshot) hostFaultOfOutage(r *Service) (node string, cause alarm.Cause) {
	if r.SteppedDownSince.Before(r.Unreachable.Add(-timing.AlarmAfter)) {
		return "", ""
	}
	all := s.reports(r).Live
	for i := range all {
		if w := &all[i]; w.State.Code == services.CodeSteppedDown {
			if cause := stepDownCause(r, &w.State, all); cause != "" {
				return w.Name, cause
			}
		}
	}
	return "", ""
}

// droppingStandbys returns the nodes that could take over from one whose clients fail, if each of them drops the standby
// probe of a failing port. It returns nil otherwise.
func droppingStandbys(r *Service, failing *delivery.Witness, all []delivery.Witness) (standbys []string) {
	for i := range all {
		w := &all[i]
		couldTakeOver := w.State.Fitness == services.Stuck || w.State.Fitness >= services.Trial
		if w.Name == failing.Name || !couldTakeOver || !slices.Contains(r.Model.Conf.Order, w.Name) {
			continue
		}
		dropsToo := func(e cluster.ClientEvidence) bool {
			test := w.State.Readiness.Of(cluster.ServicePort{VIP: e.VIP, Port: e.Port, UDP: e.UDP})
			return e.Verdict == cluster.ClientsFailing && test.Finding == cluster.StandbyDrops
		}
		spotCheckDropsToo := func(check cluster.SpotCheck) bool { return dropsToo(check.ClientEvidence) }
		if !slices.ContainsFunc(failing.State.Clients, dropsToo) && !slices.ContainsFunc(failing.State.SpotChecks, spotCheckDropsToo) {
			return nil
		}
		standbys = append(standbys, w.Name)
	}
	return standbys
}

// missingListenerAlarms returns port-refused if an announcing node has no listener for a port whose probes are lost.
func (s *Snapshot) missingListenerAlarms(r *Service) []control.Alarm {
	all := s.reports(r).Live
	for i := range all {
		for _, check := range all[i].State.SpotChecks {
			if check.Symptom != cluster.SymptomNoListener {
				continue
			}
			port := control.PortReadiness{VIP: check.VIP, Port: int(check.Port), UDP: check.UDP}
			nodes := append([]string{all[i].Name}, standbysWithoutListener(&check.ClientEvidence, all)...)
			detail := fmt.Sprintf("nothing listens on %s at %s", port.Name(), strings.Join(nodes, ", "))
			return []control.Alarm{r.Alarm(control.AlarmPortRefused, r.FilteredSince, detail)}
		}
	}
	return nil
}

func standbysWithoutListener(e *cluster.ClientEvidence, all []delivery.Witness) (nodes []string) {
	for i := range all {
		state := &all[i].State
		test := state.Readiness.Of(cluster.ServicePort{VIP: e.VIP, Port: e.Port, UDP: e.UDP})
		lacksListener := test.Finding == cluster.StandbyNoListener || (!e.UDP && slices.Contains(state.NoListener, e.Port))
		if lacksListener && !state.Announcing {
			nodes = append(nodes, all[i].Name)
		}
	}
	return nodes
}
