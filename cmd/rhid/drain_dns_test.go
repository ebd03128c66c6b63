package main

import (
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/gslb"
)

func TestDrainWarnsOfCachedDNSAnswers(t *testing.T) {
	for state, want := range map[gslb.State]string{gslb.Normal: "", gslb.Drained: " once cached DNS answers have expired (TTL 30s)"} {
		dns := &control.DNS{Names: []control.DNSName{{TTL: 30, Sites: []control.DNSSite{{State: state}}}}}
		if got := cachedAnswersCaveat(dns); got != want {
			t.Errorf("%s: got %q, want %q", state, got, want)
		}
	}
}
