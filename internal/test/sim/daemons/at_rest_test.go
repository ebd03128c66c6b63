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
	"rhid/internal/test/sim"
)

// override is an operator override that a node has accepted, and its expiry.
type override struct {
	control.Intent
	until time.Time // zero for no expiry
}

// command gives an operator's command to the first node that runs, and records it if it is accepted.
// During a partition every node gets it, because the only one that knows it may die.
func (w *harness) command(i control.Intent) {
	var to []string
	w.Locked(func() {
		to = filter(w.names, func(n string) bool { return w.nodes[n].On && !w.nodes[n].Stopping })
		if w.unpartitioned() {
			to = to[:min(1, len(to))]
		}
	})
	old := w.overrides
	overrides := filter(old, func(o override) bool { return o.Kind != i.Kind || o.Subject != i.Subject })
	if !i.Clear {
		x := override{Intent: i}
		if i.For > 0 {
			x.until = time.Now().Add(time.Duration(i.For))
		}
		overrides = append(overrides, x)
	}
	w.setOverrides(overrides)
	if taken := filter(to, func(n string) bool { return w.intend(n, i) }); len(taken) == 0 {
		w.setOverrides(old)
	}
	time.Sleep(time.Millisecond + w.shape.Delay) // let it replicate, because the next step may kill the only node that has it
}

// setOverrides records the operator overrides, and tells the oracle which services they drain everywhere.
func (w *harness) setOverrides(overrides []override) {
	drained := map[string]bool{}
	for _, unit := range w.shape.units() {
		drained[unit] = slices.ContainsFunc(overrides, func(o override) bool {
			return o.Kind == "drain" && (o.Subject == "service:"+serviceOf(unit) || o.Subject == groupSubject)
		})
	}
	w.overrides = overrides
	w.Locked(func() { w.Drained = drained })
}

// filter returns a new slice of the elements that pass.
func filter[T any](all []T, pass func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !pass(x) })
}

// inForce returns the overrides that have not expired.
func (w *harness) inForce() []override {
	now := time.Now()
	return filter(w.overrides, func(o override) bool { return o.until.IsZero() || now.Before(o.until) })
}

// quiet is how long nothing may move in a world at rest.
const quiet = 6 * time.Second

// maxRouteChanges limits how often a node may change its route at rest. It is not zero, because a refused node is
// retried with back-off, which changes the others' ranks.
const maxRouteChanges = 8

// checkAtRest checks the invariants of a world that has converged.
func (w *harness) checkAtRest() {
	whole := false
	now := time.Now()
	w.Locked(func() {
		whole = w.unpartitioned()
		for _, s := range w.shape.units() {
			if since := now.Sub(w.routes.moved[s]); since < quiet {
				w.Violatef("%s moved %s before now, though nothing happens", s, since)
			}
		}
		for key, n := range w.routes.changed {
			if n > maxRouteChanges {
				w.Violatef("%s changed its route of %s %d times in %s, though nothing happens", key[0], key[1], n, rest)
			}
		}
	})
	if whole {
		w.checkAgreement()
		w.checkDNSAtRest()
		w.noDrillRemains()
		w.checkNoStaleOverrides()
	}
}

// refusing reports whether some node cannot export its routes, and is therefore retried repeatedly. The caller holds the lock.
func (w *harness) refusing() bool {
	return slices.ContainsFunc(w.Hosts, func(h *sim.Host) bool {
		return h.On && (h.SpeakerHangs || slices.ContainsFunc(h.Sessions, func(s sim.Session) bool { return s.Refuses }))
	})
}

// checkAgreement checks that all nodes elect the same nodes, and that the right ones announce.
func (w *harness) checkAgreement() {
	wait := time.Duration(0)
	w.Locked(func() {
		if w.refusing() { // the nodes do not begin and end a retry at the same instant
			wait = 3 * handover
		}
	})
	for wrong := w.disagreement(); wrong != ""; wrong = w.disagreement() {
		if wait <= 0 {
			w.Locked(func() { w.Violatef("%s", wrong) })
			break
		}
		time.Sleep(time.Second)
		wait -= time.Second
	}
	w.Locked(func() {
		for _, s := range w.shape.units() {
			w.checkAnnouncers(s)
		}
		w.requireColocation()
	})
}

// disagreement describes the first two nodes whose elections differ, or returns "".
func (w *harness) disagreement() string {
	for _, s := range w.shape.units() {
		first := ""
		from := ""
		for _, n := range w.names {
			h := w.nodes[n]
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
				first = text
				from = n
			} else if text != first {
				return fmt.Sprintf("%s chooses [%s] for %s, and %s chooses [%s]", from, first, s, n, text)
			}
		}
	}
	return ""
}

