package web

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/services"
)

// This file words the evidence from codes and fields. The daemon writes its own evidence only in English, so a page in
// another language shows these facts in its place, and the English text on request.

const maxFacts = 4 // of one alarm

// isEnglish reports whether the daemon's own texts are in the catalogue's language.
func (c catalogue) isEnglish() bool { return c["page.language"] == "en" }

// alarmFacts returns the evidence of an alarm.
func (c catalogue) alarmFacts(line alarmLine) string {
	if c.isEnglish() {
		return ""
	}
	g := line.AlarmGroup
	facts := []string{c.lookup("symptom", g.Cause)}
	if len(g.Ports) > 0 {
		facts = append(facts, c.format("fact.ports", strings.Trim(fmt.Sprint(g.Ports), "[]")))
	}
	e := line.page.explained[g.Service]
	switch {
	case g.Code == control.AlarmServerDown:
		facts = append(facts, c.serverFacts(line.page, g)...)
	case g.Router != "":
		facts = append(facts, c.routerFacts(line.page, g)...)
	case e == nil:
	case g.Code == control.AlarmStandbyBlocked:
		facts = c.standbyFacts(&e.Service, g)
	default:
		if alarm.IsOutage(g.Code) && len(e.Service.Failures()) > 0 {
			facts = c.portFacts(line.page, &e.Service) // They include the symptom and the ports.
		}
		facts = slices.Concat(facts, c.nodeFacts(e, g), c.checkFacts(line.page, g))
	}
	return c.joinFacts(facts)
}

// joinFacts lists the first few facts, without repeats, and counts the rest.
func (c catalogue) joinFacts(facts []string) string {
	var distinct []string
	for _, fact := range facts {
		if fact != "" && !slices.Contains(distinct, fact) {
			distinct = append(distinct, fact)
		}
	}
	if more := len(distinct) - maxFacts; more > 0 {
		distinct = append(distinct[:maxFacts], c.format("page.more", more))
	}
	return strings.Join(distinct, c.format("page.then", "", ""))
}

// portFacts says at which ports a service's clients fail, and what shows that.
func (c catalogue) portFacts(v *view, s *control.Service) (facts []string) {
	for _, r := range v.evidenceRows(s) {
		for _, each := range r.Cells {
			if each.Fails() {
				facts = append(facts, c.describePort(each.Evidence, true))
			}
		}
	}
	return facts
}

// describePort returns the evidence for one port, after the port's name and the clients' site.
func (c catalogue) describePort(e control.Evidence, withAddress bool) string {
	var words []string
	if withAddress {
		words = append(words, portName(e.VIP, e.Port, e.UDP))
	}
	if e.Site != "" {
		words = append(words, c.format("page.from-site", e.Site))
	}
	return strings.TrimSpace(strings.Join(append(words, c.describeEvidence(e)), " "))
}

// nodeFacts says why the nodes that an alarm is about are of no use to its service.
func (c catalogue) nodeFacts(e *control.Explanation, g *control.AlarmGroup) []string {
	nodesWith := map[string][]string{}
	var reasons []string
	for _, candidate := range e.Decision.Candidates {
		isNamed := len(g.Nodes) == 0 || slices.Contains(g.Nodes, candidate.Node)
		if !isNamed || (candidate.Alive && candidate.Fitness == services.Ready) {
			continue
		}
		reason := c.label("reason", candidate.Reason.Code)
		if nodesWith[reason] == nil {
			reasons = append(reasons, reason)
		}
		nodesWith[reason] = append(nodesWith[reason], candidate.Node)
	}
	for i, reason := range reasons {
		reasons[i] = c.format("page.because", c.listNames(slices.Values(nodesWith[reason])), reason)
	}
	return reasons
}

// checkFacts names the health checks of an alarm's service that are down on its nodes.
func (c catalogue) checkFacts(v *view, g *control.AlarmGroup) (facts []string) {
	for _, h := range v.Reports {
		for _, check := range h.Checks[g.Service] {
			if check.State == checks.Down && (len(g.Nodes) == 0 || slices.Contains(g.Nodes, h.Node)) {
				cause := cmp.Or(c.lookup("cause", check.Last.Cause), c.label("state", check.State))
				facts = append(facts, c.format("fact.check", check.ID, cause))
			}
		}
	}
	return facts
}

func (c catalogue) standbyFacts(s *control.Service, g *control.AlarmGroup) (facts []string) {
	for i := range s.Readiness {
		if r := &s.Readiness[i]; slices.Contains(g.Nodes, r.Node) {
			facts = append(facts, c.describeReadiness(r))
		}
	}
	return facts
}

func (c catalogue) routerFacts(v *view, g *control.AlarmGroup) (facts []string) {
	for _, h := range v.Reports {
		for _, r := range h.Routers {
			if r.Name == g.Router && slices.Contains(g.Nodes, h.Node) {
				facts = append(facts, c.lookup("session", r.Cause))
			}
		}
	}
	return facts
}

func (c catalogue) serverFacts(v *view, g *control.AlarmGroup) (facts []string) {
	for i := range v.allServers {
		s := &v.allServers[i]
		for _, at := range s.Nodes {
			if why := c.serverWhy(at.Why); why != "" && s.Title() == g.What && slices.Contains(g.Nodes, at.Node) {
				facts = append(facts, c.format("page.because", s.Address, why))
			}
		}
	}
	return facts
}

// serverWhy translates why HAProxy finds a server down, or returns "". That reason has no code, so its English text is the key.
// A key may have %v in place of a status or a name.
func (c catalogue) serverWhy(english string) string {
	for key, text := range c {
		pattern, isReason := strings.CutPrefix(key, "server-why.")
		before, after, hasValue := strings.Cut(pattern, "%v")
		switch {
		case !isReason:
		case pattern == english:
			return text
		case hasValue && strings.HasPrefix(english, before) && strings.HasSuffix(english, after):
			return fmt.Sprintf(text, strings.TrimSuffix(strings.TrimPrefix(english, before), after))
		}
	}
	return ""
}

// describeReadiness says what the standby probes have found at a node.
func (c catalogue) describeReadiness(r *control.Readiness) string {
	if c.isEnglish() {
		return r.Detail
	}
	finding := c.label("finding", cmp.Or(r.Reason, string(cluster.StandbyAccepts)))
	var ports []string
	for _, port := range r.Ports {
		if r.State != control.StandbyReady && port.State == r.State && port.Reason == r.Reason {
			ports = append(ports, portName(port.VIP, port.Port, port.UDP))
		}
	}
	if ports == nil {
		return finding
	}
	return c.format("page.because", c.listNames(slices.Values(ports)), finding)
}

// describeCell returns the tooltip of a cell in the map, which says why the node has its role.
func (c catalogue) describeCell(of cell) string {
	switch {
	case c.isEnglish():
		return of.Why
	case of.Handover != "":
		return c.label("state", of.Handover)
	case c.lookup("remedy", of.Reason) != "":
		remedy := c.format("page.because", c["page.remedy"], c.lookup("remedy", of.Reason))
		return c.format("page.then", c.lookup("because", of.Reason), remedy)
	default:
		return c.lookup("because", of.Reason)
	}
}

// describeFinding says why some services are not up. It gives an address only for a single service, because each has its own.
func (c catalogue) describeFinding(f finding) string {
	if c.isEnglish() {
		return f.Summary
	}
	facts := []string{c.lookup("weakness", f.Weakness)}
	if f.Evidence.Basis != "" {
		facts = append(facts, c.describePort(f.Evidence, len(f.Services) == 1))
	}
	return cmp.Or(c.joinFacts(facts), c["page.lacks-redundancy"])
}
