package services

import (
	"cmp"
	"slices"
)

// IntentKind is the type of an operator override.
type IntentKind uint8

// The kinds of operator override.
const (
	Drain    IntentKind = iota // takes a node, a site, a service, or a service on one node out of use
	Pin                        // prefers a node or a site for a service
	Freeze                     // prevents avoidable failovers
	Failback                   // ends hold-down, and suspends an earlier freeze while it is in force
	Shift                      // gives a node a percentage of a service's new connections
)

// Intent is an operator override that is in force.
type Intent struct {
	Kind    IntentKind
	Service string // empty for all services
	Node    string // target of a pin or a node drain
	Site    string // target of a site drain or a site pin
	Clock   uint64 // logical time, starting at 1

	Schedule Schedule // of a Shift
	From     string   // for the pin of a whole site, the site that the services leave
}

// overrides holds the operator overrides of one service. The later wins a conflict, but only an
// undrain ends a cluster-wide drain: a pin is merely a preference.
type overrides struct {
	drainedEverywhere bool     // the service is drained on every node
	pin               string   // pinned node
	pinSite           string   // pinned site, in place of a node
	siteSwitches      []Intent // pins of whole sites, oldest first
	pinned            uint64   // logical time of the pin; 0 if none
	frozen            uint64   // logical time of the freeze; 0 if none
	drains            []Intent
	shift             Intent // the latest shift; zero if none
}

func (d *decider) overridesFor(service string) overrides {
	var o overrides
	var lastFailback uint64
	for _, i := range d.in.Intents {
		if i.Service != "" && i.Service != service {
			continue
		}
		switch {
		case i.Kind == Drain && i.Service != "" && i.Node == "":
			o.drainedEverywhere = true
		case i.Kind == Drain:
			o.drains = append(o.drains, i)
		case i.Kind == Pin && i.From != "":
			o.siteSwitches = append(o.siteSwitches, i)
		case i.Kind == Pin && i.Clock > o.pinned:
			o.pin = i.Node
			o.pinSite = i.Site
			o.pinned = i.Clock
		case i.Kind == Shift && i.Clock > o.shift.Clock:
			o.shift = i
		case i.Kind == Freeze:
			o.frozen = max(o.frozen, i.Clock)
		case i.Kind == Failback:
			lastFailback = max(lastFailback, i.Clock)
		}
	}
	slices.SortStableFunc(o.siteSwitches, func(a, b Intent) int { return cmp.Compare(a.Clock, b.Clock) })
	if lastFailback > o.frozen { // A fail-back suspends an earlier freeze.
		o.frozen = 0
	}
	return o
}

// drainClock returns the logical time of the node's latest drain, or 0.
func (o overrides) drainClock(node, site string) uint64 {
	var last uint64
	for _, i := range o.drains {
		if (i.Node == node && node != "") || (i.Site == site && site != "") {
			last = max(last, i.Clock)
		}
	}
	return last
}

// apply adjusts a candidate for drains, pins and freezes.
func (o overrides) apply(c *Candidate) {
	drained := o.drainClock(c.Node, c.Site)
	c.frozen = o.frozen > drained && c.state.Announcing && c.state.Exported && c.Fitness >= Trial
	pinned := o.pin == c.Node && o.pin != "" && o.pinned > drained
	switch {
	case o.drainedEverywhere && c.Usable():
		c.limit(Out, Reason{Code: CodeDrained, Evidence: "the service is drained on every node"})
		return
	case drained > 0 && !c.frozen && !pinned:
		c.drained = true
		c.limit(Drained, Reason{Code: CodeDrained, Evidence: "drained by an operator"})
	}
	if c.frozen {
		c.overrideClock = o.frozen
	}
	if o.pinSite != "" {
		c.pinToSite(o.pinSite, o.pinned)
	}
	if pinned && c.Fitness >= Trial {
		c.overrideClock = max(c.overrideClock, o.pinned)
		c.Reason = Reason{Code: CodePinned, Evidence: "pinned to this node"}.and(c.Reason.Evidence)
	}
}
