package clientwatch

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
)

var (
	epoch      = time.Unix(1000, 0)
	someClient = netip.MustParseAddrPort("10.0.0.2:40000")
)

// replay runs a tracker for vip4 in virtual time.
type replay struct {
	tracker *tracker
	vip     *vip
	now     time.Time
	total   Report
	copies  int // interfaces on which each packet shows
}

func newReplay(ports ...Port) *replay {
	table := tableOf(ports, vip4)
	return &replay{tracker: newTracker(table, 7, newPacer(closeWatch(), epoch)), vip: table.byPrefix[vip4], now: epoch, copies: 1}
}

// advance makes the reports that are due by a time.
func (r *replay) advance(to time.Time) {
	for !r.now.Add(Interval).After(to) {
		r.now = r.now.Add(Interval)
		r.tracker.count(r.now)
		r.total = r.vip.report().including(r.total)
	}
}

// send drops what the filter would.
func (r *replay) send(at time.Time, dir direction, client netip.AddrPort, port Port, p capture.Packet) {
	r.advance(at)
	p.Src = client
	p.Dst = netip.AddrPortFrom(vip4.Addr(), port.Number)
	p.Protocol = unix.IPPROTO_TCP
	if port.UDP {
		p.Protocol = unix.IPPROTO_UDP
	}
	if dir == toClient {
		p.Src, p.Dst = p.Dst, p.Src
	}
	if r.tracker.sampling.levels(vip4.Addr(), port).visible(sampleHash(client, r.tracker.salt))[phaseOf(&p, dir)] {
		for i := range r.copies {
			r.tracker.packet(&p, dir, at.Add(time.Duration(i)*time.Microsecond))
		}
	}
}

// deliver has the host deliver a client's datagram locally, or pass it on.
func (r *replay) deliver(at time.Time, client netip.AddrPort, port Port, locally bool) {
	r.advance(at)
	var delivered []capture.Datagram
	if locally {
		delivered = append(delivered, capture.Datagram{Src: client, Dst: netip.AddrPortFrom(vip4.Addr(), port.Number)})
	}
	r.tracker.noteDeliveries(delivered, func(capture.Datagram) bool { return !locally })
}

// play runs steps of the form "milliseconds direction flags seq ack length". The direction is > to the server, < to
// the client, ~ into the tunnel, or ^ out of it. The flag Z is a zero window, D a duplicate SACK, and P the mark of a probe.
// A time alone lets it pass. In place of a direction, "delivered" and "translated" say what the host does with the last datagram.
func (r *replay) play(client netip.AddrPort, port Port, script string) {
	for step := range strings.SplitSeq(script, ";") {
		var ms int
		var arrow, flags string
		p := capture.Packet{Window: 1000}
		_, _ = fmt.Sscan(step, &ms, &arrow, &flags, &p.Seq, &p.Ack, &p.Length) // the later fields are optional
		at := epoch.Add(time.Duration(ms) * time.Millisecond)
		p.DuplicateSACK = strings.Contains(flags, "D")
		for _, flag := range flags {
			p.Flags |= map[rune]byte{'S': capture.SYN, 'A': capture.ACK, 'R': capture.RST, 'F': capture.FIN}[flag]
			if window, ok := map[rune]uint16{'Z': 0, 'P': 7847}[flag]; ok {
				p.Window = window
			}
		}
		if port.UDP && flags == "P" {
			p.Data = pathProbeTo(vip4)
		}
		switch arrow {
		case "":
			r.advance(at)
		case "delivered", "translated":
			r.deliver(at, client, port, arrow == "delivered")
		case "missed":
			r.tracker.missed(at)
		default:
			r.send(at, map[string]direction{">": toServer, "<": toClient, "~": tunnelled, "^": fromTunnel}[arrow], client, port, p)
		}
	}
}

