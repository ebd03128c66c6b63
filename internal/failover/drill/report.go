package drill

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/prose"
	"rhid/services"
)

// Record is one node's report of a drill. Its JSON form is stored, and sent to other nodes.
type Record struct {
	Clock  uint64              `json:"clock"`  // the Lamport time of the start, which orders drills
	Origin string              `json:"origin"` // the node that took the command
	Report control.DrillReport `json:"report"`

	// Standby says which standby a drill of `rhid drill next` tests: 1 for the first standby in the takeover order, 2 for the second, and so
	// on. It is 0 for any other drill.
	Standby int `json:"standby,omitempty"`
	// Retry means that the drill has repeated a failed drill. Such a drill does not change which drill `rhid drill next` runs.
	Retry bool `json:"retry,omitempty"`
}

// offset returns the time of a step since the drill began, or nil for a step that has not happened.
func (d *drill) offset(t time.Time) *checks.Millis {
	if t.IsZero() {
		return nil
	}
	offset := checks.Millis(max(0, t.Sub(d.began)))
	return &offset
}

func (d *drill) report(outcome string) *Record {
	r := control.DrillReport{
		ID: d.spec.ID, Subject: d.spec.Subject, Who: d.intent.Who, Why: d.intent.Why, Observer: d.node.Self(),
		Started: d.intent.Set.Add(timing.DrillLead), For: checks.Millis(d.length), RTO: checks.Millis(d.spec.RTO), Restored: d.offset(d.ended),
		Outcome: outcome, AbortReason: d.spec.End, Victims: slices.Sorted(maps.Keys(d.spec.Victims)), Untested: d.spec.Untested,
	}
	r.Simulated = []string{
		"The affected services failed on " + strings.Join(r.Victims, ", ") + ", as if their health checks had just gone down.",
		"Hosts, links and sessions were not touched. The verdict adds the time to notice a real fault, estimated from the configuration.",
		"The return skipped the fail-back delay and added no damping penalty.",
	}
	r.Measured = []string{
		"Withdrawal, takeover and return are real route changes, read back by the nodes that made them.",
		"Reachability is from the nodes' path probes through their routers; for a branch, run rhid probe there.",
		"Each time is when " + d.node.Self() + " learned of the step, so it includes the gossip delay.",
	}
	if d.movesOnlyNames() {
		r.Measured[0] = "Withdrawal, takeover and return are real changes of the DNS answers. Cached answers last for their TTL on top."
		r.Measured[1] = "Reachability is from the nodes' probes of the other sites' addresses; for a client, run rhid probe there."
	}
	for _, name := range slices.Sorted(maps.Keys(d.services)) {
		if m := d.services[name]; len(m.losers()) > 0 && !d.partial {
			r.Services = append(r.Services, d.serviceReport(name, m))
		}
	}
	r.Timeline = timeline(&r)
	r.Verdict = r.RTOVerdict()
	return &Record{Clock: d.intent.Clock, Origin: d.intent.Node, Report: r, Standby: d.spec.Standby, Retry: d.spec.Retry}
}

func (d *drill) serviceReport(name string, m *measurement) control.DrillService {
	r := control.DrillService{
		Service: name, From: m.losers(), Detection: d.offset(m.detected), Withdrawal: d.offset(m.withdrawn),
		Takeover: d.offset(m.takenOver), TakenOverBy: m.to, Return: d.offset(m.returned), ReturnNote: m.notReturned,
	}
	m.addStandbyTest(&r)
	d.addEstimate(&r, m)
	if m.conf.DNSOnly() {
		r.Sites = d.addressReports(m)
		return r
	}
	for _, n := range d.node.Model.Nodes {
		if !slices.ContainsFunc(r.Sites, func(s control.DrillSite) bool { return s.Site == n.Site }) {
			r.Sites = append(r.Sites, d.siteReport(n.Site, m))
		}
	}
	return r
}

// addEstimate adds how long a real fault would take to be noticed. A drill of a service stands for a failed health check.
// A drill of a node or a site stands for the slower of a failed health check and a silent host.
func (d *drill) addEstimate(r *control.DrillService, m *measurement) {
	r.MissesHang = d.node.Config().MissesHang(m.conf)
	others := slices.DeleteFunc(slices.Clone(m.conf.Order), func(node string) bool { return d.spec.fails(node, r.Service) })
	successor := slices.Concat(r.TakenOverBy, others, r.From)[0]
	if !d.node.IsConfigured(successor) || !d.node.IsConfigured(r.From[0]) {
		return
	}
	r.Expected = new(d.node.Config().EstimateOutages(m.conf, r.From[0], successor))
	fault := r.Expected.FailedCheck
	failsHosts := !services.ParseSubject(d.spec.Subject).NamesServices()
	if silent := r.Expected.SilentHost; failsHosts && silent.DetectionMS > fault.DetectionMS {
		fault = silent
	}
	r.RealDetection = checks.Millis(time.Duration(fault.DetectionMS) * time.Millisecond)
	r.Assumed = fault.Assumed
}

