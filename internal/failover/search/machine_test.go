package search

import (
	"encoding/json"
	"net/netip"
	"testing"
	"time"
)

func TestStoredStepDownOpens(t *testing.T) {
	at := time.Date(2026, time.December, 1, 8, 0, 0, 0, time.UTC)
	for stored, want := range map[string]StepDown{
		`{"reason":"lost","at":"2026-12-01T08:00:00Z","arrived":true}`: {Reason: "lost", At: at, Arrived: true},
		`{"reason":"lost","at":"2026-12-01T08:00:00Z","vip":"2001:db8::1/128"}`: {
			Reason: "lost", At: at, VIP: netip.MustParsePrefix("2001:db8::1/128"),
		},
	} {
		var got StepDown
		if err := json.Unmarshal([]byte(stored), &got); err != nil || got != want {
			t.Errorf("%s opens as %+v (%v), want %+v", stored, got, err, want)
		}
		if written, err := json.Marshal(want); err != nil || string(written) != stored {
			t.Errorf("%+v is written as %s (%v), want %s", want, written, err, stored)
		}
	}
}
