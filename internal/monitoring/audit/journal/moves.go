package journal

import (
	"cmp"
	"slices"
	"time"

	"rhid/internal/sys/times"
	"rhid/services"
)

// reloadEffect is how long before a handover a new configuration counts as its reason.
const reloadEffect = 10 * time.Second

// Move is a handover: the old node kept its route until the new one had its own.
type Move struct {
	Time   time.Time `json:"time,omitzero"`
	From   string    `json:"from"`
	To     []string  `json:"to"`
	Reason string    `json:"reason"`
}

// Motive is why a healthy node has lost the election.
type Motive string

// The motives.
const (
	MotiveFailback    Motive = "fail-back"
	MotiveDrillReturn Motive = "drill-return"
	MotivePin         Motive = "pinned"
	MotiveShift       Motive = "shifted"
	MotiveReload      Motive = "reloaded"
)

// handovers finds the moves of one service in which a node kept its route until a successor had one.
type handovers struct {
	began   map[string]time.Time // by the node that is handing over
	pinned  string               // the node that last announced because of a pin
	shifted bool                 // an operator has begun a traffic shift since the last move
	drilled map[string]time.Time // the active nodes that a drill has failed, and when it was over; zero while it runs

	planned   []Move
	outranked []Handover // the planned moves for which the old node has recorded only that another one is better
	forced    []forcedMove
}

// forcedMove is a move that a fault of the old node has caused.
type forcedMove struct {
	Move
	faultAt time.Time
}

func (h *handovers) beginDrill(victim string) {
	if h.drilled == nil {
		h.drilled = map[string]time.Time{}
	}
	h.drilled[victim] = time.Time{}
}

func (h *handovers) endDrill(at time.Time) {
	for victim, end := range h.drilled {
		h.drilled[victim] = cmp.Or(end, at)
	}
}

// takeDrillReturn reports whether a move brings the service back to the victim of a drill. That happens once for each.
func (h *handovers) takeDrillReturn(move Move) bool {
	for _, node := range move.To {
		if end, isVictim := h.drilled[node]; isVictim && (end.IsZero() || move.Time.Before(end)) {
			delete(h.drilled, node)
			return true
		}
	}
	return false
}

// trackVerdict applies a node's decision to announce or to hold.
func (h *handovers) trackVerdict(r *Record) {
	if r.Code == string(services.CodePinned) {
		h.pinned = r.Node
	} else if h.pinned == r.Node {
		h.pinned = ""
	}
	handsOver := r.What == "hold" && r.Code == string(services.CodeHandover) && r.LastGood.IsZero()
	if !handsOver {
		delete(h.began, r.Node)
		return
	}
	if h.began == nil {
		h.began = map[string]time.Time{}
	}
	h.began[r.Node] = cmp.Or(h.began[r.Node], r.Time)
}

func (h *handovers) trackShift(r *Record) {
	switch r.What {
	case "shift set":
		h.shifted = true
	case "shift cleared":
		h.shifted = false
	}
}

// completeHandover applies the withdrawal of an active node.
func (l *ledger) completeHandover(r *Record) {
	h := &l.service(r.Service).handovers
	move := Move{Time: h.began[r.Node], From: r.Node, To: otherNodes(l.open[r.Service], r.Node)}
	delete(h.began, r.Node)
	if move.Time.IsZero() || len(move.To) == 0 {
		return
	}
	switch fault, found := l.faultBehind(move, r); {
	case !found && r.Code == string(services.CodeBetterNode):
		handover := Handover{Service: r.Service, Node: r.Node, Withdrawn: r.Time}
		handover.Motive, move.Reason = h.motiveOf(move, l.reloaded)
		h.planned = append(h.planned, move)
		h.outranked = append(h.outranked, handover)
	case !found:
		move.Reason = r.finding()
		h.planned = append(h.planned, move)
	case fault.code == services.CodeDrill:
		move.Reason = fault.text
		h.planned = append(h.planned, move)
	default:
		move.Reason = fault.text
		h.forced = append(h.forced, forcedMove{Move: move, faultAt: fault.at})
	}
	h.shifted = false
}

// faultBehind returns the fault of the old node that has forced a move, if there is one. r is that node's withdrawal.
func (l *ledger) faultBehind(move Move, r *Record) (fault cause, found bool) {
	switch services.Code(r.Code) {
	case services.CodeDrained, services.CodeStopping, services.CodeMaintenance, services.CodeNotInOrder:
		return cause{}, false
	case services.CodeDegraded, services.CodeOverloaded:
		return cause{at: move.Time, text: r.finding()}, true
	default:
	}
	faults := l.service(r.Service).faults
	// A node that has lost its link learns only afterwards that it was replaced, and is healthy again when it withdraws.
	announced := l.began[serviceAtNode{r.Service, move.From}]
	for _, successor := range move.To {
		takeover := l.began[serviceAtNode{r.Service, successor}]
		near := causesBetween(faults, times.Max(announced, takeover.Add(-causeDelay)), takeover.Add(diagnosisTime))
		if i := slices.IndexFunc(near, func(c cause) bool { return c.node == move.From }); i >= 0 && takeover.After(announced) {
			return near[i], true
		}
		// The successor has never withdrawn, so this move undoes a takeover from a node that seemed to have failed.
		near = causesBetween(faults, announced.Add(-causeDelay), announced.Add(causeDelay))
		if i := slices.IndexFunc(near, func(c cause) bool { return c.node == successor }); i >= 0 && takeover.Before(announced) {
			return cause{at: move.Time, text: withDetail("the end of a takeover", near[i].text)}, true
		}
	}
	for _, c := range causesBetween(faults, move.Time.Add(-time.Second), r.Time) {
		if c.node == move.From && !c.isHearsay() {
			return c, true
		}
	}
	return cause{}, false
}

// motiveOf says why a healthy node has lost the election. The node itself knows only that another one is better.
// Without a drill, an operator's command or a new configuration, only the fail-back policy takes a service from it.
func (h *handovers) motiveOf(move Move, reloaded time.Time) (motive Motive, reason string) {
	switch {
	case h.takeDrillReturn(move):
		return MotiveDrillReturn, "return at the end of a drill"
	case slices.Contains(move.To, h.pinned):
		return MotivePin, "an operator pinned it to " + h.pinned
	case h.shifted:
		return MotiveShift, "an operator shifted its traffic"
	case reloaded.After(move.Time.Add(-reloadEffect)):
		return MotiveReload, "the configuration was changed"
	default:
		return MotiveFailback, "fail-back to the preferred node"
	}
}

// plannedMoves returns the planned moves in a period, except those that an outage has forced.
func (h *handovers) plannedMoves(whole Period, outages periods) []Move {
	planned := []Move{}
	for _, move := range h.planned {
		if !outages.includes(move.Time) && whole.contains(move.Time) {
			planned = append(planned, move)
		}
	}
	return planned
}

// unplannedMoves returns the moves in a period that a fault has forced, unless the fault is listed as an outage.
func (h *handovers) unplannedMoves(whole Period, outages periods) (unplanned []Move) {
	for _, move := range h.forced {
		near := outages.overlapping(Period{From: move.faultAt.Add(-causeDelay), To: move.faultAt.Add(causeDelay)})
		if len(near) == 0 && whole.contains(move.Time) {
			unplanned = append(unplanned, move.Move)
		}
	}
	return unplanned
}
