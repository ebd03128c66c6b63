package report

import (
	"fmt"
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/api/control"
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
func clientAlarms(r *Service, node string, evidence []cluster.ClientEvidence) (alarms []control.Alarm) {
	add := func(code string, verdict cluster.ClientVerdict) {
		var seen []string
		for _, e := range evidence {
			if e.Verdict == verdict {
				seen = append(seen, fmt.Sprintf("%s, %s", e.VIP, e))
			}
		}
		if seen != nil {
			alarms = append(alarms, alarmAt(r, node, code, r.ClientsSince, "at "+node+", "+strings.Join(seen, "; and ")))
		}
	}
	add(control.AlarmClientsFailing, cluster.ClientsFailing)
	add(control.AlarmProxyFull, cluster.ClientsOverloaded)
	return alarms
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
		alarm := alarmAt(r, self, control.AlarmProxyFull, r.Degraded, fmt.Sprintf("at %s, check %s: %s", self, id, s.Checks[id].Detail))
		if !slices.ContainsFunc(raised, func(a control.Alarm) bool { return a.Code == alarm.Code && a.What == alarm.What }) {
			alarms = append(alarms, alarm)
		}
	}
	return alarms
}

// filterEvidence returns the start of the probes-filtered alarm's detail, which says what shows that the service works.
func filterEvidence(clients []control.Clients) string {
	const lost = "a firewall drops probes: "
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
