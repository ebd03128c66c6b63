package policy

import (
	"net/netip"
	"testing"
)

// A resolver that serves 16,384 networks asks once for each scope, so a small share must not cost a query for each network.
func TestScopesAreAsWideAsTheAnswerAllows(t *testing.T) {
	const count = 1 << 14
	for _, tt := range []struct {
		name   string
		change func(*Name)
		most   int
	}{
		{"no share", func(*Name) {}, 1},
		{"trickle of 1%", func(n *Name) { n.Trickle = 1 }, count / 12},
		{"shift of 99%", func(n *Name) { n.Shift = &Shift{To: "sh", Percent: 99} }, count / 12},
		{"weights of 99 to 1", func(n *Name) {
			n.Active = ""
			n.Answers[0].Weight = 99
		}, count / 5},
	} {
		table, name := twoSites()
		name.Active = "bj"
		name.Answers = []Answer{{Address: network(1), Site: "bj", Weight: 1}, {Address: network(2), Site: "sh", Weight: 1}}
		tt.change(name)
		p := compile(t, table)
		queries := 0
		var scope netip.Prefix
		var cached Answer
		for i := range count {
			r, _ := p.Resolve(mainName, IPv4, network(i), nil)
			if !scope.Contains(network(i)) {
				queries++
				scope = netip.PrefixFrom(network(i), r.Scope)
				cached = r.Answer
			}
			if unscoped, _ := p.ResolveRanked(mainName, IPv4, network(i), nil, nil); cached != r.Answer || unscoped.Answer != r.Answer {
				t.Fatalf("%s: %s gets %v, but %v from the cache of %s, and %v as a resolver", tt.name, network(i), r.Answer, cached, scope, unscoped)
			}
		}
		if t.Logf("%s: %d queries", tt.name, queries); queries > tt.most {
			t.Errorf("%s: want at most %d", tt.name, tt.most)
		}
	}
}

func TestSilentSiteRanksBetweenDrainedAndDown(t *testing.T) {
	silent := Health{State: Down, OutOfContact: true}
	for _, tt := range []struct {
		bj      State
		site    string
		guesses bool
	}{{Normal, "bj", false}, {Drained, "bj", false}, {Down, "sh", true}} {
		table, name := twoSites()
		name.Active = "bj"
		name.Sites["bj"] = Health{State: tt.bj}
		name.Sites["sh"] = silent
		p := compile(t, table)
		r, _ := p.Resolve(mainName, IPv4, network(0), nil)
		if r.Site != tt.site || (r.Reason == ReasonOutOfContact) != tt.guesses || p.OnlyGuesses(&table.Zones[0]) != tt.guesses {
			t.Errorf("bj is %s: %+v, want %s", tt.bj, r, tt.site)
		}
	}
}
