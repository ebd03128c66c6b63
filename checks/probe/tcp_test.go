package probe

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/checks/checktest"
)

func TestTCPAnswers(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 70<<10)
	wantStates(t, []state{
		{"connect only", &tcpOptions{}, holds(), "ok: connected"},
		{"send only", &tcpOptions{Send: "QUIT\r\n"}, answers(true), "ok: connected and sent"},
		{"banner", &tcpOptions{Expect: "SSH-2.0"}, holds("SSH-2.0-x\r\n"), "ok: answered as expected"},
		{"somewhere in the answer", &tcpOptions{Send: "PING\n", Expect: "PONG"}, answers(true, "+PONG\r\n"), "ok: answered as expected"},
		{"split over packets", &tcpOptions{Expect: "hello world"}, holds("say hel", "lo wor", "ld"), "ok: answered as expected"},
		{"beyond the first buffer", &tcpOptions{Expect: "END"}, holds(long[:60<<10] + "END"), "ok: answered as expected"},
		{"hex", &tcpOptions{SendHex: "00 01", ExpectHex: "00 0C ff"}, answers(true, "\x00\x0c\xff\x01"), "ok: answered as expected"},
		{"prefix", &tcpOptions{Expect: "220 ", Match: "prefix"}, holds("22", "0 ready\r\n"), "ok: answered as expected"},
		{"prefix elsewhere", &tcpOptions{Expect: "ready", Match: "prefix"}, holds("220 ready\r\n"),
			`answer: answered "220 ready\r\n", wanted "ready" at the start`},
		{"wrong answer", &tcpOptions{Send: "PING\n", Expect: "PONG"}, answers(true, "-ERR\r\n"),
			`answer: answered "-ERR\r\n" and closed the connection, wanted "PONG"`},
		{"half closed", &tcpOptions{Send: "PING\n", Expect: "PONG"}, halfCloses(), "answer: the target closed the connection without an answer"},
		{"mute", &tcpOptions{Expect: "x"}, holds(), "timeout: connected, but no answer within 300ms"},
		{"stops half way", &tcpOptions{Expect: "hello"}, holds("hel"), `answer: answered "hel" and nothing more within 1s, wanted "hello"`},
		{"endless", &tcpOptions{Expect: "END"}, holds(long), `answer: the first 65536 bytes of the answer do not contain "END"`},
		{"reset", &tcpOptions{Expect: "x"}, func(c net.Conn) { _ = c.(*net.TCPConn).SetLinger(0) }, "network: connection reset by the target"},
	})
}

// from returns a target with a source address.
func from(source string, to netip.AddrPort) checks.Target {
	return checks.Target{Host: to.Addr().String(), Port: to.Port(), Source: netip.MustParseAddr(source)}
}

func TestConnections(t *testing.T) {
	x := &tcpOptions{Expect: "x"}
	datagram := &udpOptions{Send: "x"}
	note := func(c net.Conn) {
		if from := c.RemoteAddr().String(); strings.HasPrefix(from, "127.0.0.77:") || strings.HasPrefix(from, "[::1]:") {
			holds("x")(c)
		}
	}
	named := from("127.0.0.77", serve(t, "127.0.0.1:0", note))
	named.Host = "localhost"
	// A connected UDP socket reserves its port, and refuses all other peers.
	taken, err := net.Dial("udp", "127.0.0.1:9")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	wantStates(t, []state{
		{"refused", x, checktest.ClosedPort(t), "refused: connection refused"},
		{"refused, UDP", datagram, addrPort(t, taken.LocalAddr()),
			"refused: port closed: the target says that nothing listens there (ICMP port unreachable)"},
		{"black hole", x, blackHole(t), "timeout: no answer within 300ms (SYN not answered)"},
		{"no such name", x, limited{checks.Target{Host: "server.invalid", Port: 1}, shortLimit}, "resolve: name server.invalid ..."},
		{"source", x, from("127.0.0.77", serve(t, "127.0.0.1:0", note)), "ok: answered as expected"},
		{"source, IPv6", x, from("::1", serve(t, "[::1]:0", note)), "ok: answered as expected"},
		{"source, IPv6, UDP", datagram, from("::1", serveUDP(t, "[::1]:0", answer("x"))), "ok: answered as expected"},
		{"source and name", x, named, "ok: answered as expected"},
		{"source elsewhere", x, from("192.0.2.77", checktest.ClosedPort(t)),
			"internal: source address 192.0.2.77 is not on this host, or it has no free port left"},
		{"source elsewhere, UDP", datagram, from("192.0.2.77", checktest.ClosedPort(t)),
			"internal: source address 192.0.2.77 is not on this host, or it has no free port left"},
	})
	for _, o := range withICMPIfPermitted(t, x, &httpOptions{}, datagram) {
		wantStates(t, []state{{"device", o, checks.Target{Host: "127.0.0.1", Port: 9, Device: "no-such-if"},
			"internal: interface no-such-if is not on this host"}})
	}
}

