package journal

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"rhid/services"
)

// reloadEffect is how long before a handover a new configuration counts as its reason.
const reloadEffect = 10 * time.Second

// Move is a planned handover.
type Move struct {
	Time   time.Time `json:"time,omitzero"`
	From   string    `json:"from"`
	To     []string  `json:"to"`
	Reason string    `json:"reason"`
}

// handovers finds the moves of one service in which a healthy node kept its route until a successor had one.
type handovers struct {
	began   map[string]time.Time // by the node that is handing over
	pinned  string               // the node that last announced because of a pin
	shifted bool                 // an operator has begun a traffic shift since the last move
	moves   []Move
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
func (s *serviceLedger) completeHandover(r *Record, successors []string, reloaded time.Time) {
	h := &s.handovers
	move := Move{Time: h.began[r.Node], From: r.Node, To: successors}
	delete(h.began, r.Node)
	if move.Time.IsZero() || len(move.To) == 0 {
		return
	}
	faults := causesBetween(s.faults, move.Time.Add(-time.Second), r.Time)
	ownFault := slices.IndexFunc(faults, func(c cause) bool { return c.node == r.Node })
	// A healthy node that loses the election knows only that another node is better. Without an operator's command or a
	// new configuration, only the fail-back policy takes a service from it.
	switch {
	case r.Code != string(services.CodeBetterNode) && ownFault >= 0:
		move.Reason = faults[ownFault].text
	case r.Code != string(services.CodeBetterNode):
		move.Reason, _, _ = strings.Cut(r.Detail, "; ")
	case slices.Contains(move.To, h.pinned):
		move.Reason = "an operator pinned it to " + h.pinned
	case h.shifted:
		move.Reason = "an operator shifted its traffic"
	case reloaded.After(move.Time.Add(-reloadEffect)):
		move.Reason = "the configuration was changed"
	default:
		move.Reason = "fail-back to the preferred node"
	}
	h.shifted = false
	h.moves = append(h.moves, move)
}

// plannedMoves returns the moves in a period, except those that an outage has forced.
func (s *serviceLedger) plannedMoves(whole Period, outages periods) []Move {
	planned := []Move{}
	for _, move := range s.handovers.moves {
		if !outages.includes(move.Time) && !move.Time.Before(whole.From) && move.Time.Before(whole.To) {
			planned = append(planned, move)
		}
	}
	return planned
}