// checkAnnouncers checks that a service at rest has the configured number of announcers, and no failed one while
// another node can serve. The caller holds the lock.
func (w *harness) checkAnnouncers(s string) {
	holders := w.announcers(s)
	var able []string
	for _, n := range w.names {
		if w.able(n, s) {
			able = append(able, n)
		}
	}
	switch {
	case w.Drained[s]:
		if len(holders) > 0 {
			w.Violatef("%s is drained, and %v announce it", s, holders)
		}
		return
	case len(able) == 0:
		one := w.shape.Keep && !w.shape.Quorum // with quorum, a minority keeps its routes
		for _, group := range w.groups() {
			if in := filter(holders, func(n string) bool { return slices.Contains(group, n) }); one && len(in) > 1 {
				w.Violatef("nobody can serve %s, and more than one of %v goes on: %v", s, group, in)
			}
		}
		failed := func(n string) bool { return w.nodes[n].Failed[s] } // a node that is merely out of the order may announce until another can
		if slices.ContainsFunc(holders, failed) && !w.shape.Keep && w.shape.Brake == 0 && !w.shape.Quorum {
			w.Violatef("nobody can serve %s, and %v announce it", s, holders)
		}
		return
	}
	for _, h := range holders {
		if !slices.Contains(able, h) && !w.shape.Quorum && w.nodes[h].On && !w.nodes[h].Stopping && w.nodes[h].Failed[s] && w.shape.Brake == 0 {
			w.Violatef("%s cannot serve %s and announces it at rest", h, s)
		}
	}
	if w.shape.Group != "" { // the members depend on each other: see requireColocation
		return
	}
	overridden, frozen := w.overridden(s)
	fit := filter(able, func(n string) bool { return overridden[n] != "drained" })
	if frozen || len(fit) == 0 { // moving between drained nodes gains nothing
		return
	}
	for n, state := range overridden {
		switch holds := slices.Contains(holders, n); {
		case state == "drained" && holds:
			w.Violatef("%s is drained, others can serve %s, and it announces it at rest", n, s)
		case state == "pinned" && !holds && slices.Contains(able, n):
			w.Violatef("%s is pinned to %s, which can serve it and does not announce it", s, n)
		}
	}
	failed := slices.ContainsFunc(w.names, func(n string) bool { return w.nodes[n].Failed[s] })
	if slices.ContainsFunc(w.names, func(n string) bool { return w.nodes[n].On && w.nodes[n].file != w.file }) {
		return // each decides by its own configuration
	}
	if w.shape.Brake > 0 && failed {
		return // it depends on how many services left before
	}
	ranked := w.ranked(s)
	for _, group := range w.groups() {
		inside := func(n string) bool { return slices.Contains(group, n) }
		got, in := filter(ranked, inside), filter(fit, inside)
		if n := min(cmp.Or(w.shape.Announcers, len(group)), len(in)); len(got) != n {
			w.Violatef("%s should be announced by %d of %v, and is by %v", s, n, group, got)
		}
		want, ordered := w.expected(s, in, overridden, len(group))
		if !ordered || w.refusing() { // a node that is being retried ranks first meanwhile
			slices.Sort(want)
			slices.Sort(got)
		}
		if want != nil && !slices.Equal(want, got) {
			w.Violatef("%s should be announced by %v among %v, best first, and is by %v", s, want, group, got)
		}
	}
}

// groups returns the nodes of each election scope.
func (w *harness) groups() [][]string {
	if !w.shape.PerSite {
		return [][]string{w.names}
	}
	bySite := map[string][]string{}
	for _, n := range w.names {
		bySite[w.shape.site(n)] = append(bySite[w.shape.site(n)], n)
	}
	return slices.Collect(maps.Values(bySite))
}

// overridden returns which hosts are pinned or drained for a service, by the later
// of two overrides, and whether the cluster is frozen.
func (w *harness) overridden(unit string) (of map[string]string, frozen bool) {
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
			case o.Kind == "drain" && ((what == "node" && name == n) || (what == "site" && name == w.shape.site(n)) || name == s+"@"+n):
				of[n] = "drained"
			}
		}
	}
	return of, false
}

// expected computes, independently of the code under test, which of a scope's eligible nodes should announce a service
// at rest. want is nil if that depends on history; ordered reports that their ranks do not.
func (w *harness) expected(unit string, fit []string, overridden map[string]string, size int) (want []string, ordered bool) {
	k := cmp.Or(w.shape.Announcers, size)
	if w.shape.Failback != "auto" && len(fit) > k { // the first to announce keeps the service
		return nil, false
	}
	if w.shape.Damped || (w.shape.Capacity > 0 && len(w.shape.units()) > 1) { // it depends on past failures, or on the other services
		return nil, false
	}
	linked := filter(fit, func(n string) bool { return !w.nodes[n].Failed[uplink] || overridden[n] == "pinned" })
	if len(linked) < len(fit) && len(linked) < k { // the choice among nodes without an uplink depends on history
		return nil, false
	}
	fit = linked
	order := slices.Clone(w.file.orders[serviceOf(unit)])
	slices.SortStableFunc(order, func(a, b string) int {
		return cmp.Compare(strings.Count(overridden[b], "pinned"), strings.Count(overridden[a], "pinned"))
	})
	want = []string{}
	for _, n := range order {
		if slices.Contains(fit, n) && len(want) < k {
			want = append(want, n)
		}
	}
	return want, w.shape.Failback == "auto"
}

// checkNoStaleOverrides checks that no node applies a cleared or expired override.
func (w *harness) checkNoStaleOverrides() {
	overrides := w.inForce()
	for _, n := range w.names {
		if on, stopping := w.power(n); !on || stopping {
			continue
		}
		st, err := w.nodes[n].daemon.Status(context.Background())
		w.must(err)
		for _, i := range st.Cluster.Intents {
			if i.Kind != "failback" && !slices.ContainsFunc(overrides, func(o override) bool { return o.Kind == i.Kind && o.Subject == i.Subject }) {
				w.Locked(func() { w.Violatef("%s obeys %s of %s, which nobody says any more", n, i.Kind, i.Subject) })
			}
		}
	}
}
