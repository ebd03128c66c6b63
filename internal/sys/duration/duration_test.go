package duration

import (
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	for text, hours := range map[string]time.Duration{"1d": 24, "1.5d": 36, "2d12h": 60, "-1d1h": -25, "0d": 0, "120m": 2} {
		if got, err := Parse(text); err != nil || got != hours*time.Hour {
			t.Errorf("%s: got %v, %v; want %v", text, got, err, hours*time.Hour)
		}
	}
	for _, text := range []string{"", "d", "1d2", "1d1d", "1d-1h", "1..d", "106752d", "106751d24h"} {
		if got, err := Parse(text); err == nil {
			t.Errorf("%q is accepted as %v", text, got)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("1d12h")
	f.Add("1m30s")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Parse(text)
		if want, stdErr := time.ParseDuration(text); stdErr == nil && (err != nil || got != want) {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
		if got < 0 && text[0] != '-' {
			t.Errorf("%q overflows to %v", text, got)
		}
	})
}