func TestTracker(t *testing.T) {
	const (
		opened   = "0 > S 99; 1 < SA 499 100; 2 > A 100 500;"
		exchange = "3 > A 100 500 10; 4 < A 500 110 20; 5 > A 110 520;"

		challenged = "0 > S 9000; 1 < A 520 110; 2 > R 110;"
	)
	dns := Port{Number: 53, UDP: true}
	noSYNs := levels{opening: maxLevel}
	onlySYNs := levels{established: maxLevel}
	for _, c := range []struct {
		name   string
		port   Port // 0 is web
		direct bool
		levels levels
		script string
		want   PortReport
	}{
		{name: "served", script: opened + exchange + "1900", want: PortReport{Completed: 1, Working: 1}},
		{name: "working ends after two seconds", script: opened + exchange + "2100", want: PortReport{Completed: 1}},
		{name: "closed without data", script: opened + "3 < FA 500 100; 4 > FA 100 501; 1500", want: PortReport{Completed: 1}},
		{name: "SYN not yet overdue", script: "1 > S 99; 300"},
		{name: "SYN dropped", script: "0 > S 99; 300", want: PortReport{Failed: 1, Ignored: true}},
		{
			name: "each SYN counts", script: "0 > S 99; 1000 > S 99; 3000 > S 99; 7000 > S 99; 9000",
			want: PortReport{Failed: 4, Repeated: 3, Ignored: true},
		},
		{name: "next segment not yet overdue", script: "0 > S 99; 1 < SA 499 100; 900"},
		{
			name: "replies dropped", script: "50 > S 99; 51 < SA 499 100; 1050 > S 99; 1051 < SA 499 100; 1060 < SA 499 100; 2100",
			want: PortReport{Failed: 2, Repeated: 1},
		},
		{
			name: "late success", script: "0 > S 99; 400 < SA 499 100; 401 > A 100 500; 2000",
			want: PortReport{Failed: 1, Completed: 1, Ignored: true},
		},
		{name: "refused", script: "0 > S 99; 1 < RA 0 100; 2000", want: PortReport{Refused: 1}},
		{name: "scanner", script: "0 > S 99; 1 < SA 499 100; 2 > R 100; 2000"},
		{name: "service probe behind NAT", script: "0 > SP 99; 1 < SA 499 100; 2000"},
		{name: "port reused", script: opened + "10 > S 9000; 11 < SA 1 9001; 12 > A 9001 2; 100", want: PortReport{Completed: 2}},
		{name: "earlier connection's segment", script: "0 > S 9000; 1 < SA 1 9001; 2 > A 100 500; 1000", want: PortReport{Failed: 1}},
		{name: "sequence wraps", script: "0 > S 4294967295; 1 < SA 499 0; 2 > A 0 500; 100", want: PortReport{Completed: 1}},
		{name: "unanswered SYN and ACK", script: "0 > S 99; 2 > A 100 500; 1000", want: PortReport{Failed: 1}},
		{name: "opened by this host", script: "0 < S 499; 1 > SA 99 500;" + exchange + "100"},
		{name: "packets missed", script: "0 > S 99; 10 missed; 2000"},

		{name: "challenge ACK", script: "0 > S 9000; 1 < A 520 110; 900"},
		{name: "challenge ACK is lost", script: "0 > S 9000; 1 < A 520 110; 1000", want: PortReport{Failed: 1}},
		{
			name:   "challenge ACK, reset, new SYN",
			script: challenged + "1000 > S 9000; 1001 < SA 1 9001; 1002 > A 9001 2; 3000",
			want:   PortReport{Completed: 1},
		},
		{
			name:   "challenge ACK, reset, new SYN at once",
			script: challenged + "12 > S 9000; 13 < SA 1 9001; 14 > A 9001 2; 2000",
			want:   PortReport{Completed: 1},
		},
		{
			name: "old ACK before the SYN-ACK", script: "0 > S 9000; 1 < A 520 110; 2 < SA 1 9001; 3 > A 9001 2; 2000",
			want: PortReport{Completed: 1},
		},
		{
			name:   "old reset before the SYN-ACK",
			script: "0 > S 99; 1 < R 7000; 1 < SA 499 100; 2 > A 100 500; 2000",
			want:   PortReport{Completed: 1},
		},
		{
			name:   "old reset after the SYN-ACK",
			script: "0 > S 99; 1 < SA 499 100; 1 < R 7000; 2 > A 100 500; 2000",
			want:   PortReport{Completed: 1},
		},
		{name: "reset after the SYN-ACK", script: "0 > S 99; 1 < SA 499 100; 2 < R 500; 2000", want: PortReport{Refused: 1}},
		{
			name:   "late duplicate of the SYN",
			script: opened + "200 > S 99; 201 < A 500 100; 700 > A 100 500 10; 701 < A 500 110 20; 702 > A 110 520; 1900",
			want:   PortReport{Completed: 1, Working: 1},
		},
		{
			name: "fast open", script: "0 > S 99 0 10; 1 < SA 499 110; 2 < A 500 110 20; 3 > A 110 520; 1900",
			want: PortReport{Completed: 1, Working: 1},
		},

		{
			name:   "SYN proxy, server opens",
			script: "0 > S 99; 1 < SAZ 499 100; 2 > A 100 500; 3 < A 500 100; 100",
			want:   PortReport{Completed: 1},
		},
		{name: "SYN proxy alone", script: "0 > S 99; 1 < SAZ 499 100; 2 > A 100 500; 1000", want: PortReport{Failed: 1}},
		{name: "SYN proxy, reset", script: "0 > S 99; 1 < SAZ 499 100; 2 > A 100 500; 3 < R 500; 1000", want: PortReport{Refused: 1}},

		{name: "old connection works", script: exchange + "100", want: PortReport{Working: 1}},
		{
			name: "client retransmits", script: exchange + "10 > A 110 520 10; 210 > A 110 520 10; 300",
			want: PortReport{Stalled: 1, Unacknowledged: 1, Ignored: true},
		},
		{
			name: "after a long back-off", script: "0 > A 110 520 10; 6400 > A 110 520 10; 6500",
			want: PortReport{Stalled: 1, Unacknowledged: 1, Unanswered: 1, Ignored: true},
		},
		{name: "answer lost", script: "0 > A 100 500 9; 1 < A 500 109; 200 > A 100 500 9; 201 < A 500 109; 300", want: PortReport{Stalled: 1}},
		{name: "answer lost before the watch", script: "0 > A 100 500 9; 1 < AD 520 109; 9 < A 500 109 20; 300", want: PortReport{Stalled: 1}},
		{name: "and the server repeats first", script: "0 < A 500 109 20; 5 > A 100 500 9; 6 < AD 520 109; 300", want: PortReport{Stalled: 1}},
		{
			name: "and then it arrives", script: "0 > A 100 500 9; 1 < AD 520 109; 9 < A 500 109 20; 10 > A 109 520; 300",
			want: PortReport{Working: 1},
		},
		{name: "keepalive is a duplicate", script: "0 > A 99 500 1; 1 < AD 500 100; 300"},
		{name: "network duplicates", script: exchange + "10 > A 110 520 9; 11 > A 110 520 9; 12 < AD 520 119; 300", want: PortReport{Working: 1}},
		{name: "answer not yet overdue", script: "99 > A 100 500 9; 299 > A 100 500 9; 300", want: PortReport{Stalled: 1}},
		{
			name:   "window probes",
			script: "0 > A 100 500 9; 1 < AZ 500 109; 300 > A 109 500 1; 301 < AZ 500 109; 600 > A 109 500 1; 601 < AZ 500 109; 900",
		},
		{name: "one segment is dropped", script: "0 > A 100 500 9; 300", want: PortReport{Unanswered: 1}},
		{name: "acknowledgement may be delayed", script: "0 > A 100 500 9; 200"},
		{name: "one segment is answered", script: "0 > A 100 500 9; 1 < AZ 500 100; 300"},
		{name: "one segment, and packets missed", script: "0 > A 100 500 9; 10 missed; 300"},
		{name: "client has gone", script: "0 > A 100 500; 0 < A 500 100 20; 200 < A 500 100 20; 300"},
		{
			name: "acknowledgement dropped", script: "0 > A 100 500; 0 < A 500 100 20; 10 > A 100 520; 2200 < A 500 100 20; 2300",
			want: PortReport{Stalled: 1, Unacknowledged: 1},
		},
		{name: "loss repaired", script: "0 < A 500 100 20; 200 < A 500 100 20; 201 > A 100 520; 300", want: PortReport{Working: 1}},
		{name: "keepalives", script: "0 > A 99 500 1; 1 < A 500 100; 1000 > A 99 500 1; 1001 < A 500 100; 2500"},
		{name: "server is silent", script: "0 > A 100 500 10; 40 < A 500 110; 1100", want: PortReport{Waiting: 1}},
		{name: "server is slow", script: "0 > A 100 500 10; 40 < A 500 110; 1000"},

		{name: "tunnelled", script: "0 > A 100 500 10; 0 ~ A 100 500 10; 200 > A 100 500 10; 200 ~ A 100 500 10; 300"},
		{name: "a new connection after a tunnelled one", script: "0 ~ A 7 7;" + opened + "100", want: PortReport{Completed: 1}},

		{name: "direct", direct: true, script: "0 > S 99; 700 > A 100 500; 710 > A 100 520; 800", want: PortReport{Completed: 1, Working: 1}},
		{name: "direct, no answer", direct: true, script: "0 > S 99; 1000", want: PortReport{Failed: 1, Direct: true}},
		{name: "direct, repeated", direct: true, script: "0 > A 100 500 10; 200 > A 100 500 10; 300", want: PortReport{Stalled: 1}},
		{name: "direct, unknown", script: "0 > S 99; 2 > A 100 500 10; 5 > A 110 520; 1500", want: PortReport{Completed: 1, Working: 1}},
		{name: "direct, UDP", direct: true, port: dns, script: "0 > -; 2000"},

		{name: "UDP", port: dns, script: "0 > -; 1 < -; 2 < -; 3 > -; 4 < -; 2000", want: PortReport{Completed: 2}},
		{name: "UDP unanswered", port: dns, script: "0 > -; 500 > -; 1100 > -; 2100", want: PortReport{Failed: 2}},
		{name: "unlisted UDP", port: Port{54, true}, script: "0 > -; 1 < -; 2 > -; 2000", want: PortReport{Completed: 1}},
		{name: "this host's queries", port: Port{54, true}, script: "0 < -; 1 > -; 2 < -; 100"},
		{name: "path probe", port: Port{40000, true}, script: "0 > P 0 0 50; 1 < - 0 0 50; 100"},
		{name: "request of a path probe's size", port: Port{40000, true}, script: "0 > - 0 0 50; 1 < -; 100", want: PortReport{Completed: 1}},
		{name: "unlisted TCP", port: Port{Number: 81}, script: "0 > S 99; 300", want: PortReport{Failed: 1, Ignored: true}},

		{
			name: "flood: new client", levels: noSYNs, script: opened + "3 > A 100 500 10; 4 < A 500 110 20; 100",
			want: PortReport{Completed: 1},
		},
		{name: "flood: old client", levels: noSYNs, script: exchange + "100", want: PortReport{Working: 1}},
		{name: "flood: keepalive", levels: noSYNs, script: "0 > A 99 500; 1 < A 500 100; 4 < A 500 100 20; 100"},
		{name: "flood of ACKs", levels: noSYNs, script: "0 > A 100 500; 1 < R 500; 2000"},
		{name: "bulk: served", levels: onlySYNs, script: opened + "1300", want: PortReport{Completed: 1}},
		{name: "bulk: SYN dropped", levels: onlySYNs, script: "0 > S 99; 300", want: PortReport{Failed: 1, Ignored: true}},
		{name: "bulk: no way back", levels: onlySYNs, script: "0 > S 99; 1 < SA 499 100; 1020 < SA 499 100; 3000", want: PortReport{Failed: 1}},
		{name: "bulk: direct", levels: onlySYNs, direct: true, script: "0 > S 99; 2 > A 100 500; 3000"},
		{name: "bulk: SYN proxy", levels: onlySYNs, script: "0 > S 99; 1 < SAZ 499 100; 2 > A 100 500; 3 < A 500 100; 3000"},
	} {
		for _, copies := range []int{1, 3} { // a VLAN on a bond shows each packet three times
			t.Run(fmt.Sprintf("%s/%d", c.name, copies), func(t *testing.T) {
				r := newReplay(web, dns)
				r.copies = copies
				r.vip.direct = c.direct
				r.tracker.sampling.rest = c.levels
				if c.port.Number == 0 {
					c.port = web
				}
				r.play(someClient, c.port, c.script)
				want := map[Port]PortReport{{}: {}, web: {}, dns: {}}
				want[r.vip.listed(c.port)] = c.want
				if diff := cmp.Diff(want, r.total.Ports); diff != "" || !r.total.Packets {
					t.Errorf("packets %t (-want +got):\n%s", r.total.Packets, diff)
				}
			})
		}
	}
}

