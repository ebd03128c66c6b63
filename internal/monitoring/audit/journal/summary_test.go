package journal

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/services"
)

func TestSummaryHasWholeOutagesAndTheTimeWithoutRecords(t *testing.T) {
	records := slices.Concat(
		[]Record{nodeRecord(10, "a", "daemon", "a", control.Started), posRecord(10, "a", "route", "announced")},
		[]Record{stateRecord(10, "a", control.FoundServed)}, probesLost(30, 40, "a"),
		[]Record{nodeRecord(50, "a", "daemon", "a", "stopping"), nodeRecord(70, "a", "daemon", "a", control.Started)},
	)
	summary := Summarise(records, second(35), second(100))
	if len(summary.Outages) == 0 || summary.Outages[0].Seconds != 10 || !summary.Outages[0].Restored.Equal(second(40)) {
		t.Errorf("the outages are %+v, want one from second 30 to 40", summary.Outages)
	}
	want := []Period{{From: second(50), To: second(70)}}
	sameTimes := cmp.Comparer(func(a, b Period) bool { return a.From.Equal(b.From) && a.To.Equal(b.To) })
	if diff := cmp.Diff(want, summary.Unobserved, sameTimes); diff != "" {
		t.Errorf("the time without records (-want +got):\n%s", diff)
	}
}

func TestSummarySaysWhyAHealthyNodeHandedOver(t *testing.T) {
	verdict := func(at int, node, what string, code services.Code) Record {
		r := posRecord(at, node, "service", what)
		r.Code = string(code)
		return r
	}
	for want, before := range map[Motive]Record{
		MotiveFailback: verdict(20, "a", "announce", services.CodeChosen),
		MotivePin:      verdict(20, "a", "announce", services.CodePinned),
		MotiveShift:    posRecord(19, "a", "intent", "shift set"),
		MotiveReload:   nodeRecord(19, "a", "daemon", "a", "reloaded"),
	} {
		records := []Record{
			posRecord(0, "b", "route", "announced"), before, posRecord(20, "a", "route", "announced"),
			verdict(20, "b", "hold", services.CodeHandover), verdict(22, "b", "withdraw", services.CodeBetterNode),
		}
		got := Summarise(records, second(0), second(100)).Handovers
		if diff := cmp.Diff([]Handover{{Service: "pos", Node: "b", Withdrawn: second(22), Motive: want}}, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
