package cli

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

func TestEveryWaitReportsOutages(t *testing.T) {
	outage := control.ServiceOutage{Service: "atm", From: time.Unix(1_700_000_000, 0), Seconds: 5.04, Cause: "a lost its routers"}
	ofNewService := control.ServiceOutage{Service: "added", Seconds: 9}
	line := "\noutage: atm, for 5s from " + timestamp(outage.From) + ": a lost its routers\n"
	commands := []string{"drain node:a", "undrain node:a", "switch atm --to b", "switch atm --auto", "failback atm", "reload"}
	for _, outages := range [][]control.ServiceOutage{{}, {outage}} {
		asText := serving(t, &fakePair{outages: append([]control.ServiceOutage{ofNewService}, outages...)})
		asJSON := serving(t, &fakePair{outages: outages})
		for _, command := range commands {
			var out, errs bytes.Buffer
			status := run(strings.Fields(command+" --wait 1ms --socket "+asText), &out, &errs)
			text := out.String()
			isReported := strings.Contains(text, line) && strings.HasSuffix(text, "; but clients failed meanwhile, for up to 5s\n")
			if status != 0 || isReported != (len(outages) > 0) || strings.Count(text, "outage:") != len(outages) || errs.Len() > 0 {
				t.Errorf("%s with %d outages: status %d\n%s%s", command, len(outages), status, text, &errs)
			}
			out.Reset()
			run(strings.Fields(command+" --wait 1ms -o json --socket "+asJSON), &out, &errs)
			var report CommandReport
			if err := json.Unmarshal(out.Bytes(), &report); err != nil || !report.Succeeded || !cmp.Equal(outages, report.Outages) {
				t.Errorf("%s -o json: %v\n%s", command, err, &out)
			}
		}
	}
}
