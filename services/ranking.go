package services

import "strings"

// ranking assigns the ranks of one election group, best candidate first.
//
// A node that retries after a handover timeout will probably fail again. Until a router has received its route, it takes
// no rank from the others and displaces no active node, so a failed retry changes no route.
type ranking struct {
	want    int // how many announcers the service asks for
	elected int
	retries int // how many of the elected nodes are retrying
}

// hasRoomFor reports that another node can be elected. The nodes that are retrying take no room from one that announces
// already.
func (r *ranking) hasRoomFor(c *Candidate) bool {
	if c.Holds && !c.retries() {
		return r.elected-r.retries < r.want
	}
	return r.elected < r.want
}

func (r *ranking) elect(c *Candidate) {
	c.Chosen = true
	c.Rank = r.elected - r.retries
	r.elected++
	if c.retries() {
		r.retries++
	}
}

// describeWinners tells a node that was not elected which of the better candidates were. A winner is called active only if
// it announces: it may still be waiting to take over, or may see the cluster differently and not have elected itself.
func describeWinners(better []Candidate) string {
	var active, waiting []string
	for _, c := range better {
		switch {
		case c.Chosen && c.Holds:
			active = append(active, c.Node)
		case c.Chosen:
			waiting = append(waiting, c.Node)
		}
	}
	switch {
	case len(active) > 0 && len(waiting) > 0:
		return describeAs(active, "active") + ", and " + describeAs(waiting, "elected")
	case len(active) > 0:
		return describeAs(active, "active")
	case len(waiting) > 0:
		return describeAs(waiting, "elected")
	default:
		return "no node is elected"
	}
}

// describeAs returns a clause such as "a1 is active" or "a1, a2 are active".
func describeAs(nodes []string, state string) string {
	if len(nodes) == 1 {
		return nodes[0] + " is " + state
	}
	return strings.Join(nodes, ", ") + " are " + state
}

// retries reports that the node is trying again after a handover timeout. That excludes a last resort and the nodes of a
// traffic shift, which have their own rules.
func (c *Candidate) retries() bool { return c.state.Retrying && c.Fitness >= Trial && c.Share == 0 }

// IsRetrying reports that the node is elected again after a handover timeout, and that no router has received its route yet.
func (c Candidate) IsRetrying() bool { return c.Chosen && c.retries() }