// A terminal restarts and reuses its port. The host answers the SYN with an ACK (RFC 5961), so it has not ignored it.
// Nor does a connection that goes on after such a SYN show that replies bypass this host.
func TestChallengeACKIsAnAnswer(t *testing.T) {
	for _, script := range []string{
		"0 > S 9000; 1 < A 520 110; 900",
		"0 > S 9000; 1 < A 520 110; 1000 > S 9000; 1001 < A 520 110; 5000",
		"0 > S 99; 1 < A 500 100; 2 > A 100 500 10; 3 < A 500 110 20; 4 > A 110 520; 900",
	} {
		r := newReplay(web)
		r.play(someClient, web, script)
		if got := r.total.Ports[web]; got.Ignored || r.vip.direct {
			t.Errorf("%s: %+v, direct %t", script, got, r.vip.direct)
		}
	}
}

func TestRetainedConnections(t *testing.T) {
	const request = "0 ^ A 100 500 10;"
	for name, c := range map[string]struct {
		mode   Mode
		script string
		want   PortReport
	}{
		"served":       {Retained, request + "1 < A 500 110 20; 2 ^ A 110 520; 300", PortReport{Working: 1}},
		"dropped":      {Retained, request + "200 ^ A 100 500 10; 300", PortReport{Stalled: 1, Unacknowledged: 1, Unanswered: 1, Ignored: true}},
		"no way back":  {Retained, request + "1 < A 500 110 20; 201 < A 500 110 20; 300", PortReport{Stalled: 1}},
		"relayed":      {Retained, request + "0 ~ A 100 500 10; 200 ^ A 100 500 10; 200 ~ A 100 500 10; 300", PortReport{}},
		"not retained": {Packets, request + "200 ^ A 100 500 10; 300", PortReport{}},
	} {
		r := newReplay(web)
		r.vip.mode = c.mode
		r.play(someClient, web, c.script)
		if diff := cmp.Diff(c.want, r.total.Ports[web]); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestSourcePortMakesNoProbe(t *testing.T) {
	for _, c := range []struct {
		script  string
		senders Senders
		want    PortReport
	}{
		{"0 > S 99; 300", Clients, PortReport{Failed: 1, Ignored: true}},
		{"0 > S 99; 1 < SA 499 100; 2 > A 100 500; 300", Clients, PortReport{Completed: 1}},
		{"0 > A 100 500 10; 200 > A 100 500 10; 300", Clients, PortReport{Stalled: 1, Unacknowledged: 1, Unanswered: 1, Ignored: true}},
		{"250 > RP 100; 2000", 0, PortReport{}},
		{"0 > SP 99; 250 > RP 100; 250 > SP 99; 2000", Probes, PortReport{}},
		{"0 > SP 99; 1 < SA 499 100; 2 > RZ 100; 2 > RP 100; 2000", Probes, PortReport{}},
		{"0 > SP 99; 1 < RA 0 100; 2000", Probes, PortReport{}},
		{"0 > SP 99; 1 < A 520 110; 2 > RZ 110; 2000", Probes, PortReport{}},
	} {
		for _, port := range []uint16{1024, 50000, 61440, 61695} {
			r := newReplay(web)
			r.play(netip.AddrPortFrom(someClient.Addr(), port), web, c.script)
			heardProbe := c.senders == Probes && r.total.Heard > 0
			if r.total.Ports[web] != c.want || r.total.Senders[web] != c.senders || heardProbe {
				t.Errorf("%q from port %d: %+v", c.script, port, r.total)
			}
		}
	}
}

func TestHeardCountsOlderConnectionsOnce(t *testing.T) {
	for script, want := range map[string]int{
		"0 > A 100 500 10; 200 > A 110 500 10; 900":       1,
		"0 < A 500 100 20; 900":                           0,
		"0 < A 500 100 20; 1 > A 100 520; 900":            1,
		"0 > S 99; 1 < SA 499 100; 2 > A 100 500 10; 900": 0,
	} {
		r := newReplay(web)
		r.play(someClient, web, script)
		if r.total.Heard != want {
			t.Errorf("%s: heard %d, want %d", script, r.total.Heard, want)
		}
	}
}

func TestOutgoingAndTunnelledPacketsAreNoArrivals(t *testing.T) {
	r := newReplay(web)
	r.play(someClient, web, "0 < A 500 100 20; 1 ~ A 100 520; 100")
	if r.total.Packets {
		t.Error("Packets is set")
	}
}

// The load rises and falls, so the sampling changes in the middle of handshakes.
func TestSamplingFailsNoHandshake(t *testing.T) {
	quiet := Port{Number: 81}
	r := newReplay(web, quiet)
	segments := []capture.Packet{
		{Flags: capture.SYN, Seq: 99},
		{Flags: capture.SYN | capture.ACK, Seq: 499, Ack: 100, Window: 1},
		{Flags: capture.ACK, Seq: 100, Ack: 500},
	}
	const seconds, step = 12, 25 * time.Millisecond
	accepted := 0
	sampled := false
	for i := range int(seconds * time.Second / step) {
		now := epoch.Add(time.Duration(i) * step)
		for age, p := range segments[:min(i+1, len(segments))] { // one segment of each handshake in a step
			born := i - age
			client := func(port int) netip.AddrPort {
				return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(born >> 8), byte(born)}), uint16(1024+port))
			}
			before := r.tracker.pacer.total
			for port := range []int{500, 5, 250, 5}[born/120] {
				r.send(now, direction(age%2), client(port), web, p)
			}
			r.send(now, direction(age%2), client(0), quiet, p)
			accepted += r.tracker.pacer.total - before
		}
		if r.tracker.pacer.due(now) {
			r.tracker.resample(r.tracker.pacer.next(r.tracker.sampling, r.tracker.vips, now), now)
		}
		sampled = sampled || r.total.Ports[web].Sampled
	}
	r.advance(epoch.Add(seconds * time.Second))
	if got := r.total.Ports[web]; got.Failed > 0 || got.Completed == 0 || !sampled || got.Sampled {
		t.Errorf("busy port: %+v, was sampled: %t", got, sampled)
	}
	if diff := cmp.Diff(PortReport{Completed: int(seconds*time.Second/step) - 2}, r.total.Ports[quiet]); diff != "" {
		t.Errorf("quiet port (-want +got):\n%s", diff)
	}
	if accepted > seconds*packetBudget {
		t.Errorf("%d packets were accepted", accepted)
	}
}

