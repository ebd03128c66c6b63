package cli

import (
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/dns/policy"
)

func TestDrainWarnsOfCachedDNSAnswers(t *testing.T) {
	for state, want := range map[policy.State]string{policy.Normal: "", policy.Drained: " once cached DNS answers have expired (TTL 30s)"} {
		dns := &control.DNS{Names: []control.DNSName{{TTL: 30, Sites: []control.DNSSite{{State: state}}}}}
		if got := cachedAnswersCaveat(dns); got != want {
			t.Errorf("%s: got %q, want %q", state, got, want)
		}
	}
}
