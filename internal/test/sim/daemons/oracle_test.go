package daemons

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
)

// word is what an operator said, and until when it holds.
type word struct {
	control.Intent
	until time.Time // zero for ever
}

// command says a word on the first host that is on, and keeps it as the truth if it
// is taken. Where hosts do not hear each other it is said on each, for one that alone
// knows it may die.
func (w *world) command(i control.Intent) {
	var to []string
	w.change(func() {
		to = filter(w.names, func(n string) bool { return w.hosts[n].on && !w.hosts[n].stopping })
		if w.law.whole() {
			to = to[:min(1, len(to))]
		}
	})
	old := w.words
	words := filter(old, func(o word) bool { return o.Kind != i.Kind || o.Subject != i.Subject })
	if !i.Clear {
		x := word{Intent: i}
		if i.For > 0 {
			x.until = time.Now().Add(time.Duration(i.For))
		}
		words = append(words, x)
	}
	w.keep(words)
	if taken := filter(to, func(n string) bool { return w.intend(n, i) }); len(taken) == 0 {
		w.keep(old)
	}
	time.Sleep(time.Millisecond + w.shape.Delay) // who alone knows it may die before it has told the others
}

// keep takes words for what operators say.
func (w *world) keep(words []word) {
	drained := map[string]bool{}
	for _, o := range words {
		if name, ok := strings.CutPrefix(o.Subject, "service:"); ok && o.Kind == "drain" && !strings.Contains(name, "@") {
			drained[name] = true
		}
		if o.Kind == "drain" && o.Subject == groupSubject {
			for i := range w.shape.Services {
				drained[serviceName(i)] = true
			}
		}
	}
	w.words = words
	w.change(func() { w.law.drained = drained })
}

// filter returns those that pass, in a slice of its own.
func filter[T any](all []T, pass func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !pass(x) })
}

// inForce are the words that hold now.
func (w *world) inForce() []word {
	now := time.Now()
	return filter(w.words, func(o word) bool { return o.until.IsZero() || now.Before(o.until) })
}

// quiet is how long nothing may move in a world at rest.
const quiet = 6 * time.Second

// restless is more often than a host may change its route while nothing happens:
// it goes behind one that is refused and tried again, less and less often.
const restless = 8

// atRest holds what must be so once nothing happens any more.
func (w *world) atRest() {
	w.net.mu.Lock()
	whole, now := w.law.whole(), time.Now()
	for _, s := range w.shape.units() {
		if since := now.Sub(w.law.moved[s]); since < quiet {
			w.law.fail("%s moved %s before now, though nothing happens", s, since)
		}
	}
	for key, n := range w.law.changed {
		if n > restless {
			w.law.fail("%s changed its route of %s %d times in %s, though nothing happens", key[0], key[1], n, rest)
		}
	}
	w.net.mu.Unlock()
	if whole {
		w.agreed()
		w.checkDNSAtRest()
		w.noDrillRemains()
		w.nothingComesBack()
	}
}

// refusing says whether a host's routes do not get out, which is tried again and again.
// The caller holds the lock.
func (w *world) refusing() bool {
	return slices.ContainsFunc(w.names, func(n string) bool {
		return w.hosts[n].on && (w.net.mute[n] || slices.ContainsFunc(w.net.routers, func(r string) bool { return w.net.of(n, r).refuses }))
	})
}

// agreed holds that every host decides the same, and that the right hosts
// announce.
func (w *world) agreed() {
	wait := time.Duration(0)
	w.change(func() {
		if w.refusing() { // not every host begins and ends a try in the same instant
			wait = 3 * handover
		}
	})
	for wrong := w.disagree(); wrong != ""; wrong = w.disagree() {
		if wait <= 0 {
			w.change(func() { w.law.fail("%s", wrong) })
			break
		}
		time.Sleep(time.Second)
		wait -= time.Second
	}
	w.change(func() {
		for _, s := range w.shape.units() {
			w.right(s)
		}
		w.requireColocation()
	})
}

// disagree says which hosts choose others than the first does; empty for none.
func (w *world) disagree() string {
	for _, s := range w.shape.units() {
		first, from := "", ""
		for _, n := range w.names {
			h := w.hosts[n]
			if on, stopping := w.power(n); !on || stopping || h.file != w.file || !slices.Contains(h.file.orders[serviceOf(s)], n) {
				continue
			}
			e, err := h.daemon.Explain(context.Background(), s)
			w.must(err)
			var chosen []string
			for _, c := range e.Decision.Candidates {
				if c.Chosen {
					chosen = append(chosen, c.Node)
				}
			}
			text := strings.Join(chosen, " ")
			if from == "" {
				first, from = text, n
			} else if text != first {
				return fmt.Sprintf("%s chooses [%s] for %s, and %s chooses [%s]", from, first, s, n, text)
			}
		}
	}
	return ""
}

