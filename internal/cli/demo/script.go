package demo

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"rhid/internal/sys/async"
)

// step is one action and its expected effect at the router.
type step struct {
	what string
	do   func() error
	seen string
	want holders
}

// holders maps each service to the nodes that announce it: "atm" → "a1".
type holders map[string]string

// preferredExcept returns each service on its preferred node, except for the pairs of service and node in change.
func preferredExcept(change ...string) holders {
	h := holders{"atm": "a1", "pos": "a2", "counter": "b1", "esign": "b2"}
	for i := 0; i < len(change); i += 2 {
		h[change[i]] = change[i+1]
	}
	return h
}

// allNodes returns each service on all nodes.
func allNodes() holders {
	h := holders{}
	for _, b := range demoServices() {
		h[b.name] = "a1 a2 b1 b2"
	}
	return h
}

func (d *demo) steps() []step {
	return []step{
		{"all four nodes start, announcers: all", d.start("a1", "a2", "b1", "b2"), "16 routes: plain anycast", allNodes()},
		{"announcers: 1 (SIGHUP)", d.useOneAnnouncer, "4 routes: each service on its preferred node", preferredExcept()},
		{"the atm server at a1 answers 503", d.setFailing("atm@a1", true), "atm fails over to a2", preferredExcept("atm", "a2")},
		{"the atm server recovers", d.setFailing("atm@a1", false), "atm fails back to a1, after failback.delay", preferredExcept()},
		{"node a1 is killed (kill -9)", d.signal(syscall.SIGKILL, "a1"), "atm fails over to a2", preferredExcept("atm", "a2")},
		{"a1 restarts", d.start("a1"), "atm fails back to a1", preferredExcept()},
		{"data centre beijing fails: a1 and a2 are killed", d.signal(syscall.SIGKILL, "a1", "a2"), "atm and pos fail over to shanghai",
			preferredExcept("atm", "b1", "pos", "b2")},
		{"beijing recovers", d.start("a1", "a2"), "atm and pos fail back to beijing", preferredExcept()},
		{"b2 shuts down (SIGTERM)", d.signal(syscall.SIGTERM, "b2"), "esign moves to b1 before b2 withdraws", preferredExcept("esign", "b1")},
		{"b2 restarts", d.start("b2"), "esign fails back to b2", preferredExcept()},
	}
}

func (d *demo) play(ctx context.Context, s step) error {
	d.say("%s", s.what)
	start := time.Now()
	if err := s.do(); err != nil {
		return err
	}
	at, err := d.watch.wait(ctx, s.seen, s.want)
	if err != nil {
		return fmt.Errorf("%s: %w", s.what, err)
	}
	d.say("  -> %s", s.seen)
	began := start.Sub(d.watch.start)
	took := at.Sub(start)
	d.table = append(d.table, fmt.Sprintf("  %.3fs\t%s\t%s\t%.3fs\n", began.Seconds(), s.what, s.seen, took.Seconds()))
	return nil
}

// matches reports whether the router's table has exactly these holders.
func (h holders) matches(rows map[string]string) bool {
	for _, b := range demoServices() {
		if announcersOf(rows, b.vip) != h[b.name] {
			return false
		}
	}
	return true
}

// each returns an action that applies do to the named hosts.
func (d *demo) each(do func(*host) error, names ...string) func() error {
	return func() error {
		for _, n := range names {
			if err := do(d.hosts[n]); err != nil {
				return err
			}
		}
		return nil
	}
}

func (d *demo) start(names ...string) func() error { return d.each((*host).start, names...) }

func (d *demo) signal(s syscall.Signal, names ...string) func() error {
	return d.each(func(h *host) error { return h.signal(s) }, names...)
}

// useOneAnnouncer reconfigures every service to have one announcer.
func (d *demo) useOneAnnouncer() error {
	if err := d.configure("1"); err != nil {
		return err
	}
	return d.signal(syscall.SIGHUP, "a1", "a2", "b1", "b2")()
}

func (d *demo) setFailing(where string, failing bool) func() error {
	return func() error {
		d.backends[where].failing.Store(failing)
		return nil
	}
}

// repeat plays the script again, slowly, until ctx ends.
func (d *demo) repeat(ctx context.Context) error {
	const pause = 5 * time.Second
	d.say("\nRepeating the failures slowly until Ctrl-C.")
	for {
		for _, s := range d.steps()[2:] {
			if !async.Sleep(ctx, pause) {
				return nil
			}
			if err := d.play(ctx, s); err != nil && ctx.Err() == nil {
				return err
			}
		}
	}
}
