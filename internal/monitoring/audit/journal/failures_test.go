package journal

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/services"
)

// Node a is active. Whatever fails was last good at second 5, and is detected at second 10.
func TestFailureOfANodeRunsFromItsLastGoodSign(t *testing.T) {
	failed := func(node, verdict string) Record {
		r := posRecord(10, node, "service", verdict)
		r.LastGood = second(5)
		return r
	}
	dead := Record{Time: second(10), Node: "b", Kind: "node", Subject: "a", What: "dead", LastGood: second(5)}
	takeover := func(at int) Record { return posRecord(at, "b", "route", "announced") }
	withdrawn := posRecord(12, "a", "route", "withdrawn")
	noRouter := func(at int) Record {
		r := posRecord(at, "a", "service", "withdraw")
		r.Code = string(services.CodeNoRouter)
		return r
	}
	handedOver := posRecord(4, "a", "service", "withdraw")
	handedOver.Code = string(services.CodeBetterNode)
	until := func(end time.Time) []Period {
		return []Period{{Node: "a", From: second(5), To: end}}
	}
	for name, tt := range map[string]struct {
		records []Record
		want    []Period
	}{
		"failover":        {[]Record{failed("a", "withdraw"), takeover(11), withdrawn}, until(second(11))},
		"no route gap":    {[]Record{failed("a", "hold"), failed("a", "withdraw"), takeover(11)}, until(second(11))},
		"no standby":      {[]Record{failed("a", "withdraw"), withdrawn}, until(time.Time{})},
		"failed standby":  {[]Record{failed("a", "withdraw"), failed("b", "announce"), takeover(11), withdrawn}, until(time.Time{})},
		"route kept":      {[]Record{failed("a", "announce"), posRecord(20, "a", "service", "announce")}, until(second(20))},
		"active-active":   {[]Record{takeover(2), failed("a", "withdraw"), withdrawn}, until(second(12))},
		"crash":           {[]Record{dead, takeover(11), posRecord(30, "a", "daemon", control.Started)}, until(second(11))},
		"early takeover":  {[]Record{takeover(7), dead}, until(second(7))},
		"gossip lost":     {[]Record{dead, posRecord(11, "a", "node", "alive")}, nil},
		"site lost":       {[]Record{dead, noRouter(10), takeover(10)}, until(second(10))},
		"routers first":   {[]Record{noRouter(9), dead, takeover(10), posRecord(30, "a", "node", "alive")}, until(second(10))},
		"routers later":   {[]Record{dead, takeover(10), noRouter(30)}, nil},
		"not replaced":    {[]Record{dead, noRouter(10)}, nil},
		"drain":           {[]Record{takeover(7), posRecord(10, "a", "service", "withdraw"), withdrawn}, nil},
		"only b has died": {[]Record{failed("b", "withdraw")}, nil},

		// Node a fails between its decision to withdraw and the read-back.
		"crash after a handover":         {[]Record{takeover(2), handedOver, dead}, nil},
		"failed check after a handover":  {[]Record{takeover(2), handedOver, failed("a", "withdraw"), withdrawn}, nil},
		"cut off after a handover":       {[]Record{takeover(2), handedOver, noRouter(9), dead}, nil},
		"crash after an undone handover": {[]Record{takeover(2), handedOver, posRecord(5, "a", "service", "hold"), dead}, until(second(10))},
		"active-active, cut off":         {[]Record{takeover(2), noRouter(9), dead}, until(second(10))},
	} {
		routes := newRouteHistory(time.Time{})
		for _, r := range slices.Insert(tt.records, 0, posRecord(1, "a", "route", "announced")) {
			routes.take(&r)
		}
		var got []Period
		for _, failure := range routes.failures {
			if !routes.isDisproved(failure) {
				got = append(got, Period{Node: failure.node, From: failure.lastGood, To: failure.replaced})
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestRouteEndsAtTheDecisionToWithdraw(t *testing.T) {
	want := []control.Held{
		{Service: "pos", Node: "a", From: second(1), To: second(4)},
		{Service: "pos", From: second(4)},
	}
	for name, last := range map[string]Record{
		"read-back": posRecord(10, "a", "route", "withdrawn"),
		"death":     nodeRecord(10, "b", "node", "a", "dead"),
		"restart":   nodeRecord(10, "a", "daemon", "a", control.Started),
	} {
		records := []Record{posRecord(1, "a", "route", "announced"), posRecord(4, "a", "service", "withdraw"), last}
		if diff := cmp.Diff(want, Holders(records, time.Time{}, nil)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
