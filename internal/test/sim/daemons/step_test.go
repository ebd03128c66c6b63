package daemons

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
)

// step is one fault, command or reload.
type step struct {
	kind  string // pick gives each kind the same probability
	of    string // the affected node, site or service
	text  string
	ends  string // the kinds of step that it undoes; without one of them it has no effect
	brief bool   // a timed override, or a step that matters only to those
	do    func(*harness)
}

// list builds a list of steps.
type list struct {
	of    string
	steps []step
}

func (l *list) add(kind, text string, do func(*harness)) {
	l.steps = append(l.steps, step{kind: kind, of: l.of, text: text, do: do})
}

// undo adds a step that undoes those of some kinds.
func (l *list) undo(kind, ends, text string, do func(*harness)) {
	l.steps = append(l.steps, step{kind: kind, of: l.of, text: text, ends: ends, do: do})
}

// override adds an operator override, both permanent and timed.
func (l *list) override(kind, text, command, subject, arg string) {
	l.add(kind, text, intent(command, subject, arg, 0))
	l.steps = append(l.steps, step{kind: kind, of: l.of, text: text + " for 10 s", brief: true,
		do: intent(command, subject, arg, 10*time.Second)})
}

// steps returns all possible steps for a shape, in a fixed order.
func steps(s Shape) []step {
	l := &list{}
	for i := range s.Nodes {
		hostSteps(s, nodeName(i), l)
	}
	for i := range s.Services {
		serviceSteps(s, i, l)
	}
	for i := range s.Sites * min(s.Sites-1, 1) {
		l.of = string(rune('A' + i))
		l.override("drain-site", "drain site "+l.of, "drain", "site:"+l.of, "")
		l.undo("drain-site", "drain-site", "undrain site "+l.of, clearOverride("drain", "site:"+l.of))
	}
	drillSteps(s, l)
	l.of = "cluster"
	l.override("freeze", "freeze", "freeze", "cluster", "")
	l.undo("freeze", "freeze", "unfreeze", clearOverride("freeze", "cluster"))
	l.undo("failback", "all", "failback", intent("failback", "cluster", "", 0))
	l.add("order", "every order turns by one, host by host", func(w *harness) {
		f := w.file.clone()
		for name, o := range f.orders {
			f.orders[name] = append(slices.Clone(o[1:]), o[0])
		}
		w.rollingReload(f, 2*time.Second)
	})
	l.add("order", "every order is turned round, slowly host by host", func(w *harness) {
		f := w.file.clone()
		for _, o := range f.orders {
			slices.Reverse(o)
		}
		w.rollingReload(f, 8*time.Second)
	})
	l.add("check", "every service gets one check more, host by host", func(w *harness) {
		f := w.file.clone()
		for name := range f.checks {
			f.checks[name]++
		}
		w.rollingReload(f, time.Second)
	})
	return l.steps
}

func hostSteps(s Shape, n string, l *list) {
	l.of = n
	l.add("power", n+" dies", func(w *harness) { w.kill(n) })
	l.undo("power", "power stop", n+" starts", func(w *harness) { w.start(n, false) })
	l.undo("power", "power stop", n+" starts without its state", func(w *harness) { w.start(n, true) })
	l.add("restart", n+" crashes and starts", func(w *harness) { w.kill(n); w.start(n, false) })
	l.add("stop", n+" is stopped", func(w *harness) { w.stop(n) })
	text := n + "'s clock is an hour off and it restarts"
	l.steps = append(l.steps, step{kind: "clock", of: n, text: text, brief: true, do: func(w *harness) {
		h := w.nodes[n]
		w.kill(n)
		w.Locked(func() { h.skew = time.Hour - h.skew })
		w.start(n, false)
	}})
	l.add("sessions", n+" loses all sessions", func(w *harness) { w.link(n, false, false, 0, 1) })
	l.add("sessions", n+" loses one session", func(w *harness) { w.link(n, false, false, 0) })
	l.undo("sessions", "sessions refuse", n+" has all sessions", func(w *harness) { w.link(n, true, false, 0, 1) })
	l.add("sessions", n+"'s sessions come and go", func(w *harness) {
		for range 3 {
			w.link(n, false, false, 0, 1)
			time.Sleep(1500 * time.Millisecond)
			w.link(n, true, false, 0, 1)
			time.Sleep(1500 * time.Millisecond)
		}
	})
	l.add("refuse", "the routers refuse what "+n+" sends", func(w *harness) { w.link(n, true, true, 0, 1) })
	l.add("link", n+"'s uplink is down", func(w *harness) { w.failCheck(uplink, true, n) })
	l.undo("link", "link", n+"'s uplink is up", func(w *harness) { w.failCheck(uplink, false, n) })
	l.add("export", n+" gets no route out", func(w *harness) { w.hangSpeaker(n, true) })
	l.undo("export", "export", n+" gets its routes out again", func(w *harness) { w.hangSpeaker(n, false) })
	l.override("drain-node", "drain "+n, "drain", "node:"+n, "")
	l.undo("drain-node", "drain-node", "undrain "+n, clearOverride("drain", "node:"+n))
	var others []string
	for i := range s.Nodes {
		if o := nodeName(i); o != n {
			others = append(others, o)
		}
	}
	l.add("partition", n+" is cut off", func(w *harness) { w.cut([]string{n}, others, true, true) })
	l.add("partition", n+" is heard by nobody", func(w *harness) { w.cut([]string{n}, others, false, true) })
	l.add("partition", n+" hears nobody", func(w *harness) { w.cut(others, []string{n}, false, true) })
	l.add("partition", n+" and "+others[0]+" do not hear each other", func(w *harness) { w.cut([]string{n}, others[:1], true, true) })
	l.undo("heal", "partition", n+" is heard again", func(w *harness) { w.cut([]string{n}, others, true, false) })
}

