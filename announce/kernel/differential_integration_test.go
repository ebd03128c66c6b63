//go:build integration

package kernel

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"rhid/announce"
)

// step is one operation on a kernel.
type step struct {
	name string
	do   func(stack) error
}

// stepsOf returns a constructor for steps of one kind.
func stepsOf[T fmt.Stringer](name string, do func(stack, T) error) func(T) step {
	return func(x T) step { return step{name + " " + x.String(), func(k stack) error { return do(k, x) }} }
}

// errnoName returns the name of a kernel error, without its message.
func errnoName(err error) string {
	if errno, ok := errors.AsType[unix.Errno](err); ok {
		return unix.ErrnoName(errno)
	}
	return fmt.Sprint(err)
}

func (s step) compare(t *testing.T, f *fake, k *rtnetlink) {
	t.Helper()
	want, got := errnoName(s.do(f)), errnoName(s.do(k))
	if want != got {
		t.Errorf("%s: the fake answers %s, the kernel %s", s.name, want, got)
	}
	if diff := cmp.Diff(dump(f), dump(k)); diff != "" {
		t.Errorf("after %s (-fake +kernel):\n%s", s.name, diff)
	}
	// IPv6 adds the local route of an address a moment later.
	diff := "-"
	for end := time.Now().Add(30 * time.Second); diff != "" && time.Now().Before(end); time.Sleep(time.Millisecond) {
		diff = cmp.Diff(locals(f), locals(k))
	}
	if diff != "" {
		t.Errorf("local routes after %s (-fake +kernel):\n%s", s.name, diff)
	}
}

// locals returns what dump omits: the kernel's own local routes.
func locals(k stack) []string {
	rs, err := k.routes(0, unix.RT_TABLE_LOCAL)
	if err != nil {
		return []string{err.Error()}
	}
	var lines []string
	for _, r := range rs {
		if inTest(r.dst.Addr()) && r.proto == unix.RTPROT_KERNEL {
			lines = append(lines, r.String())
		}
	}
	slices.Sort(lines)
	return lines
}

// script covers all kernel behaviour that the targets rely on.
func script(dev link) []step {
	var steps []step
	for _, want := range []announce.Route{want4(50, 1), want6(50, 1)} {
		plain := new(conf).next(testSettings()).announcement(want)
		for _, form := range []string{NextHopLo, NextHopBlackhole, NextHopTier} {
			s := testSettings()
			s.NextHop = form
			steps = append(steps, routeSteps(new(conf).next(s).announcement(want), plain)...)
		}
		if want.Prefix.Addr().Is6() {
			r := plain
			r.link = dev.index
			steps = append(steps, routeSteps(r, plain)...)
		}
		steps = append(steps, addressSteps(want.Prefix)...)
	}
	return steps
}

func routeSteps(r, plain route) []step {
	add := stepsOf("add", stack.addRoute)
	replace := stepsOf("replace", stack.replaceRoute)
	del := stepsOf("del", stack.delRoute)
	high := r
	foreign := r
	table := r
	high.metric = 60
	foreign.proto = 200
	table.table = 151
	return []step{
		add(r), add(r), add(foreign), add(high), del(foreign), replace(r), add(table), add(table),
		del(r), del(r), add(foreign), del(r), add(r), del(foreign), del(high), del(table), del(table),
		add(plain), replace(r), del(r), add(r), replace(plain), del(plain),
	}
}

func addressSteps(vip netip.Prefix) []step {
	add, del := stepsOf("add", stack.addRoute), stepsOf("del", stack.delRoute)
	addA := stepsOf("add", func(k stack, a addr) error { return k.addAddr(a, 0) })
	delA := stepsOf("del", stack.delAddr)
	c := new(conf).next(testSettings())
	a := c.address(vip)
	l := c.anyIP(vip)
	other := foreignAddr(vip.String(), loopback)
	return []step{
		addA(a), addA(a), addA(other), delA(other), add(l), add(l), delA(a), delA(a), addA(a), del(l), del(l), delA(a),
		addA(other), addA(a), delA(a), delA(other),
	}
}

func TestFakeIsLikeTheKernel(t *testing.T) {
	b := newHarness(t)
	f := newFake()
	k := b.stack()
	dev := b.veth().Attrs()
	f.names = map[int]string{loopback: "lo", dev.Index: dev.Name}
	for _, s := range script(link{index: dev.Index}) {
		s.compare(t, f, k)
	}
	for _, name := range []string{"lo", "x0", "nobody"} {
		want, errWant := f.link(0, name)
		got, errGot := k.link(0, name)
		if want != got || errWant != nil || errGot != nil {
			t.Errorf("%s is %+v (%v) in the fake, %+v (%v) in the kernel", name, want, errWant, got, errGot)
		}
	}
	wantDump(t, k)
}
