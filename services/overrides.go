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
	pinned            uint64
	frozen            uint64 // logical time of the freeze; 0 if none
	drains            []Intent
	shift             Intent // the latest; zero if none
}

func (d *decider) overridesFor(service string) overrides {
	var w overrides
	var thawed uint64
	for _, i := range d.in.Intents {
		switch {
		case i.Service != "" && i.Service != service:
		case i.Kind == Drain && i.Service != "" && i.Node == "":
			w.drainedEverywhere = true
		case i.Kind == Drain:
			w.drains = append(w.drains, i)
		case i.Kind == Pin && i.From != "":
			w.siteSwitches = append(w.siteSwitches, i)
		case i.Kind == Pin && i.Clock > w.pinned:
			w.pin = i.Node
			w.pinSite = i.Site
			w.pinned = i.Clock
		case i.Kind == Shift && i.Clock > w.shift.Clock:
			w.shift = i
		case i.Kind == Freeze:
			w.frozen = max(w.frozen, i.Clock)
		case i.Kind == Failback:
			thawed = max(thawed, i.Clock)
		}
	}
	slices.SortStableFunc(w.siteSwitches, func(a, b Intent) int { return cmp.Compare(a.Clock, b.Clock) })
	if thawed > w.frozen {
		w.frozen = 0
	}
	return w
}

// drainClock returns the logical time of the node's latest drain, or 0.
func (w overrides) drainClock(node, site string) uint64 {
	var last uint64
	for _, i := range w.drains {
		if (i.Node == node && node != "") || (i.Site == site && site != "") {
			last = max(last, i.Clock)
		}
	}
	return last
}

// apply adjusts a candidate for drains, pins and freezes.
func (w overrides) apply(c *Candidate) {
	drained := w.drainClock(c.Node, c.Site)
	c.frozen = w.frozen > drained && c.state.Announcing && c.state.Exported && c.Fitness >= Trial
	pinned := w.pin == c.Node && w.pin != "" && w.pinned > drained
	switch {
	case w.drainedEverywhere && c.Usable():
		c.limit(Out, Reason{CodeDrained, "the service is drained on every node"})
		return
	case drained > 0 && !c.frozen && !pinned:
		c.drained = true
		c.limit(Drained, Reason{CodeDrained, "drained by an operator"})
	}
	if c.frozen {
		c.overrideClock = w.frozen
	}
	if w.pinSite != "" {
		c.pinToSite(w.pinSite, w.pinned)
	}
	if pinned && c.Fitness >= Trial {
		c.overrideClock = max(c.overrideClock, w.pinned)
		c.Reason = Reason{CodePinned, "pinned to this node"}.and(c.Reason.Evidence)
	}
}