func serviceSteps(s Shape, i int, l *list) {
	name := serviceName(i)
	var all []string
	for j := range s.Nodes {
		n := nodeName(j)
		all = append(all, n)
		l.of = name
		l.override("pin", "pin "+name+" to "+n, "pin", "service:"+name, n)
		l.of = name + "@" + n
		l.add("drain-service", "drain "+name+" on "+n, intent("drain", "service:"+l.of, "", 0))
		l.undo("drain-service", "drain-service", "undrain "+name+" on "+n, clearOverride("drain", "service:"+l.of))
	}
	l.of = name
	for _, unit := range s.units() {
		if serviceOf(unit) != name {
			continue
		}
		for _, n := range all {
			l.add("check", unit+" fails on "+n, func(w *harness) { w.failCheck(unit, true, n) })
			l.undo("check", "check", unit+" works on "+n, func(w *harness) { w.failCheck(unit, false, n) })
		}
		l.add("check", unit+" fails everywhere", func(w *harness) { w.failCheck(unit, true, all...) })
		l.undo("check", "check", unit+" works everywhere", func(w *harness) { w.failCheck(unit, false, all...) })
	}
	l.undo("pin", "pin", "unpin "+name, clearOverride("pin", "service:"+name))
	l.add("drain-service", "drain "+name, intent("drain", "service:"+name, "", 0))
	l.undo("drain-service", "drain-service", "undrain "+name, clearOverride("drain", "service:"+name))
	if s.Services > 1 {
		l.add("reload", name+" leaves the configuration and comes back", func(w *harness) {
			f := w.file.clone()
			o := f.orders[name]
			c := f.checks[name]
			if len(f.orders) < 2 {
				return
			}
			delete(f.orders, name)
			delete(f.checks, name)
			w.rollingReload(f, 3*drainTime/2) // avoids the instant at which the successor completes its takeover
			f = f.clone()
			f.orders[name] = o
			f.checks[name] = c
			w.rollingReload(f, time.Second)
		})
	}
	l.add("order", name+"'s order loses its first, host by host", func(w *harness) {
		f := w.file.clone()
		if len(f.orders[name]) > max(1, s.Announcers) {
			f.orders[name] = f.orders[name][1:]
		}
		w.rollingReload(f, 2*time.Second)
	})
}

// intent is an operator's command; see harness.command.
func intent(kind, subject, arg string, limit time.Duration) func(*harness) {
	return func(w *harness) {
		w.command(control.Intent{Kind: kind, Subject: subject, Arg: arg, For: checks.Millis(limit)})
	}
}

func clearOverride(kind, subject string) func(*harness) {
	return func(w *harness) { w.command(control.Intent{Kind: kind, Subject: subject, Clear: true}) }
}

// rollingReload reloads one node after the other.
func (w *harness) rollingReload(f *file, pause time.Duration) {
	w.file = f
	for _, n := range w.names {
		w.reload(n)
		time.Sleep(pause)
	}
}

// run executes the steps, each followed by its pause, waits for convergence and checks the invariants.
func (w *harness) run(all []step, pauses []time.Duration) {
	for _, n := range w.names {
		w.start(n, false)
	}
	time.Sleep(settle)
	whole := true
	for i, s := range all {
		w.logf("== %s", s.text)
		s.do(w)
		time.Sleep(pauses[i])
	}
	if w.Locked(func() { whole = w.unpartitioned() }); !whole {
		time.Sleep(gossipToDead)
	}
	w.Locked(func() { clear(w.routes.changed) })
	for waited, last := time.Duration(0), time.Now(); waited < rest && time.Since(last) < calm; waited += time.Second {
		time.Sleep(time.Second)
		w.Locked(func() {
			if w.routes.last.After(last) {
				last = w.routes.last
			}
		})
	}
	w.checkAtRest()
}

// pick chooses n random steps: first a kind, then a step of that kind.
func pick(r *rand.Rand, s Shape, n int) ([]step, []time.Duration) {
	byKind := map[string][]step{}
	for _, st := range steps(s) {
		byKind[st.kind] = append(byKind[st.kind], st)
	}
	kinds := slices.Sorted(maps.Keys(byKind))
	var out []step
	var pauses []time.Duration
	for range n {
		of := byKind[kinds[r.IntN(len(kinds))]]
		out = append(out, of[r.IntN(len(of))])
		pauses = append(pauses, []time.Duration{0, 300 * time.Millisecond, 2 * time.Second, 6 * time.Second, 15 * time.Second}[r.IntN(5)])
	}
	return out, pauses
}

// describe names the steps of a world.
func describe(all []step, pauses []time.Duration) string {
	out := ""
	for i, s := range all {
		out += fmt.Sprintf("  %s, then %s\n", s.text, pauses[i])
	}
	return out
}
