package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/prose"
)

// stateHeading separates the timeline of a directive from the state at its end.
const stateHeading = "state:\n"

// resolution is that of the timeline. A finer one would record the order of events that are simultaneous for a client.
const resolution = 100 * time.Millisecond

// defaultMED is that of rank 0.
const defaultMED = 100

// recorder writes the timeline of a script. It has every route change, and samples everything else.
type recorder struct {
	w        *World
	services []string
	began    time.Time // of the directive
	facts    map[string]string
	lines    []timelineEntry
	outages  []string // journaled by the nodes, and not yet recorded
}

type timelineEntry struct {
	tick    int
	subject string
	text    string
}

// fact is one line of the state.
type fact struct{ subject, value string }

func newRecorder(w *World, services []string) *recorder {
	r := &recorder{w: w, services: services, began: w.Now(), facts: map[string]string{}}
	for _, f := range facts(w, services) {
		r.facts[f.subject] = f.value
	}
	w.OnRoute = r.recordRoute
	w.onJournal = r.noteOutage
	w.after(resolution/2, r.sample) // timers tend to expire at whole ticks after an action
	return r
}

func (r *recorder) add(subject, text string) {
	tick := (r.w.Now().Sub(r.began) + resolution/2 - 1) / resolution
	r.lines = append(r.lines, timelineEntry{int(tick), subject, text})
}

func (r *recorder) recordRoute(c RouteChange) {
	if c.VIP != firstVIP(r.w, c.VIP.Service) { // a node treats all VIPs of a service alike
		return
	}
	text := c.Host.Name + " withdraws " + c.VIP.Service
	if c.Attrs != nil {
		text = fmt.Sprintf("%s announces %s at %s", c.Host, c.VIP.Service, describeRank(Route{Attrs: c.Attrs}))
	}
	r.add(c.Host.Name, text)
}

func (r *recorder) sample() {
	r.w.after(resolution, r.sample)
	for _, f := range facts(r.w, r.services) {
		if r.facts[f.subject] != f.value {
			r.facts[f.subject] = f.value
			r.add("~", "  "+f.subject+": "+f.value) // after the route changes of its tick
		}
	}
}

// recordReports adds what the running nodes say about each service: its state, and the alarms that lead.
func (r *recorder) recordReports() {
	var lines []string
	add := func(format string, args ...any) {
		if line := fmt.Sprintf(format, args...); !slices.Contains(lines, line) {
			lines = append(lines, line)
			r.add("~~", line)
		}
	}
	for _, h := range r.w.Hosts {
		if r.w.stateOf(h) != "" {
			continue
		}
		for _, service := range r.services {
			a := r.w.driver.Assess(h, service)
			add("%s is %s", service, prose.Join(": ", string(a.State), a.Summary))
		}
		alarms := r.w.driver.Alarms(h)
		control.LinkAlarms(alarms, h.Name)
		for _, a := range alarms {
			if a.Severity == control.Critical && a.Follows == "" {
				add("  %s: %s", prose.Join(" ", a.Code, a.What, string(a.Cause)), a.Detail)
			}
		}
	}
}

func (r *recorder) noteOutage(h *Host, event control.Event) {
	if event.What == control.Outage {
		length := event.Time.Sub(event.Onset).Round(resolution)
		line := fmt.Sprintf("%s has journaled an outage of %s for %s", h.Name, event.Service, length)
		r.outages = append(r.outages, prose.Join(", caused by: ", line, string(event.Blame.Cause)))
	}
}

// recordJournaledOutages adds the outages that the nodes have journaled since the last call.
func (r *recorder) recordJournaledOutages() {
	for _, line := range r.outages {
		r.add("~~", line)
	}
	r.outages = nil
}