func (d *drill) siteReport(name string, m *measurement) control.DrillSite {
	site := m.sites[name]
	rto := d.spec.RTO
	failed := m.failing.longestAt(d.node.Now)
	if failed >= rto {
		return control.DrillSite{Site: name, Detail: "clients failed for " + failed.Round(time.Millisecond).String()}
	}
	if site == nil {
		return control.DrillSite{Site: name, Unverified: true, Detail: "no path probe from this site was answered, before or during the drill"}
	}
	r := control.DrillSite{Site: name, Reachable: d.offset(site.reached), Node: site.answeredBy}
	switch gap := site.unreachable.longestAt(d.node.Now); {
	case gap >= rto:
		r.Detail = "unreachable for " + gap.Round(time.Millisecond).String()
		if r.Reachable != nil && time.Duration(*r.Reachable) <= rto { // A recovery within the RTO does not count if a longer outage followed.
			r.Reachable = nil
			r.Node = ""
		}
	case r.Reachable == nil:
	case failed > 0:
		r.Unverified = true
		r.Detail = "the route arrived, but clients failed for " + failed.Round(time.Millisecond).String()
	case m.unproven != "":
		r.Unverified = true
		r.Detail = "the route arrived, but neither a service probe nor a client confirmed " + m.unproven
	}
	return r
}

func timeline(r *control.DrillReport) []control.DrillEvent {
	events := []control.DrillEvent{{Step: control.DrillStepInjected, Node: strings.Join(r.Victims, ", ")}}
	add := func(at *checks.Millis, event control.DrillEvent) {
		if at != nil {
			event.At = *at
			events = append(events, event)
		}
	}
	if r.AbortReason != "" {
		add(r.Restored, control.DrillEvent{Step: control.DrillStepAborted, Detail: r.AbortReason})
	}
	add(r.Restored, control.DrillEvent{Step: control.DrillStepRestored})
	for _, s := range r.Services {
		from := strings.Join(s.From, ", ")
		add(s.Detection, control.DrillEvent{Step: control.DrillStepDetected, Service: s.Service, Node: from})
		add(s.Withdrawal, control.DrillEvent{Step: control.DrillStepWithdrawn, Service: s.Service, Node: from})
		add(s.Takeover, control.DrillEvent{Step: control.DrillStepTakenOver, Service: s.Service, Node: strings.Join(s.TakenOverBy, ", ")})
		for _, site := range s.Sites {
			add(site.Reachable, control.DrillEvent{Step: control.DrillStepReachable, Service: s.Service, Node: site.Node, Site: site.Site})
		}
		add(s.Return, control.DrillEvent{Step: control.DrillStepReturned, Service: s.Service, Node: from})
	}
	slices.SortStableFunc(events, func(a, b control.DrillEvent) int { return cmp.Compare(a.At, b.At) })
	return events
}

// publish returns the report to store. Every node journals the drill's result, and one node also journals the measurements.
func (d *drill) publish() *Record {
	outcome := control.DrillCompleted
	if d.spec.End != "" {
		outcome = control.DrillAborted
	}
	record := d.report(outcome)
	r := &record.Report
	if d.reporter() == d.node.Self() {
		for i := range r.Services {
			s := &r.Services[i]
			d.record(control.Event{What: "measured", Service: s.Service, Code: r.ServiceVerdict(s), Detail: describeService(s)})
		}
	}
	detail := prose.Join(": ", fmt.Sprintf("RTO of %s %s", d.spec.RTO, r.Verdict), r.StandbyFailures())
	if len(r.Untested) > 0 {
		detail += "; not tested: " + prose.List(r.Untested, maxUntested)
	}
	d.record(control.Event{What: outcome, Code: r.Verdict, Detail: detail})
	return record
}

// reporter returns the node that journals the measurements. That node must have run throughout the drill. It is the node that took the
// command, or else the first by name.
func (d *drill) reporter() string {
	observers := []string{d.node.Self()}
	for n := range d.node.Peers {
		if n.Liveness == cluster.Alive && !n.Started.After(d.began) {
			observers = append(observers, n.Name)
		}
	}
	if slices.Contains(observers, d.intent.Node) {
		return d.intent.Node
	}
	return slices.Min(observers)
}

func describeService(s *control.DrillService) string {
	step := func(name string, at *checks.Millis) string {
		if at == nil {
			return name + " not observed"
		}
		return name + " " + time.Duration(*at).Round(time.Millisecond).String()
	}
	steps := []string{step("detection", s.Detection), step("withdrawal", s.Withdrawal), step("takeover", s.Takeover)}
	for _, site := range s.Sites {
		steps = append(steps, step("reachable from "+cmp.Or(site.Site, "the nodes"), site.Reachable))
	}
	steps = append(steps, step("return", s.Return))
	if s.ReturnNote != "" {
		steps = append(steps, s.ReturnNote)
	}
	if s.StandbyFault != "" {
		steps = append(steps, s.StandbyFailure(), s.StandbyFault)
	}
	from := strings.Join(s.From, ", ")
	to := cmp.Or(strings.Join(s.TakenOverBy, ", "), "no node")
	return fmt.Sprintf("%s from %s to %s: %s", s.Service, from, to, strings.Join(steps, "; "))
}

func (d *drill) record(event control.Event) {
	event.Kind = control.EventDrill
	event.Subject = d.spec.Subject
	event.Who = d.intent.Who
	event.Drill = true
	event.Detail = d.spec.ID + ": " + event.Detail
	d.node.Record(slog.LevelInfo, event)
}
