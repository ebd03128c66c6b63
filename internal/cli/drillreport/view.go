// Package drillreport renders the report of a drill as text or as one HTML file.
package drillreport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/sys/prose"
	"rhid/services"
)

// view is the content that both formats share. Its strings are printable.
type view struct {
	Title               string
	Verdict, Summary    string
	Facts               []fact
	Services            []serviceView
	Timeline            []eventView
	Simulated, Measured []string
}

type fact struct{ Name, Value string }

type eventView struct{ Time, Step, Detail string }

type serviceView struct {
	Name, Verdict string
	Steps         []step
	Chart         chart
}

// step is one row of a service's table and chart.
type step struct {
	Name, Time, Detail string
	Class              string // of the bar: failover, late, simulated or return

	from checks.Millis
	at   *checks.Millis // nil if not observed
}

func newView(r *control.DrillReport) view {
	v := view{Title: printable("Drill of " + r.Subject), Verdict: r.RTOVerdict(), Summary: summarise(r), Facts: listFacts(r)}
	for i := range r.Services {
		s := &r.Services[i]
		steps := listSteps(r, s)
		v.Services = append(v.Services, serviceView{
			Name: printable(s.Service), Verdict: r.ServiceVerdict(s), Steps: steps, Chart: newChart(steps, r.RTO),
		})
	}
	byTime := func(a, b control.DrillEvent) int { return cmp.Compare(a.At, b.At) }
	for _, e := range slices.SortedStableFunc(slices.Values(r.Timeline), byTime) {
		detail := prose.Join(": ", prose.Join(" ", e.Service, prefixed("on ", e.Node), prefixed("from site ", e.Site)), e.Detail)
		v.Timeline = append(v.Timeline, eventView{
			Time: seconds(e.At), Step: printable(strings.ReplaceAll(e.Step, "_", " ")), Detail: printable(detail),
		})
	}
	for _, text := range r.Simulated {
		v.Simulated = append(v.Simulated, printable(text))
	}
	for _, text := range r.Measured {
		v.Measured = append(v.Measured, printable(text))
	}
	return v
}

// summarise gives the verdict and its reason in one sentence.
func summarise(r *control.DrillReport) string {
	verdict := r.RTOVerdict()
	var affected []*control.DrillService // the services that have the drill's verdict
	var away, missHang []string
	for i := range r.Services {
		s := &r.Services[i]
		if r.ServiceVerdict(s) == verdict {
			affected = append(affected, s)
		}
		if s.MissesHang {
			missHang = append(missHang, s.Service)
		}
		if s.Return == nil && r.Outcome == control.DrillCompleted {
			away = append(away, s.Service)
		}
	}
	reason := fmt.Sprintf("recovery was not fully measured for %d of %d services", len(affected), len(r.Services))
	switch {
	case r.StandbyFailures() != "":
		reason = r.StandbyFailures()
	case verdict == control.DrillRTOMet:
		reason = describeSlowest(affected)
	case verdict == control.DrillRTOMissed:
		reason = fmt.Sprintf("%d of %d services did not recover in time; %s", len(affected), len(r.Services), describeSlowest(affected))
	case r.Outcome == control.DrillAborted:
		reason = "the drill was aborted"
	case r.Outcome == control.DrillRunning:
		reason = "the drill is still running"
	case len(r.Services) == 0:
		reason = "no service failed over"
	case missHang != nil:
		reason = "no health check of " + strings.Join(missHang, ", ") + " can notice a hung proxy; add one that asks it, such as a haproxy check"
	}
	if away != nil {
		reason += "; " + strings.Join(away, ", ") + " did not return"
	}
	return printable(fmt.Sprintf("RTO of %v %s: %s", r.RTO, verdict, reason))
}

// describeSlowest gives the longest recovery of some services. A recovery that was not observed has no time to give.
func describeSlowest(all []*control.DrillService) string {
	var slowest, detection checks.Millis
	for _, s := range all {
		measured, complete := s.Recovery()
		if !complete {
			return "the recovery of " + s.Service + " was not observed"
		}
		if measured+s.RealDetection > slowest {
			slowest = measured + s.RealDetection
			detection = s.RealDetection
		}
	}
	text := "the slowest recovery took " + seconds(slowest)
	if detection > 0 {
		text += ", with " + seconds(detection) + " to notice a real fault"
	}
	return text
}

