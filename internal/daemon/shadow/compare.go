package shadow

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
)

// Grace is how long rhid's choice may differ from what the hosts really do before it counts as a disagreement. The
// health checks and timers of rhid and of the program in charge are not in step.
const Grace = 10 * time.Second

// maxDisagreements bounds the list in the status. The journal has all.
const maxDisagreements = 100

// Election is what the shadows would do with one service.
type Election struct {
	Service string
	Nodes   []string // the nodes that could serve it
	Would   []string // the nodes that clients would be sent to, sorted
	Reason  string   // the reason for this node's decision
}

// Comparison follows the agreement of each service over time. The zero value is empty. It is not safe for concurrent use.
type Comparison struct {
	services      []*service
	disagreements []*control.Disagreement
	omitted       int
}

type service struct {
	control.ShadowService

	seenOnInterface bool      // a VIP has been seen on an interface, so its absence from all hosts is meaningful
	lastAgreed      []string  // the active nodes; nil before the first agreement on any
	differsFrom     time.Time // zero unless the latest visible sample differed
	differsTo       time.Time // the time of that sample
	open            *control.Disagreement
}

// Update takes one sample: the elections, and the signs of each host that has answered.
// It returns an event for each disagreement that begins or ends.
func (c *Comparison) Update(elections []Election, hosts map[string]Signs, now time.Time) (events []control.Event) {
	previous := make(map[string]*service, len(c.services))
	for _, s := range c.services {
		previous[s.Name] = s
	}
	c.services = c.services[:0]
	for i := range elections {
		e := &elections[i]
		s := cmp.Or(previous[e.Service], &service{Name: e.Service})
		delete(previous, e.Service)
		c.services = append(c.services, s)
		events = append(events, c.advance(s, s.judge(e, hosts), e.Reason, now)...)
	}
	for _, removed := range previous {
		events = append(events, removed.endDifference(now, "the service was removed")...)
	}
	return events
}

// judge compares one sample, and returns Agrees, Differs or Unseen.
func (s *service) judge(e *Election, hosts map[string]Signs) control.Agreement {
	with := map[Sign][]string{}
	for node, signs := range hosts {
		with[signs[s.Name]] = append(with[signs[s.Name]], node)
	}
	silent := func(node string) bool { _, answered := hosts[node]; return !answered }
	onLoopback := len(with[OnInterface]) == 0 && len(with[OnLoopback])+len(with[Receiving]) > 0
	s.seenOnInterface = s.seenOnInterface || len(with[OnInterface]) > 0
	s.Would = append([]string{}, e.Would...)
	s.Actual = []string{}
	s.SeenBy = ""
	s.Detail = ""
	actual := with[OnInterface]
	seenBy := control.SeenByAddress
	if onLoopback {
		actual = with[Receiving]
		seenBy = control.SeenByConnections
	}
	s.Actual = append(s.Actual, actual...)
	slices.Sort(s.Actual)
	unexpected := slices.ContainsFunc(actual, func(node string) bool { return !slices.Contains(e.Would, node) })
	switch {
	case unexpected: // a node that rhid would not use is a difference, whatever else cannot be seen
	case slices.ContainsFunc(e.Would, silent), len(actual) == 0 && slices.ContainsFunc(e.Nodes, silent):
		s.Detail = "no answer from " + names(slices.DeleteFunc(slices.Clone(e.Nodes), func(node string) bool { return !silent(node) }))
	case onLoopback && len(actual) == 0:
		s.Detail = "the VIP is on loopback, and no new TCP connection is seen"
	case onLoopback && len(actual) < len(e.Would): // with ECMP, a node may just get no client
		s.Detail = "the VIP is on loopback, and new TCP connections are seen only at " + names(s.Actual)
	case !onLoopback && !s.seenOnInterface:
		s.Detail = "no node has had the VIP as an address"
	}
	if s.Detail != "" {
		return control.Unseen
	}
	s.SeenBy = seenBy
	if slices.Equal(s.Actual, s.Would) {
		return control.Agrees
	}
	return control.Differs
}

func (c *Comparison) advance(s *service, sample control.Agreement, reason string, now time.Time) (events []control.Event) {
	switch {
	case sample == control.Agrees:
		events = s.endDifference(now, "both have "+names(s.Actual))
		s.countMove()
	case sample == control.Differs:
		s.differsFrom = cmp.Or(s.differsFrom, now)
		s.differsTo = now
		if s.open == nil && now.Sub(s.differsFrom) >= Grace {
			events = append(events, c.begin(s, reason))
		}
	case now.Sub(s.differsTo) >= Grace: // a shorter gap, as between rare clients, does not end a difference
		events = s.endDifference(s.differsTo, "cannot be seen: "+s.Detail)
	}
	if s.open != nil {
		s.Agreement = control.Disagrees
		s.Since = s.open.From
	} else if sample != s.Agreement {
		s.Agreement = sample
		s.Since = now
	}
	return events
}

func (s *service) countMove() {
	if len(s.Actual) == 0 {
		return
	}
	if s.lastAgreed != nil && !slices.Equal(s.lastAgreed, s.Actual) {
		s.Moves++
	}
	s.lastAgreed = s.Actual
}

func (c *Comparison) begin(s *service, reason string) control.Event {
	s.Disagreements++
	s.open = &control.Disagreement{Service: s.Name, From: s.differsFrom, Would: s.Would, Actual: s.Actual, Reason: reason}
	if len(c.disagreements) >= maxDisagreements {
		oldest := max(0, slices.IndexFunc(c.disagreements, func(d *control.Disagreement) bool { return !d.To.IsZero() }))
		c.disagreements = slices.Delete(c.disagreements, oldest, oldest+1)
		c.omitted++
	}
	c.disagreements = append(c.disagreements, s.open)
	evidence := map[string]string{control.SeenByAddress: "address", control.SeenByConnections: "traffic"}[s.SeenBy]
	return s.event("disagreement begins", fmt.Sprintf("since %s rhid would use %s, but the %s shows %s",
		s.differsFrom.Format(time.RFC3339), names(s.Would), evidence, names(s.Actual)))
}

func (s *service) endDifference(at time.Time, why string) []control.Event {
	open := s.open
	s.open = nil
	s.differsFrom = time.Time{}
	if open == nil {
		return nil
	}
	open.To = at
	return []control.Event{s.event("disagreement ends", fmt.Sprintf("after %s; %s", at.Sub(open.From).Round(time.Second), why))}
}

func (s *service) event(what, detail string) control.Event {
	return control.Event{Kind: control.EventShadow, Subject: s.Name, Service: s.Name, What: what, Detail: detail}
}

func names(nodes []string) string { return cmp.Or(strings.Join(nodes, ", "), "no node") }

// Status returns a copy of the current state.
func (c *Comparison) Status() *control.Shadow {
	status := &control.Shadow{Services: []control.ShadowService{}, Disagreements: []control.Disagreement{}, Omitted: c.omitted}
	for _, s := range c.services {
		status.Services = append(status.Services, s.ShadowService)
	}
	for _, d := range c.disagreements {
		status.Disagreements = append(status.Disagreements, *d)
	}
	return status
}
