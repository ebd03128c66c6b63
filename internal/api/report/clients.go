package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/alarm"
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
	add := func(code string, verdict cluster.ClientVerdict) {
		seen, cause := describeClients(w, verdict)
		if seen == nil {
			return
		}
		a := alarmAt(r, w.Name, code, r.ClientsSince, "at "+w.Name+", "+strings.Join(seen, "; and ")+describeCause(cause, "; "))
		if others := failedAlike(r, w, all); others != nil && verdict == cluster.ClientsFailing {
			const format = "it has failed on every node, so look for a common cause; now %s; rhid failback tries the nodes again"
			a = r.Alarm(code, r.ClientsSince, fmt.Sprintf(format, a.Detail))
			a.InvolvedNodes = slices.Sorted(slices.Values(append(others, w.Name)))
		}
		a.Cause = cause
		alarms = append(alarms, a)
	}
	add(control.AlarmClientsFailing, cluster.ClientsFailing)
	add(control.AlarmProxyFull, cluster.ClientsOverloaded)
	return alarms
}

// describeClients returns the counts of each port that has a verdict at the node, and the first cause that a spot check shows.
// Where the failover rules and a spot check agree, it gives the rules' counts, which are renewed.
func describeClients(w *delivery.Witness, verdict cluster.ClientVerdict) (seen []string, cause alarm.Cause) {
	for _, e := range w.State.Clients {
		if e.Verdict == verdict {
			seen = append(seen, fmt.Sprintf("%s, %s", e.VIP, e))
		}
	}
	for _, check := range w.State.SpotChecks {
		if check.Verdict != verdict {
			continue
		}
		cause = cmp.Or(cause, alarm.Cause(check.Symptom))
		if w.WatchVerdict(&check) != verdict {
			seen = append(seen, fmt.Sprintf("%s, %s", check.VIP, check.ClientEvidence))
		}
	}
	return seen, cause
}

// failedAlike returns the other live nodes of the service's order, if each of them has stepped down, lacks a listener or
// sees its clients fail. It returns nil otherwise.
func failedAlike(r *Service, failing *delivery.Witness, all []delivery.Witness) (others []string) {
	for i := range all {
		w := &all[i]
		if w.Name == failing.Name || !slices.Contains(r.Model.Conf.Order, w.Name) {
			continue
		}
		hasGivenUp := w.State.Code == services.CodeSteppedDown || w.State.Code == services.CodeNoListener
		if seen, _ := describeClients(w, cluster.ClientsFailing); !hasGivenUp && seen == nil {
			return nil
		}
		others = append(others, w.Name)
	}
	return others
}

// fullServerAlarms returns proxy-full for each service that this node announces while a health check finds its server full.
// A server that accepts connections and then closes them passes the service probes, so no client evidence would raise it.
// raised has the alarms that the client evidence has led to.
func (s *Snapshot) fullServerAlarms(raised []control.Alarm) (alarms []control.Alarm) {
	self := s.Model.Self.Name
	for i := range s.Services {
		r := &s.Services[i]
		full := slices.IndexFunc(r.Model.Members, func(id string) bool { return s.Checks[id].Full })
		if full < 0 || !r.Act.Announcing() || r.Degraded.IsZero() {
			continue
		}
		id := r.Model.Members[full]
		isFull := alarmAt(r, self, control.AlarmProxyFull, r.Degraded, fmt.Sprintf("at %s, check %s: %s", self, id, s.Checks[id].Detail))
		if !slices.ContainsFunc(raised, func(a control.Alarm) bool { return a.Code == isFull.Code && a.What == isFull.What }) {
			alarms = append(alarms, isFull)
		}
	}
	return alarms
}

// filterEvidence returns the start of the probes-filtered alarm's detail, which says what shows that the service works.
func filterEvidence(clients []control.Clients, evidence []control.Evidence) string {
	const lost = "a firewall drops probes: "
	served := slices.IndexFunc(evidence, func(e control.Evidence) bool { return e.Basis == control.BasisClients })
	hasCounts := slices.ContainsFunc(clients, func(c control.Clients) bool { return c.Verdict == string(cluster.ClientsServed) })
	if served >= 0 && !hasCounts {
		return fmt.Sprintf("clients are served at %s, but %s", strings.Join(evidence[served].Nodes, ", "), lost)
	}
	for _, c := range clients {
		switch cluster.ClientVerdict(c.Verdict) {
		case cluster.ClientsServed:
			return fmt.Sprintf("clients are served at %s (%s), but %s", c.Node, c.Seen, lost)
		case cluster.ClientsUnknown:
			const format = "no client has failed at %s (%s), so it stays until one does; a port is closed, or %s"
			return fmt.Sprintf(format, c.Node, c.Seen, lost)
		}
	}
	return "other probes are answered, but " + lost
}
