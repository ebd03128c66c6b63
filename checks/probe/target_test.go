package probe

import (
	"cmp"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/checks/host"
)

const probeLimit = checktest.ProbeLimit // for probes that should finish

// shortLimit is the timeout of probes that should time out.
const shortLimit = checktest.ShortLimit

// partLimit is the timeout of probes that should time out after a partial response. It leaves a busy
// machine time to deliver that part.
const partLimit = time.Second

// serve accepts connections on a loopback address and gives each to f in a
// goroutine of its own, until the test ends.
func serve(t *testing.T, addr string, f func(net.Conn)) netip.AddrPort {
	t.Helper()
	return addrPort(t, checktest.Accept(t, "tcp", addr, func(c net.Conn) {
		go func() {
			defer c.Close()
			f(c)
		}()
	}))
}

func addrPort(t *testing.T, a net.Addr) netip.AddrPort {
	t.Helper()
	ap, err := netip.ParseAddrPort(a.String())
	if err != nil {
		t.Fatal(err)
	}
	return ap
}

// blackHole returns a port that does not answer a SYN, because its accept queue is full.
func blackHole(t *testing.T) netip.AddrPort {
	t.Helper()
	fd, to := checktest.BoundSocket(t)
	if err := unix.Listen(fd, 0); err != nil {
		t.Fatal(err)
	}
	c, err := net.DialTimeout("tcp", to.String(), probeLimit) // there is room for one
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	checktest.Eventually(t, "the queue of the listener is full", func() bool {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		return err == nil && info.Unacked > 0 // for a listener, the length of the accept queue
	})
	return to
}

// targetOf is a Target with the time limit that probeOnce gives it.
func targetOf(ap netip.AddrPort, limit time.Duration) checks.Target {
	return checks.Target{Host: ap.Addr().String(), Port: ap.Port(), Limit: limit}
}

// probeOnce makes one probe, see checktest.ProbeOnce.
func probeOnce(t *testing.T, o checks.Options, to checks.Target) checks.Result {
	t.Helper()
	p, err := newProber(o, to)
	if err != nil {
		t.Fatal(err)
	}
	return checktest.ProbeOnce(t, p, to.Limit)
}

// state is a state of a target, and the expected result of its check.
type state struct {
	name string
	opts checks.Options
	at   any    // a local port, an address, a Target, a TCP or UDP handler, a limited or a while
	want string // pattern for wantOutcome; "within" and shortLimit or partLimit selects that timeout
}

// while is a target with a fault that is injected for one probe, and then healed.
type while struct {
	at    any
	makes func(t *testing.T) (heal func())
}

// limited is a target with an explicit timeout, for a result that does not mention it.
type limited struct {
	at    any
	limit time.Duration
}

// wantStates probes once in each state, on the calling thread.
func wantStates(t *testing.T, states []state) {
	t.Helper()
	for _, s := range states {
		at := s.at
		heal := func() {}
		if w, ok := at.(while); ok {
			at = w.at
			heal = w.makes(t)
		}
		limit := probeLimit
		for _, l := range []time.Duration{shortLimit, partLimit} {
			if strings.Contains(s.want, "within "+l.String()) {
				limit = l
			}
		}
		res := probeOnce(t, s.opts, place(t, at, limit))
		heal()
		if !checktest.Matches(res, s.want) {
			t.Errorf("%s:\n%s, want\n%s", s.name, checktest.ResultText(res), s.want)
		}
	}
}

func place(t *testing.T, at any, limit time.Duration) checks.Target {
	t.Helper()
	switch at := at.(type) {
	case limited:
		return place(t, at.at, at.limit)
	case int:
		return on(uint16(at), limit)
	case func(net.Conn):
		return targetOf(serve(t, "127.0.0.1:0", at), limit)
	case func([]byte) []byte:
		return targetOf(serveUDP(t, "127.0.0.1:0", at), limit)
	case netip.AddrPort:
		return targetOf(at, limit)
	case checks.Target:
		at.Limit = cmp.Or(at.Limit, limit)
		return at
	}
	t.Fatalf("%T is no place", at)
	return checks.Target{}
}

// on returns a target on the loopback address.
func on(port uint16, limit time.Duration) checks.Target {
	return checks.Target{Host: "127.0.0.1", Port: port, Limit: limit}
}

// newProber creates a prober through Type.NewProber, as the daemon does.
func newProber(o checks.Options, to checks.Target) (checks.Prober, error) {
	return checktest.TypeOf(append(Types(), host.Types()...), o).NewProber(o, to, checks.Common{})
}
