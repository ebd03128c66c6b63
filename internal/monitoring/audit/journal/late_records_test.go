package journal

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

// threeNodes starts a, b and c at second 0, and has a serve the clients.
func threeNodes(more ...[]Record) []Record {
	records := []Record{posRecord(0, "a", "route", "announced")}
	for _, node := range []string{"a", "b", "c"} {
		records = slices.Insert(records, 0, nodeRecord(0, node, "daemon", node, control.Started))
		records = append(records, stateRecord(0, node, control.FoundServed))
	}
	return append(records, slices.Concat(more...)...)
}

func seesFailure(from, to int, node string) []Record {
	return []Record{stateRecord(from, node, control.FoundFailing), stateRecord(to, node, control.FoundServed)}
}

func declaresDead(at int, node, peer string) Record {
	r := nodeRecord(at, node, "node", peer, "dead")
	r.LastGood = second(at - 1)
	r.Detail = "stopped responding"
	return r
}

func TestOutageEndsWhenClientsAreServedAgain(t *testing.T) {
	stall := nodeRecord(49, "c", "daemon", "c", control.StoodStill)
	stall.Detail = "14s"
	writtenLate := seesFailure(30, 50, "c")
	writtenLate[0].Time = second(45)
	partition := []Record{declaresDead(29, "b", "c"), nodeRecord(49, "b", "node", "c", "alive")}
	for name, c := range map[string]struct {
		records []Record
		want    string
	}{
		"a slow node's state":        {threeNodes(seesFailure(30, 37, "b"), seesFailure(30, 50, "c")), "[30-37]"},
		"its beginning is late too":  {threeNodes(seesFailure(30, 37, "b"), writtenLate), "[30-37]"},
		"a slow node's probes":       {threeNodes(seesFailure(30, 37, "b"), probesLost(30, 50, "c")), "[30-37]"},
		"a node has stood still":     {threeNodes(probesLost(30, 37, "b"), seesFailure(30, 50, "c"), []Record{stall}), "[30-37]"},
		"it fails after the stall":   {threeNodes(seesFailure(30, 70, "c"), []Record{stall}), "[30-70]"},
		"the other site recovers":    {threeNodes(seesFailure(30, 37, "b"), seesFailure(30, 50, "c"), partition), "[30-50]"},
		"the recovery does not last": {threeNodes(seesFailure(30, 37, "b"), seesFailure(47, 50, "b"), seesFailure(30, 50, "c")), "[30-50]"},
		"a late end of an earlier outage": {
			threeNodes(seesFailure(10, 20, "a"), seesFailure(10, 41, "c"), seesFailure(40, 50, "b")), "[10-20 40-50]",
		},
	} {
		available := AvailabilityOf(slices.Clone(c.records), second(0), second(100))[0]
		reader, err := NewReader(writeRecords(t, c.records), Query{History: true, Service: "pos", From: second(0)})
		must(t, err)
		history, err := reader.History(second(100))
		reader.Close()
		must(t, err)
		var spans []string
		var shown []Outage
		for _, p := range available.Outages {
			spans = append(spans, fmt.Sprintf("%.0f-%.0f", p.From.Sub(second(0)).Seconds(), p.To.Sub(second(0)).Seconds()))
			shown = append(shown, Outage{Service: "pos", Node: p.Node, LastGood: p.From, Restored: p.To, Seconds: p.Seconds, Cause: p.Cause})
		}
		if got := fmt.Sprint(spans); got != c.want || available.UnknownSeconds > 0 {
			t.Errorf("%s: the outages are %s, want %s; %v s are unknown", name, got, c.want, available.UnknownSeconds)
		}
		if diff := cmp.Diff(shown, history.Outages); diff != "" {
			t.Errorf("%s: the history differs from the availability report:\n%s", name, diff)
		}
	}
}

// Node a is cut off at second 30. It takes its successor for dead, and withdraws when its link has returned.
func TestLostLinkIsNeitherPlannedNorTheSuccessorsFault(t *testing.T) {
	hold := posRecord(61, "a", "service", "hold")
	hold.Code = "handover"
	withdraw := posRecord(63, "a", "service", "withdraw")
	withdraw.Code = "better-node"
	a := AvailabilityOf(threeNodes(probesLost(30, 34, "c"), []Record{
		posRecord(31, "b", "route", "announced"), declaresDead(32, "a", "b"), declaresDead(33, "b", "a"),
		nodeRecord(60, "a", "node", "b", "alive"), nodeRecord(60, "b", "node", "a", "alive"),
		hold, withdraw, posRecord(63, "a", "route", "withdrawn"),
	}), second(0), second(100))[0]
	if diff := cmp.Diff([]string{"outage 30-34 at a: a stopped responding"}, describe(a)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if len(a.Moves)+len(a.UnplannedMoves) > 0 {
		t.Errorf("the outage is also listed as a move: %+v, %+v", a.Moves, a.UnplannedMoves)
	}
}