// A probe that is stopped ends at once, whether it connects or waits for an answer.
func TestStopped(t *testing.T) {
	for _, to := range []netip.AddrPort{blackHole(t), serve(t, "127.0.0.1:0", holds())} {
		p, err := newProber(&tcpOptions{Expect: "x"}, targetOf(to, probeLimit))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(20*time.Millisecond, cancel)
		res := p.Probe(ctx)
		checktest.WantOutcome(t, res, "internal: the probe was stopped")
		if time.Duration(res.Took) > probeLimit/2 {
			t.Errorf("took %s to stop", res.Took)
		}
	}
}

func TestErrnoFailure(t *testing.T) {
	tests := map[syscall.Errno]checks.Cause{
		syscall.ECONNREFUSED:  checks.CauseRefused,
		syscall.ECONNRESET:    checks.CauseNetwork,
		syscall.EPIPE:         checks.CauseNetwork,
		syscall.ENETUNREACH:   checks.CauseNetwork,
		syscall.EHOSTUNREACH:  checks.CauseNetwork,
		syscall.ENETDOWN:      checks.CauseNetwork,
		syscall.ETIMEDOUT:     checks.CauseTimeout,
		syscall.EMFILE:        checks.CauseInternal,
		syscall.ENFILE:        checks.CauseInternal,
		syscall.ENOBUFS:       checks.CauseInternal,
		syscall.EADDRNOTAVAIL: checks.CauseInternal,
		syscall.EADDRINUSE:    checks.CauseInternal,
		syscall.EPERM:         checks.CauseInternal,
		syscall.EINVAL:        checks.CauseInternal,
	}
	for e, want := range tests {
		err := &net.OpError{Op: "dial", Net: "tcp", Err: e}
		f := checks.NetFailure(context.Background(), err, "late")
		if f.Cause != want || f.Detail == "" || f.Detail == "late" {
			t.Errorf("%v: %s %q, want cause %s and a sentence of its own", e, f.Cause, f.Detail, want)
		}
	}
}

func TestTCPLeavesNothingOpen(t *testing.T) {
	up := serve(t, "127.0.0.1:0", holds("no"))
	down := checktest.ClosedPort(t)
	probes := []struct {
		o  checks.Options
		to netip.AddrPort
	}{{&tcpOptions{}, up}, {&tcpOptions{Expect: "yes"}, up}, {&tcpOptions{}, down}}
	run := func() {
		for _, p := range probes {
			probeOnce(t, p.o, targetOf(p.to, 20*time.Millisecond))
		}
	}
	run()
	before := checktest.OpenFiles(t)
	for range 20 {
		run()
	}
	checktest.Eventually(t, "all connections are closed", func() bool { return checktest.OpenFiles(t) <= before })
}

func TestOneLine(t *testing.T) {
	tests := []struct {
		in    string
		limit int
		want  string
	}{
		{"OK - all fine\nmore", 256, "OK - all fine"},
		{"\n\n  second \r\n", 256, "second"},
		{"\x1b[31mred\x00", 256, "[31mred"},
		{"bad \xff\xfe bytes", 256, "bad ? bytes"},
		{strings.Repeat("é", 20), 16, strings.Repeat("é", 6) + "…"},
		{"", 16, ""},
	}
	for _, tt := range tests {
		got := checks.OneLine([]byte(tt.in), tt.limit)
		if d := cmp.Diff(tt.want, got); d != "" || len(got) > tt.limit {
			t.Errorf("%q (-want +got):\n%s", tt.in, d)
		}
	}
}

func FuzzOneLine(f *testing.F) {
	f.Add([]byte("OK | x=1\n"))
	f.Add([]byte("\xff\x00é\r\n"))
	f.Add(bytes.Repeat([]byte("日"), 200))
	f.Fuzz(func(t *testing.T, b []byte) {
		s := checks.OneLine(b, lineLimit)
		if len(s) > lineLimit || strings.ContainsAny(s, "\n\r\x00\x1b") || strings.ToValidUTF8(s, "") != s {
			t.Errorf("%q became %q", b, s)
		}
	})
}

const lineLimit = 256 // bytes of a line in the test of OneLine