func TestEmptySampleIsNoSilence(t *testing.T) {
	for script, want := range map[string]bool{"0 > A 100 500; 100": true, "0 < A 500 100 20; 100": false} {
		r := newReplay(web)
		r.play(someClient, web, script)
		r.total = Report{}
		r.tracker.resample(sampling{rules: []rule{{vip4, map[Port]levels{{}: {established: maxLevel}}}}}, r.now)
		r.play(someClient, web, "200")
		if r.total.Packets != want {
			t.Errorf("after %q: Packets is %t", script, r.total.Packets)
		}
	}
}

func TestFlowsAreBounded(t *testing.T) {
	r := newReplay(web)
	for i := range maxFlows + 100 {
		r.send(epoch, toServer, netip.AddrPortFrom(someClient.Addr(), uint16(i)), web, capture.Packet{Flags: capture.ACK})
	}
	full := len(r.tracker.flows)
	r.advance(epoch.Add(recent))
	if full != maxFlows || len(r.tracker.flows) > 0 {
		t.Errorf("%d flows, and later %d", full, len(r.tracker.flows))
	}
}

// FuzzTracker parses and tracks arbitrary packets. The input repeats a byte of time and direction, one of length, and a packet.
func FuzzTracker(f *testing.F) {
	for _, ends := range [][2]string{{"10.0.0.2:40000", "192.0.2.1:80"}, {"[fd00::2]:40000", "[2001:db8::1]:80"}} {
		client, server := netip.MustParseAddrPort(ends[0]), netip.MustParseAddrPort(ends[1])
		syn := capture.Packet{Src: client, Dst: server, Protocol: unix.IPPROTO_TCP, Flags: capture.SYN}
		rejection := capture.Packet{Src: server, Dst: client, Protocol: unix.IPPROTO_ICMP, Data: append([]byte{3, 3, 7: 0}, encode(syn)...)}
		if client.Addr().Is6() {
			rejection.Protocol = unix.IPPROTO_ICMPV6
			rejection.Data[0] = capture.Unreachable6
		}
		var seed []byte
		for i, p := range []capture.Packet{syn, rejection, {Src: client, Dst: server, Protocol: unix.IPPROTO_UDP, Length: 3}} {
			seed = append(append(seed, byte(i%2), byte(len(encode(p)))), encode(p)...)
		}
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		table := tableOf([]Port{web, {80, true}}, vip4, vip6)
		tracker := newTracker(table, 7, newPacer(closeWatch(), epoch))
		now := epoch
		packets := 0
		for ; len(b) > 2; packets++ {
			size := min(int(b[1]), len(b)-2)
			now = now.Add(time.Duration(b[0]) * 10 * time.Millisecond)
			if p, ok := capture.ParseAny(b[2 : 2+size]); ok {
				tracker.packet(&p, direction(b[0]%4), now)
			}
			tracker.count(now)
			b = b[2+size:]
		}
		for _, v := range table.byPrefix {
			for port, counts := range v.ports {
				if counts.Completed+counts.Refused > packets || counts.Failed > packets {
					t.Errorf("%v: %+v of %d packets", port, counts, packets)
				}
			}
		}
	})
}
