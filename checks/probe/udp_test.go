package probe

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"rhid/checks"
)

// serveUDP answers each datagram with the result of f, unless that is nil, until the test ends.
func serveUDP(t *testing.T, addr string, f func(got []byte) []byte) netip.AddrPort {
	t.Helper()
	pc, err := net.ListenPacket("udp", addr)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		buf := make([]byte, maxDatagram)
		for {
			n, from, err := pc.ReadFrom(buf)
			if err != nil {
				return
			}
			if answer := f(buf[:n]); answer != nil {
				_, _ = pc.WriteTo(answer, from) // the probe may have closed already
			}
		}
	}()
	t.Cleanup(func() {
		pc.Close()
		<-done
	})
	return addrPort(t, pc.LocalAddr())
}

func answer(text string) func([]byte) []byte { return func([]byte) []byte { return []byte(text) } }

func mute([]byte) []byte { return nil }

func TestUDP(t *testing.T) {
	long := strings.Repeat("x", udpAnswerLimit-3) + "END" + strings.Repeat("x", 50000)
	wantStates(t, []state{
		{"any answer", &udpOptions{Send: "PING"}, answer("?"), "ok: answered as expected"},
		{"empty answer", &udpOptions{Send: "PING"}, answer(""), "ok: answered as expected"},
		{"contains", &udpOptions{Send: "PING", Expect: "PONG"}, answer("+PONG\n"), "ok: answered as expected"},
		{"as long as can be", &udpOptions{Send: "PING", Expect: "END"}, answer(long), "ok: answered as expected"},
		{"what was sent", &udpOptions{SendHex: "00 ff", ExpectHex: "00ff", Match: "prefix"}, func(b []byte) []byte { return b },
			"ok: answered as expected"},
		{"wrong answer", &udpOptions{Send: "PING", Expect: "PONG"}, answer("ERR"), `answer: answered "ERR", wanted "PONG"`},
		{"too short for the prefix", &udpOptions{Send: "PING", Expect: "PONG", Match: "prefix"}, answer("PO"),
			`answer: answered "PO", wanted "PONG"`},
		{"another prefix", &udpOptions{Send: "PING", Expect: "PONG", Match: "prefix"}, answer("-PONG"),
			`answer: answered "-PONG", wanted "PONG" at the start`},
		{"mute", &udpOptions{Send: "PING"}, mute, "timeout: no answer within 300ms"},
		{"mute as it should be", &udpOptions{Send: "PING", Silence: "ok"}, limited{mute, shortLimit},
			"ok: sent, and no ICMP port unreachable was received"},
		{"answers although it need not", &udpOptions{Send: "PING", Silence: "ok"}, answer("x"), "ok: answered as expected"},
	})
}

func FuzzJudgeDatagram(f *testing.F) {
	f.Add([]byte("+PONG\r\n"), []byte("PONG"), false)
	f.Add([]byte("PO"), []byte("PONG"), true)
	f.Add([]byte{}, []byte{0}, true)
	f.Fuzz(func(t *testing.T, got, want []byte, prefix bool) {
		p := tcpProbe{want: want, prefix: prefix}
		fail := p.judgeDatagram(got)
		right := strings.Contains(string(got), string(want))
		if prefix {
			right = strings.HasPrefix(string(got), string(want))
		}
		if (fail == nil) != right {
			t.Errorf("%q for %q, prefix %t: %+v", got, want, prefix, fail)
		}
		if fail != nil && (fail.Cause != checks.CauseAnswer || len(fail.Detail) > 8*checks.QuoteLimit+80) {
			t.Errorf("%+v", fail)
		}
	})
}
