package latency

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestOnlyANarrowAllowNeedsNoProof(t *testing.T) {
	for bits, want := range map[int]int{32: 1, 24: 1, 16: 0, 0: 0} {
		r := newTrackerRig()
		r.settings.Allow = []netip.Prefix{netip.PrefixFrom(resolver, bits).Masked()}
		challenges := r.query(resolver, false, 10)
		if listed := r.after(time.Second); len(listed) != want || challenges != 1-want {
			t.Errorf("/%d: listed %v after %d challenges", bits, listed, challenges)
		}
	}
}

// The DNS process sends challenges only if its plan allows them.
func TestExchangeAllowsChallenges(t *testing.T) {
	c := NewCoordinator("a", nil)
	challenges := false
	c.Exchange(t.Context(), defaults(), nil, nil, func(plan *Plan) { challenges = plan.Settings.Challenges })
	if !challenges {
		t.Error("the plan allows no challenges")
	}
}

func FuzzNonce(f *testing.F) {
	secret, now := SharedSecret([]byte("key")), time.Unix(1e9, 0)
	valid := secret.Nonce(resolver, now)
	f.Add(valid)
	f.Add(secret.Nonce(next, now))
	f.Add(secret.Nonce(resolver, now.Add(-2*time.Hour)))
	f.Fuzz(func(t *testing.T, nonce string) {
		if got := secret.IsNonceOf([]byte(nonce), resolver, now); got != strings.EqualFold(nonce, valid) {
			t.Errorf("%q is accepted: %v", nonce, got)
		}
	})
}