// flush returns the timeline and the outages since the last call.
func (r *recorder) flush() string {
	var b strings.Builder
	slices.SortStableFunc(r.lines, func(a, b timelineEntry) int { return cmp.Or(a.tick-b.tick, cmp.Compare(a.subject, b.subject)) })
	for _, line := range r.lines {
		fmt.Fprintf(&b, "%5.1f %s\n", (time.Duration(line.tick) * resolution).Seconds(), line.text)
	}
	var outages []string
	for _, c := range r.w.clients {
		text := fmt.Sprintf("outages of %s in branch %s: %d, longest %s\n", c.vip.Service, c.branch, c.outages, c.longest)
		if c.longest > 0 && !slices.Contains(outages, text) {
			outages = append(outages, text)
		}
		c.outages = 0
		c.longest = 0
		if c.server == nil { // the outage continues in the next directive
			c.outages = 1
		}
	}
	for _, service := range r.services {
		if resets := r.w.takeResets(service); resets > 0 {
			outages = append(outages, fmt.Sprintf("terminal resets of %s: %d\n", service, resets))
		}
	}
	r.lines = nil
	r.began = r.w.Now()
	return b.String() + strings.Join(outages, "")
}

func firstVIP(w *World, service string) *VIP {
	return w.VIPs[slices.IndexFunc(w.VIPs, func(v *VIP) bool { return v.Service == service })]
}

func describeRank(r Route) string {
	if r.drained() {
		return fmt.Sprintf("rank %d with GRACEFUL_SHUTDOWN", r.Attrs.Rank)
	}
	if r.Attrs.Metric < defaultMED {
		return fmt.Sprint("takeover MED ", r.Attrs.Metric)
	}
	return fmt.Sprint("rank ", r.Attrs.Rank)
}

// facts returns each node's status, what the branches reach, and the alarms.
func facts(w *World, services []string) (all []fact) {
	for _, service := range services {
		for _, h := range w.Hosts {
			all = append(all, fact{h.Name + " " + service, describeNode(w, h, service)})
		}
		w.Locked(func() { all = append(all, fact{"branches " + service, describeBranches(w, service)}) })
	}
	return append(all, fact{"alarms", cmp.Or(strings.Join(w.alarms(), ", "), "none")})
}

func describeNode(w *World, h *Host, service string) string {
	if state := w.stateOf(h); state != "" {
		return state
	}
	s := w.driver.Status(h, service)
	if s == (Status{}) {
		return "no candidate"
	}
	verdict := s.Verdict.String()
	if s.Handover != "" {
		verdict += "/" + string(s.Handover)
	}
	return fmt.Sprintf("%s, %s (%s)", verdict, s.Fitness, s.Code)
}

// describeBranches returns, for example, "a->a1 b->b1 wan->none". It lists each different result of a service's VIPs.
func describeBranches(w *World, service string) string {
	var results []string
	for _, vip := range w.VIPs {
		if vip.Service != service {
			continue
		}
		result := ""
		for _, branch := range w.routers {
			result += " " + branch + "->" + describeServers(vip, branch)
		}
		if !slices.Contains(results, result[1:]) {
			results = append(results, result[1:])
		}
	}
	return strings.Join(results, " | ")
}

// describeServers returns, for example, "a1", or "a1+none" if ECMP sends some flows into a black hole.
func describeServers(vip *VIP, branch string) string {
	var names []string
	for _, p := range vip.w.paths {
		if h := vip.server(p); p.branch == branch && h != nil {
			names = append(names, h.Name)
		} else if p.branch == branch {
			names = append(names, "none")
		}
	}
	return strings.Join(slices.Compact(names), "+")
}

func describeState(w *World, services []string) string {
	var b strings.Builder
	for _, f := range facts(w, services) {
		fmt.Fprintf(&b, "  %s: %s\n", f.subject, f.value)
	}
	w.Locked(func() {
		for _, service := range services {
			var routes []string
			for _, h := range w.Hosts {
				if route := firstVIP(w, service).announced[h.Name]; route.Origin != "" {
					routes = append(routes, h.Name+" at "+describeRank(route))
				}
			}
			fmt.Fprintf(&b, "  routes %s: %s\n", service, cmp.Or(strings.Join(routes, ", "), "none"))
		}
	})
	return b.String()
}