// right holds who announces a service at rest: no more and no fewer than asked,
// and none that cannot serve while one can. The caller holds the lock.
func (w *world) right(s string) {
	holders := w.net.holders(vipOf(s))
	var able []string
	for _, n := range w.names {
		if w.able(n, s) && (!w.shape.Quorum || w.law.majority(n)) {
			able = append(able, n)
		}
	}
	switch {
	case w.law.drained[serviceOf(s)]:
		if len(holders) > 0 {
			w.law.fail("%s is drained, and %v announce it", s, holders)
		}
		return
	case len(able) == 0:
		one := w.shape.Keep && !w.shape.Quorum // a minority keeps what it has
		for _, group := range w.groups() {
			if in := filter(holders, func(n string) bool { return slices.Contains(group, n) }); one && len(in) > 1 {
				w.law.fail("nobody can serve %s, and more than one of %v goes on: %v", s, group, in)
			}
		}
		sick := func(n string) bool { return w.hosts[n].sick[s] } // not only out of the order, where it goes on until another can
		if slices.ContainsFunc(holders, sick) && !w.shape.Keep && w.shape.Brake == 0 && !w.shape.Quorum {
			w.law.fail("nobody can serve %s, and %v announce it", s, holders)
		}
		return
	}
	for _, h := range holders {
		if !slices.Contains(able, h) && !w.shape.Quorum && w.hosts[h].on && !w.hosts[h].stopping && w.hosts[h].sick[s] && w.shape.Brake == 0 {
			w.law.fail("%s cannot serve %s and announces it at rest", h, s)
		}
	}
	if w.shape.Group != "" { // the members depend on each other: see requireColocation
		return
	}
	said, frozen := w.said(s)
	fit := filter(able, func(n string) bool { return said[n] != "drained" })
	if frozen || len(fit) == 0 { // nothing is gained by moving among those that are to leave
		return
	}
	for n, word := range said {
		switch holds := slices.Contains(holders, n); {
		case word == "drained" && holds:
			w.law.fail("%s is drained, others can serve %s, and it announces it at rest", n, s)
		case word == "pinned" && !holds && slices.Contains(able, n):
			w.law.fail("%s is pinned to %s, which can serve it and does not announce it", s, n)
		}
	}
	sick := slices.ContainsFunc(w.names, func(n string) bool { return w.hosts[n].sick[s] })
	if slices.ContainsFunc(w.names, func(n string) bool { return w.hosts[n].on && w.hosts[n].file != w.file }) {
		return // each decides by its own configuration
	}
	if w.shape.Brake > 0 && sick {
		return // it depends on how many services left before
	}
	ranked := w.net.ranked(vipOf(s))
	for _, group := range w.groups() {
		inside := func(n string) bool { return slices.Contains(group, n) }
		got, in := filter(ranked, inside), filter(fit, inside)
		if n := min(cmp.Or(w.shape.Announcers, len(group)), len(in)); len(got) != n {
			w.law.fail("%s should be announced by %d of %v, and is by %v", s, n, group, got)
		}
		want, ordered := w.expected(s, in, said, len(group))
		if !ordered || w.refusing() { // who is tried is first meanwhile, and the others come after it
			slices.Sort(want)
			slices.Sort(got)
		}
		if want != nil && !slices.Equal(want, got) {
			w.law.fail("%s should be announced by %v among %v, best first, and is by %v", s, want, group, got)
		}
	}
}

// groups are the hosts of each scope.
func (w *world) groups() [][]string {
	if !w.shape.PerSite {
		return [][]string{w.names}
	}
	bySite := map[string][]string{}
	for _, n := range w.names {
		bySite[w.shape.site(n)] = append(bySite[w.shape.site(n)], n)
	}
	return slices.Collect(maps.Values(bySite))
}

// said is what operators say of each host for a service, pinned or drained, the
// later word of two; and whether everything is frozen.
func (w *world) said(unit string) (of map[string]string, frozen bool) {
	of = map[string]string{}
	s := serviceOf(unit)
	for _, o := range w.inForce() {
		what, name, _ := strings.Cut(o.Subject, ":")
		for _, n := range w.names {
			switch {
			case o.Kind == "freeze":
				return nil, true
			case o.Kind == "pin" && name == s && o.Arg == n:
				of[n] = "pinned"
			case o.Kind == "drain" && (what == "node" && name == n || what == "site" && name == w.shape.site(n) || name == s+"@"+n):
				of[n] = "drained"
			}
		}
	}
	return of, false
}

// expected is who of the fit hosts of a group should announce a service at rest,
// worked out apart from the code under test; nil where it depends on what was
// before. ordered says that their ranks do not.
func (w *world) expected(unit string, fit []string, said map[string]string, size int) (want []string, ordered bool) {
	k := cmp.Or(w.shape.Announcers, size)
	if w.shape.Failback != "auto" && len(fit) > k { // whoever came first keeps it
		return nil, false
	}
	if w.shape.Damped || w.shape.Capacity > 0 && len(w.shape.units()) > 1 { // or how often a host failed, and the other services
		return nil, false
	}
	linked := filter(fit, func(n string) bool { return !w.hosts[n].sick[uplink] || said[n] == "pinned" })
	if len(linked) < len(fit) && len(linked) < k { // which of those without an uplink goes on depends on what was before
		return nil, false
	}
	fit = linked
	order := slices.Clone(w.file.orders[serviceOf(unit)])
	slices.SortStableFunc(order, func(a, b string) int {
		return cmp.Compare(strings.Count(said[b], "pinned"), strings.Count(said[a], "pinned"))
	})
	want = []string{}
	for _, n := range order {
		if slices.Contains(fit, n) && len(want) < k {
			want = append(want, n)
		}
	}
	return want, w.shape.Failback == "auto"
}

// nothingComesBack holds that no host obeys a word that was cleared or ran out.
func (w *world) nothingComesBack() {
	words := w.inForce()
	for _, n := range w.names {
		if on, stopping := w.power(n); !on || stopping {
			continue
		}
		st, err := w.hosts[n].daemon.Status(context.Background())
		w.must(err)
		for _, i := range st.Cluster.Intents {
			if i.Kind != "failback" && !slices.ContainsFunc(words, func(o word) bool { return o.Kind == i.Kind && o.Subject == i.Subject }) {
				w.change(func() { w.law.fail("%s obeys %s of %s, which nobody says any more", n, i.Kind, i.Subject) })
			}
		}
	}
}
