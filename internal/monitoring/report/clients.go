package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/failover/delivery"
	"rhid/services"
)

// clients returns what the live nodes see of a service's clients.
func (s *Snapshot) clients(r *Service) (all []control.Clients) {
	for n := range s.liveNodes {
		for _, e := range n.Service(r.Model.Name).Clients {
			all = append(all, control.Clients{
				Node: n.Name, VIP: e.VIP, Port: int(e.Port), UDP: e.UDP, Verdict: string(e.Verdict), Seen: e.String(),
				Seconds: e.Seconds, Attempts: e.Attempts, Completed: e.Completed, Working: e.Working, Stalled: e.Stalled,
			})
		}
	}
	return all
}

// clientAlarms returns the alarms about a node's failing clients. They are raised whether or not a move can help.
// If every other node has failed too, they blame no single node.
func clientAlarms(r *Service, w *delivery.Witness, all []delivery.Witness) (alarms []control.Alarm) {
	if seen, cause := describeClients(w, cluster.ClientsFailing); seen != nil {
		a := alarmAt(r, w.Name, control.AlarmClientsFailing, r.ClientsSince, "at "+w.Name+", "+strings.Join(seen, "; and "))
		a.Detail += describeCause(cause, "; ")
		mayBeFirewall := cause == "" || cause == alarm.CauseHostFirewall || cause == alarm.CauseUnanswered
		if others := failedAlike(r, w, all); others != nil {
			const format = "it has failed on every node, so look for a common cause; now %s; rhid failback tries the nodes again"
			a = r.Alarm(a.Code, r.ClientsSince, fmt.Sprintf(format, a.Detail))
			a.InvolvedNodes = slices.Sorted(slices.Values(append(others, w.Name)))
		} else if standbys := droppingStandbys(r, w, all); standbys != nil && mayBeFirewall {
			a.Detail += "; the standby probe is dropped too at " + strings.Join(standbys, ", ")
			a.InvolvedNodes = standbys
			cause = alarm.CauseEveryFirewall
		}
		a.Cause = cause
		a.Ports = tcpPorts(cluster.FailingPorts(w.State.Clients))
		alarms = append(alarms, a)
	}
	if seen, cause := describeClients(w, cluster.ClientsOverloaded); seen != nil {
		a := alarmAt(r, w.Name, control.AlarmProxyFull, r.ClientsSince, "at "+w.Name+", "+strings.Join(seen, "; and "))
		isServed := func(e cluster.ClientEvidence) bool {
			return e.Verdict == cluster.ClientsOverloaded && e.Working+e.Completed > 0
		}
		if cause == alarm.CauseFull || slices.ContainsFunc(w.State.Clients, isServed) {
			a.Cause = alarm.CauseFull
		}
		alarms = append(alarms, a)
	}
	return alarms
}

// describeClients returns the counts of each port that has a verdict at the node, and the first cause that a spot check shows.
// Where the failover rules and a spot check agree, it gives the rules' counts, which are renewed.
func describeClients(w *delivery.Witness, verdict cluster.ClientVerdict) (seen []string, cause alarm.Cause) {
	for _, e := range w.State.Clients {
		if e.Verdict == verdict {
			seen = append(seen, describeFailure(&e))
		}
	}
	for _, check := range w.State.SpotChecks {
		if check.Verdict != verdict {
			continue
		}
		cause = cmp.Or(cause, alarm.Cause(check.Symptom))
		if w.WatchVerdict(&check) != verdict {
			seen = append(seen, describeFailure(&check.ClientEvidence))
		}
	}
	return seen, cause
}

// describeFailure gives the counts of a port whose clients fail. The verdict outlasts the period of the counts, so these
// may have no failure in them.
func describeFailure(e *cluster.ClientEvidence) string {
	if e.Verdict == cluster.ClientsOverloaded && e.Attempts+e.Working+e.Stalled == 0 {
		return fmt.Sprintf("%s, %s: the proxy has no room for new connections", e.VIP, (&control.Evidence{Port: int(e.Port)}).PortName())
	}
	if e.Attempts == e.Completed && e.Stalled == 0 {
		return fmt.Sprintf("%s, the last client that tried has failed (%s)", e.VIP, e)
	}
	return fmt.Sprintf("%s, %s", e.VIP, e)
}

