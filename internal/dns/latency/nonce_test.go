package latency

import (
	"context"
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

func TestNoChallengeBesideAnOlderDNSProcess(t *testing.T) {
	for _, isCurrent := range []bool{false, true} {
		nodes := map[string]*Coordinator{}
		ask := func(_ context.Context, node, request string) ([]byte, error) { return nodes[node].Answer(request) }
		nodes["a"], nodes["b"] = NewCoordinator("a", ask), NewCoordinator("b", ask)
		settings := defaults()
		settings.Challenges = true
		challenges := false
		publish := func(plan *Plan) { challenges = challenges || plan.Settings.Challenges }
		for range 3 {
			nodes["a"].Exchange(t.Context(), settings, []string{"b"}, &Report{AnswersAliases: true}, publish)
			nodes["b"].Exchange(t.Context(), settings, []string{"a"}, &Report{AnswersAliases: isCurrent}, publish)
		}
		if challenges != isCurrent {
			t.Errorf("the process of b is current: %v; challenges: %v", isCurrent, challenges)
		}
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
