package journal

import (
	"slices"
	"sort"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/times"
	"rhid/services"
)

const (
	// causeDelay is how far the record of a cause may be from its effect. A node may decide to withdraw, or be declared
	// dead, after a standby has taken over.
	causeDelay = 5 * time.Second
	// diagnosisTime is how long after the start of an outage a fault still counts as its cause.
	diagnosisTime = 30 * time.Second
)

const notServed = "clients were not served"

// cause is why a node stopped serving, in words for a reader who does not know rhid.
type cause struct {
	at   time.Time
	node string // empty if no node is to blame
	text string
	code services.Code // empty if the record has none

	unheard *run // of the node, if the cause is only the word of a peer that does not hear it
}

// isHearsay reports that a peer has blamed a node which kept running. The fault may then have been the peer's own.
func (c *cause) isHearsay() bool { return c.unheard != nil && c.unheard.To.After(c.at) }

// causeOf describes a verdict of an active node. isFault is false if the node has left, or stays, by plan.
func causeOf(r *Record) (c cause, isFault bool) {
	code := services.Code(r.Code)
	c = cause{at: r.Time, node: r.Node, code: code}
	evidence := r.finding()
	switch fault := describeFault(code, r.Node); {
	case code == services.CodeDrained:
		c.node = ""
		c.text = withDetail("an operator drained the service", evidence)
	case code == services.CodeStopping:
		c.text = "rhid was stopped on " + r.Node
	case code == services.CodeSteppedDown: // its evidence names the nodes that probed, which would mislead
		c.text = fault
		isFault = true
	case fault != "":
		c.text = withDetail(fault, evidence)
		isFault = true
	case !r.LastGood.IsZero(): // it keeps its route for now, and the detail says why
		c.text = describeFault(services.CodeCheckDown, r.Node)
		isFault = true
	default:
		c.text = withDetail(r.Node+" withdrew its route", evidence)
	}
	return c, isFault
}

// faultOf returns a cause without text if the code is no fault of the node.
func faultOf(code services.Code, node string, at time.Time) cause {
	return cause{at: at, node: node, text: describeFault(code, node), code: code}
}

// describeFault returns "" if the code is no fault of the node.
func describeFault(code services.Code, node string) string {
	switch code {
	case services.CodeCheckDown, services.CodeGroupCheck:
		return "the health check failed on " + node
	case services.CodePoolDown:
		return "too few servers were up behind " + node
	case services.CodeLinkDown:
		return "a network link of " + node + " failed"
	case services.CodeNoRouter:
		return node + " lost its routers"
	case services.CodeNotExported, services.CodeNotTaken, services.CodeRouteGone:
		return "the routers had no route to " + node
	case services.CodeSteppedDown:
		return "the service did not answer on " + node
	case services.CodeNoListener:
		return "no program accepted connections on " + node
	case services.CodeNoQuorum, services.CodeRefused:
		return node + " was cut off from the cluster"
	case services.CodeDrill:
		return "a drill simulated a failure of " + node
	default:
		return ""
	}
}

func withDetail(text, detail string) string {
	if detail == "" {
		return text
	}
	return text + " (" + detail + ")"
}

// causesBetween returns the part of a sorted list from one time to another, both included.
func causesBetween(all []cause, from, to time.Time) []cause {
	rest := all[sort.Search(len(all), func(i int) bool { return !all[i].at.Before(from) }):]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].at.After(to) })]
}

// explain gives each outage its cause and its node. The cause is the first fault of an active node. If no node has shown
// one, the outage keeps its symptom, and names the node that had the clients.
func (s *serviceLedger) explain(outages periods) {
	// A state that names a node is a fault too. It is dated late, so that the node's own, more exact record comes first.
	for _, p := range s.found.failing {
		if p.Node != "" && outages.includes(p.From) {
			at := times.Min(p.To, p.From.Add(causeDelay))
			s.faults = append(s.faults, cause{at: at, node: p.Node, text: withDetail(notServed+" by "+p.Node, p.Cause)})
		}
	}
	slices.SortStableFunc(s.faults, func(a, b cause) int { return a.at.Compare(b.at) })
	active := activeNodes{upcoming: s.held}
	for i := range outages {
		o := &outages[i]
		before := active.at(o.From.Add(-time.Second))
		// The start of a probe loss is an estimate, which may precede the move that caused it.
		nodes := active.at(o.From.Add(min(time.Second, o.To.Sub(o.From)/2)))
		faults := s.faultsDuring(*o, before)
		if len(faults) > 0 && faults[0].at.Sub(o.From) <= diagnosisTime {
			o.Node = faults[0].node
			o.Cause = faults[0].text + describeLaterFaults(faults)
			continue
		}
		text := notServed
		if len(nodes) > 0 {
			text += " by " + strings.Join(nodes, ", ")
		}
		if len(nodes) == 1 {
			o.Node = nodes[0]
		}
		o.Cause = withDetail(text, o.Cause)
	}
}

// faultsDuring returns the faults that belong to an outage. The nodes that had the clients before it may record theirs
// late, or not at all. Any other node has failed the clients only if that is certain, and they were not yet served again.
func (s *serviceLedger) faultsDuring(outage Period, hadClients []string) (faults []cause) {
	for _, c := range causesBetween(s.faults, outage.From.Add(-time.Second), outage.To.Add(causeDelay)) {
		isCertain := !c.isHearsay() && !c.at.After(outage.To)
		if isCertain || c.node == "" || slices.Contains(hadClients, c.node) {
			faults = append(faults, c)
		}
	}
	return faults
}

// describeLaterFaults names the other nodes that failed during an outage, or returns "".
func describeLaterFaults(faults []cause) string {
	var nodes []string
	for _, f := range faults {
		if f.node != "" && f.node != faults[0].node && !slices.Contains(nodes, f.node) {
			nodes = append(nodes, f.node)
		}
	}
	if nodes == nil {
		return ""
	}
	return "; it also failed on " + strings.Join(nodes, ", ")
}

// activeNodes walks through the periods in which nodes announced one service.
type activeNodes struct {
	upcoming []*control.Held // by their start
	current  []*control.Held
}

// at returns the nodes with the best route at a time, which must not precede that of the previous call.
func (a *activeNodes) at(t time.Time) (nodes []string) {
	for len(a.upcoming) > 0 && !a.upcoming[0].From.After(t) {
		a.current = append(a.current, a.upcoming[0])
		a.upcoming = a.upcoming[1:]
	}
	a.current = slices.DeleteFunc(a.current, func(h *control.Held) bool { return !h.To.IsZero() && !h.To.After(t) })
	for _, h := range a.current {
		if !slices.ContainsFunc(a.current, func(other *control.Held) bool { return other.Rank < h.Rank }) {
			nodes = append(nodes, h.Node)
		}
	}
	slices.Sort(nodes)
	return nodes
}
