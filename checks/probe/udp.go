package probe

import (
	"strings"
	"time"

	"rhid/checks"
)

const (
	udpAnswerLimit = 8 << 10 // bytes of a response that are searched, and the size of a check's buffer
	maxDatagram    = 65507   // bytes that one datagram carries over IPv4 (65535 - 20 - 8)
)

type udpOptions struct {
	// The check sends a datagram with this text. It needs either this key or `send_hex`.
	Send string `yaml:"send" secret:"text"`

	// Use this in place of `send` for binary data. Write hexadecimal digits, with spaces if you like.
	SendHex string `yaml:"send_hex" secret:"hex"`

	// This text must come within the first 8 KiB of the reply. By default any reply passes.
	Expect string `yaml:"expect"`

	// Use this in place of `expect` for a binary answer. Write hexadecimal digits, with spaces if you like.
	ExpectHex string `yaml:"expect_hex"`

	// With `contains`, the expected data may be anywhere in the answer. With `prefix`, the answer must begin with it.
	Match string `yaml:"match" default:"contains" enum:"contains,prefix"`

	// This says whether a run without a reply fails. Use `ok` for a server that never answers, such as syslog; an ICMP port
	// unreachable still fails the check.
	Silence string `yaml:"silence" default:"fail" enum:"fail,ok"`
}

func (o *udpOptions) Problems() checks.Problems {
	var ps checks.Problems
	if o.Send == "" && o.SendHex == "" {
		ps.Add("send", "is missing: a udp check needs a payload; use send or send_hex")
	}
	const tooLong = "is longer than the %d bytes of a datagram"
	if len(o.Send) > maxDatagram {
		ps.Add("send", tooLong, maxDatagram)
	}
	if hexDigits := strings.Join(strings.Fields(o.SendHex), ""); len(hexDigits)/2 > maxDatagram {
		ps.Add("send_hex", tooLong, maxDatagram)
	}
	if o.Silence == "ok" && o.Expect+o.ExpectHex != "" {
		ps.Add("silence", "cannot be ok when an answer is expected")
	}
	if want, _ := unhex(o.ExpectHex); max(len(want), len(o.Expect)) > udpAnswerLimit {
		ps.Add("expect", "is longer than the %d bytes of an answer that are inspected", udpAnswerLimit)
		return ps
	}
	return append(ps, o.exchange().Problems()...)
}

// exchange returns the settings that udp shares with tcp.
func (o *udpOptions) exchange() *tcpOptions {
	return &tcpOptions{Send: o.Send, SendHex: o.SendHex, Expect: o.Expect, ExpectHex: o.ExpectHex, Match: o.Match}
}

func (o *udpOptions) Prober(t checks.Target) (checks.Prober, error) {
	p := o.exchange().probeOf(t)
	return newSessionProber(t, "udp", "UDP", func(s *session) string {
		s.send(p.send)
		if s.failed != nil {
			return ""
		}
		if d, ok := s.ctx.Deadline(); ok && o.Silence == "ok" {
			_ = s.conn.SetReadDeadline(time.Now().Add(time.Until(d) / 2)) // cannot fail where bind succeeded
		}
		if p.buf == nil {
			p.buf = make([]byte, udpAnswerLimit)
		}
		n, err := s.conn.Read(p.buf)
		if err == nil {
			s.failed = p.judgeDatagram(p.buf[:n])
			return "answered as expected"
		}
		s.failed = s.readFailure(err, "answer")
		if o.Silence == "ok" && s.failed.Cause == checks.CauseTimeout && s.ctx.Err() == nil {
			s.failed = nil
		}
		return "sent, and no ICMP port unreachable was received"
	}), nil
}

// judgeDatagram evaluates the first response. Each probe uses a new port, so it cannot belong to an earlier probe.
func (p *tcpProbe) judgeDatagram(got []byte) *checks.Failure {
	done, f := p.evaluate(got, 0)
	if done {
		return f
	}
	return checks.Failf(checks.CauseAnswer, "answered %s, wanted %s", checks.Quoted(got), checks.Quoted(p.want))
}