// failedAlike returns the other live nodes of the service's order, if each of them has stepped down, lacks a listener or
// sees its clients fail. It returns nil otherwise, and if one of them has failed only at other ports.
func failedAlike(r *Service, failing *delivery.Witness, all []delivery.Witness) (others []string) {
	ports := cluster.FailingPorts(failing.State.Clients)
	for i := range all {
		w := &all[i]
		if w.Name == failing.Name || !slices.Contains(r.Model.Conf.Order, w.Name) {
			continue
		}
		hasGivenUp := w.State.Code == services.CodeSteppedDown || w.State.Code == services.CodeNoListener
		if seen, _ := describeClients(w, cluster.ClientsFailing); !hasGivenUp && seen == nil {
			return nil
		}
		hasFailedToo := func(port cluster.ServicePort) bool { return w.State.FailedPorts.MayInclude(port) }
		if len(ports) > 0 && !slices.ContainsFunc(ports, hasFailedToo) {
			return nil
		}
		others = append(others, w.Name)
	}
	return others
}

// tcpPorts returns the numbers of the TCP ports among some, in order and without repeats.
func tcpPorts(ports []cluster.ServicePort) (numbers []int) {
	for _, port := range ports {
		if !port.UDP && port.Port != 0 {
			numbers = append(numbers, int(port.Port))
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// addFullServers adds proxy-full for each service that this node announces while a health check finds its server full.
// If the client evidence has raised it, the check adds the limit that is reached, and whether the server may hang.
func (s *Snapshot) addFullServers(alarms []control.Alarm) []control.Alarm {
	self := s.Model.Self.Name
	for i := range s.Services {
		r := &s.Services[i]
		id, found := s.fullCheck(r)
		if !found || !r.Act.Announcing() || r.Degraded.IsZero() {
			continue
		}
		finding := fmt.Sprintf("check %s: %s", id, s.Checks[id].Detail)
		isFull := alarmAt(r, self, control.AlarmProxyFull, r.Degraded, "at "+self+", "+finding)
		at := slices.IndexFunc(alarms, func(a control.Alarm) bool { return a.Code == isFull.Code && a.What == isFull.What })
		if at < 0 {
			at = len(alarms)
			alarms = append(alarms, isFull)
		} else {
			alarms[at].Detail += "; " + finding
		}
		if !s.Checks[id].MayHang {
			alarms[at].Cause = alarm.CauseFull
		}
	}
	return alarms
}

// fullCheck returns a health check that finds the service's server full. It prefers one that rules out a hang.
func (s *Snapshot) fullCheck(r *Service) (id string, found bool) {
	for _, member := range r.Model.Members {
		if check := s.Checks[member]; check.Full && (!found || s.Checks[id].MayHang) {
			id = member
			found = true
		}
	}
	return id, found
}

// filterEvidence returns the start of the probes-filtered alarm's detail, which says what shows that the service works.
func filterEvidence(clients []control.Clients, evidence []control.Evidence) string {
	const lost = "probes are lost, probably to a filter: "
	served := slices.IndexFunc(evidence, isServedByClients)
	if served >= 0 && !slices.ContainsFunc(clients, areServed) {
		return fmt.Sprintf("clients are served at %s, but %s", strings.Join(evidence[served].Nodes, ", "), lost)
	}
	for _, c := range clients {
		isUnknown := c.Verdict == string(cluster.ClientsUnknown)
		switch {
		case areServed(c) && c.Completed > 0:
			return fmt.Sprintf("clients are served at %s (%s), but %s", c.Node, c.Seen, lost)
		case areServed(c):
			return fmt.Sprintf("clients were served at %s earlier (now %s), but %s", c.Node, c.Seen, lost)
		case isUnknown && (c.Attempts > c.Completed || c.Stalled > 0):
			return fmt.Sprintf("some clients fail at %s (%s), but nothing shows that a move would help them; %s", c.Node, c.Seen, lost)
		case isUnknown:
			const format = "no client has failed at %s (%s), so it stays until one does; probes are lost, probably to a filter or a closed port: "
			return fmt.Sprintf(format, c.Node, c.Seen)
		}
	}
	return "other probes are answered, but " + lost
}

// filterConsequence returns the end of the probes-filtered alarm's detail, which says what rhid cannot do behind the filter.
func filterConsequence(clients []control.Clients, evidence []control.Evidence) string {
	if slices.ContainsFunc(clients, areServed) || slices.ContainsFunc(evidence, isServedByClients) {
		return "; while this warning stands, rare failures of clients neither move the service nor page"
	}
	return ""
}

func areServed(c control.Clients) bool { return c.Verdict == string(cluster.ClientsServed) }

func isServedByClients(e control.Evidence) bool { return e.Basis == control.BasisClients }
