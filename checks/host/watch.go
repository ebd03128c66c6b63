package host

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"sync"

	"rhid/checks"
	"rhid/checks/tcpwatch"
)

// watchProbe watches the traffic to one server between its probes.
type watchProbe struct {
	target checks.Target
	open   func(netip.AddrPort) (watch, error)
	count  func(*tcpwatch.Seen) checks.Counts
	keep   *watchState
}

// watch reports the traffic seen since the last Read.
type watch interface {
	io.Closer
	Read() (tcpwatch.Seen, error)
}

// watchState is the state that a watchProbe keeps between probes and across reloads.
type watchState struct {
	mu       sync.Mutex
	watch    watch          // nil until opened
	of       netip.AddrPort // the watched server
	released bool
}

func (p *watchProbe) Watch(func(checks.Result)) {}

func (p *watchProbe) Inherit(from checks.Holder) {
	if old, ok := from.(*watchProbe); ok {
		p.keep = old.keep
	}
}

// Release closes the watch in the background, because a probe in flight may hold the lock.
func (p *watchProbe) Release() {
	keep := p.keep
	go func() {
		keep.mu.Lock()
		defer keep.mu.Unlock()
		keep.released = true
		keep.close()
	}()
}

func (k *watchState) close() {
	if k.watch != nil {
		_ = k.watch.Close() // read-only, so nothing is lost
		k.watch = nil
	}
}

func (p *watchProbe) Probe(ctx context.Context) checks.Result {
	to, f := p.target.Resolve(ctx)
	if f != nil {
		return f.Result("")
	}
	k := p.keep
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.released {
		return checks.Result{Cause: checks.CauseInternal, Detail: "the probe was stopped"}
	}
	counts, err := p.look(to)
	if err != nil {
		k.close() // the next probe reopens it
	}
	if err != nil && counts.OK+counts.Fail == 0 { // counts from before the error are valid
		return cmp.Or(checks.Starved(err), checks.Failf(checks.CauseInternal, "%s", checks.Cut(err.Error(), 200))).Result("")
	}
	return checks.Counted(counts)
}

func (p *watchProbe) look(to netip.AddrPort) (counts checks.Counts, err error) {
	k := p.keep
	if k.watch != nil && k.of == to {
		seen, err := k.watch.Read()
		return p.count(&seen), err
	}
	k.close()
	w, err := p.open(to)
	if err == nil {
		k.watch = w
		k.of = to
	}
	return checks.Counts{Detail: "has begun to watch"}, err
}

func connectionsText(s *tcpwatch.Seen) string {
	n := s.Good + s.Bad()
	bad := s.Bad()
	if bad == 0 {
		return fmt.Sprintf("%d connections, all answered", n)
	}
	text := fmt.Sprintf("of %d connections", n)
	for _, part := range []struct {
		n    uint64
		what string
	}{{s.Unanswered, "got no answer to their SYN"}, {s.Refused, "were refused"}, {s.Reset, "were reset before an answer"}} {
		if part.n > 0 {
			text += fmt.Sprintf(" %d %s,", part.n, part.what)
		}
	}
	return strings.TrimSuffix(text, ",")
}
