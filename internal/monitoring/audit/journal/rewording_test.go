package journal

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/services"
)

// eventfulDay has a drain, a failed health check, and an outage whose end a stalled node records late.
func eventfulDay() []Record {
	verdict := func(at int, node, what string, code services.Code, finding string) Record {
		r := posRecord(at, node, "service", what)
		r.Code = string(code)
		r.Brief = finding
		r.Detail = finding + "; another node is active"
		return r
	}
	stall := nodeRecord(89, "c", "daemon", "c", control.StoodStill)
	stall.Onset = second(75)
	stall.Detail = "14s"
	return threeNodes([]Record{
		verdict(10, "a", "hold", services.CodeHandover, "announces until b has a route"),
		posRecord(11, "b", "route", "announced"),
		verdict(12, "a", "withdraw", services.CodeDrained, "drained by an operator"),
		posRecord(12, "a", "route", "withdrawn"),
		verdict(30, "b", "withdraw", services.CodeCheckDown, "connection refused"),
		posRecord(30, "b", "route", "withdrawn"),
		posRecord(33, "c", "route", "announced"),
		stall,
	}, seesFailure(70, 90, "c"))
}

func TestRewordingKeepsTheFactsOfTheReport(t *testing.T) {
	for name, change := range map[string]func(*Record){
		"as written": func(*Record) {},
		"reworded":   func(r *Record) { r.Detail = "1h; in other words, " + r.Detail },
		"of 0.7.0": func(r *Record) {
			r.Brief = ""
			if r.What == control.StoodStill {
				r.Onset = time.Time{}
			}
		},
	} {
		records := eventfulDay()
		for i := range records {
			change(&records[i])
		}
		report := AvailabilityOf(records, second(0), second(100))[0]
		var got []string
		for _, outage := range report.Outages {
			got = append(got, outage.To.Sub(outage.From).String())
		}
		got = append(got, report.Outages[0].Cause, report.Moves[0].Reason)
		want := []string{"3s", "5s", "the health check failed on b (connection refused)", "drained by an operator"}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
