package beat

import (
	"testing"
	"time"
)

func TestCostIgnoresStalls(t *testing.T) {
	for name, tt := range map[string]struct {
		runs []time.Duration
		want time.Duration
	}{
		"no run":             {nil, 0},
		"a stall at first":   {[]time.Duration{900}, 0},
		"two stalls":         {[]time.Duration{2, 2, 2, 900, 400}, 2},
		"the work has grown": {[]time.Duration{2, 2, 500, 400, 450}, 400},
		"it is cheap again":  {[]time.Duration{500, 400, 450, 2}, 2},
	} {
		var cost Cost
		for _, took := range tt.runs {
			cost.Record(took)
		}
		if got := cost.Estimate(); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