func listFacts(r *control.DrillReport) []fact {
	started := ""
	if !r.Started.IsZero() {
		started = r.Started.Local().Format(time.DateTime + " -0700")
	}
	var facts []fact
	for _, f := range []fact{
		{"ID", r.ID}, {"Outcome", prose.Join(": ", r.Outcome, r.AbortReason)}, {"Started", started}, {"Planned for", r.For.String()},
		{"Operator", r.Who}, {"Reason", r.Why}, {"Injected on", prose.Join(", ", r.Victims...)}, {"Timed by", r.Observer},
		{"Not tested", prose.Join(", ", prose.Strings(r.Untested)...)},
	} {
		if f.Value != "" {
			facts = append(facts, fact{f.Name, printable(f.Value)})
		}
	}
	return facts
}

func listSteps(r *control.DrillReport, s *control.DrillService) []step {
	againstRTO := func(st step) step {
		if st.at != nil && *st.at > r.RTO {
			st.Class = "late"
			st.Detail = prose.Join("; ", st.Detail, seconds(*st.at-r.RTO)+" over the RTO")
		}
		return st
	}
	steps := []step{
		{Name: "detection", at: s.Detection},
		{Name: "withdrawal", at: s.Withdrawal, Detail: prefixed("by ", prose.Join(", ", s.From...))},
		againstRTO(step{Name: "takeover", at: s.Takeover, Detail: prefixed("by ", prose.Join(", ", s.TakenOverBy...))}),
	}
	for _, site := range s.Sites {
		st := step{Name: "reachable from " + site.Site, at: site.Reachable, Detail: prose.Join("; ", prefixed("at ", site.Node), site.Detail)}
		if site.Unverified {
			st.Time = "unverified"
			st.at = nil
		}
		steps = append(steps, againstRTO(st))
	}
	if s.StandbyFault != "" {
		steps = append(steps, step{Name: "standby " + prose.Join(", ", s.Standbys...), Time: "failed", Detail: s.StandbyFault, Class: "late"})
	} else if measured, complete := s.Recovery(); complete && s.RealDetection > 0 { // the summary and the verdict use this time
		detail := fmt.Sprintf("%s measured, and %s to notice it", seconds(measured), seconds(s.RealDetection))
		steps = append(steps, step{Name: "recovery from a real fault", at: new(measured + s.RealDetection), Detail: detail, Class: "simulated"})
	}
	failback := step{Name: "return", at: s.Return, Detail: s.ReturnNote, Class: "return"}
	if s.Return != nil && r.Restored != nil && *s.Return >= *r.Restored {
		failback.from = *r.Restored
		failback.Detail = prose.Join("; ", seconds(*s.Return-*r.Restored)+" after the failure ended", s.ReturnNote)
	}
	steps = append(steps, step{Name: "failure ended", at: r.Restored, Class: "simulated"}, failback)
	if s.Outage != nil {
		steps = append(steps, step{Name: "outage", Time: seconds(*s.Outage), Detail: "as in the availability report"})
	}
	if s.Expected != nil {
		steps = append(steps, expectedStep("failed check", s.Expected.FailedCheck), expectedStep("unreachable host", s.Expected.SilentHost))
	}
	missing := "not observed"
	if r.Outcome == control.DrillRunning {
		missing = "pending"
	}
	for i := range steps {
		st := &steps[i]
		if st.at != nil {
			st.Time = seconds(*st.at)
		}
		st.Time = cmp.Or(st.Time, missing)
		st.Class = cmp.Or(st.Class, "failover")
		st.Name = printable(st.Name)
		st.Detail = printable(st.Detail)
	}
	return steps
}

func expectedStep(fault string, outage services.Outage) step {
	total := checks.Millis(time.Duration(outage.TotalMS) * time.Millisecond)
	detail := "an estimate, not this drill's result; noticed by " + outage.DetectedBy + prefixed("; to shorten it: ", outage.Advice)
	return step{Name: "worst case, " + fault, at: &total, Detail: detail, Class: "simulated"}
}

func seconds(m checks.Millis) string { return fmt.Sprintf("%.3f s", time.Duration(m).Seconds()) }

func prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// printable escapes the characters with which users' text could forge or reorder a line.
func printable(text string) string {
	var out strings.Builder
	for _, r := range text {
		if unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp) {
			fmt.Fprintf(&out, `\u%04x`, r)
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}
