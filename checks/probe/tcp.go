package probe

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"strings"

	"golang.org/x/sys/unix"

	"rhid/checks"
	"rhid/internal/sys/secret"
)

// tcpOptions are the settings of a tcp check. Without any it only connects.
type tcpOptions struct {
	// The check sends this text once it has connected. Write a line end as `\r\n`, within double quotes.
	Send string `yaml:"send" secret:"text"`

	// Use this in place of `send` for binary data. Write hexadecimal digits, with spaces if you like.
	SendHex string `yaml:"send_hex" secret:"hex"`

	// This text must come within the first 64 KiB of the answer. If nothing is expected, the check waits for no answer.
	Expect string `yaml:"expect"`

	// Use this in place of `expect` for a binary answer. Write hexadecimal digits, with spaces if you like.
	ExpectHex string `yaml:"expect_hex"`

	// With `contains`, the expected data may be anywhere in the answer. With `prefix`, the answer must begin with it.
	Match string `yaml:"match" default:"contains" enum:"contains,prefix"`
}

const (
	tcpAnswerLimit = 64 << 10 // bytes of a response that are searched
	tcpFirstBuffer = 512      // enough for a banner or a status line
)

func (o *tcpOptions) Problems() checks.Problems {
	ps := EitherKey("send", o.Send, "send_hex", o.SendHex)
	ps = append(ps, EitherKey("expect", o.Expect, "expect_hex", o.ExpectHex)...)
	if _, err := unhex(o.SendHex); err != nil && secret.References(o.SendHex) == nil {
		ps.Add("send_hex", "%v", err)
	}
	want, err := unhex(o.ExpectHex)
	if err != nil {
		ps.Add("expect_hex", "%v", err)
	}
	if len(want) > tcpAnswerLimit || len(o.Expect) > tcpAnswerLimit {
		ps.Add("expect", "is longer than the %d bytes of an answer that are inspected", tcpAnswerLimit)
	}
	if o.Match == "prefix" && o.Expect == "" && o.ExpectHex == "" {
		ps.Add("match", "needs expect or expect_hex")
	}
	return ps
}

// ConnectsOnly reports that the check awaits no answer.
func (o *tcpOptions) ConnectsOnly() bool { return o.Expect == "" && o.ExpectHex == "" }

func unhex(s string) ([]byte, error) {
	b, err := hex.DecodeString(strings.Join(strings.Fields(s), ""))
	if err != nil {
		return nil, errors.New("must be pairs of hexadecimal digits, as in \"30 0a ff\"")
	}
	return b, nil
}

type tcpProbe struct {
	dialer
	send   []byte
	want   []byte
	prefix bool
	buf    []byte // for the answer; probes of one Prober never overlap
}

func (o *tcpOptions) Prober(t checks.Target) (checks.Prober, error) {
	return o.probeOf(t), nil
}

// probeOf creates the prober state that tcp and udp share. Problems allows the text or its hexadecimal form, not both.
func (o *tcpOptions) probeOf(t checks.Target) *tcpProbe {
	send, _ := unhex(o.SendHex) // validated by Problems
	want, _ := unhex(o.ExpectHex)
	return &tcpProbe{dialer: dialer{t}, send: append(send, o.Send...), want: append(want, o.Expect...), prefix: o.Match == "prefix"}
}

func (p *tcpProbe) Probe(ctx context.Context) checks.Result {
	to, f := p.Resolve(ctx)
	if f != nil {
		return f.Result("")
	}
	if len(p.send) == 0 && len(p.want) == 0 {
		if err := p.handshake(ctx, to); err != nil {
			return p.dialFailure(ctx, err).Result("")
		}
		return checks.Result{OK: true, Detail: "connected"}
	}
	conn, err := p.open(ctx, unix.SOCK_STREAM, 0, to, nil)
	if err != nil {
		return p.dialFailure(ctx, err).Result("")
	}
	defer conn.Close()
	defer bind(ctx, conn)()
	if len(p.send) > 0 {
		if _, err := conn.Write(p.send); err != nil {
			return checks.NetFailure(ctx, err, "connected, but could not send within "+p.Within()).Result("")
		}
	}
	if len(p.want) == 0 {
		return checks.Result{OK: true, Detail: "connected and sent"}
	}
	return p.await(ctx, conn).Result("answered as expected")
}

func (p *tcpProbe) await(ctx context.Context, conn io.Reader) *checks.Failure {
	if p.buf == nil {
		p.buf = make([]byte, max(tcpFirstBuffer, len(p.want)))
	}
	n := 0
	for {
		m, err := conn.Read(p.buf[n:])
		// The expected text may span two reads.
		from := max(0, n-len(p.want)+1)
		n += m
		if done, f := p.evaluate(p.buf[:n], from); done {
			return f
		}
		switch {
		case errors.Is(err, io.EOF) && n == 0:
			return checks.Failf(checks.CauseAnswer, "the target closed the connection without an answer")
		case errors.Is(err, io.EOF):
			return checks.Failf(checks.CauseAnswer, "answered %s and closed the connection, wanted %s",
				checks.Quoted(p.buf[:n]), checks.Quoted(p.want))
		case err != nil:
			return p.cutShort(ctx, err, p.buf[:n])
		case n == tcpAnswerLimit:
			return checks.Failf(checks.CauseAnswer, "the first %d bytes of the answer do not contain %s", n, checks.Quoted(p.want))
		case n == len(p.buf):
			p.buf = append(p.buf, make([]byte, min(n, tcpAnswerLimit-n))...)
		}
	}
}

// evaluate checks the response so far; the bytes before from were already searched. done is set once it
// matches or can no longer match.
func (p *tcpProbe) evaluate(got []byte, from int) (done bool, f *checks.Failure) {
	if !p.prefix {
		return bytes.Contains(got[from:], p.want), nil
	}
	if k := min(len(got), len(p.want)); !bytes.Equal(got[:k], p.want[:k]) {
		return true, checks.Failf(checks.CauseAnswer, "answered %s, wanted %s at the start",
			checks.Quoted(got), checks.Quoted(p.want))
	}
	return len(got) >= len(p.want), nil
}

func (p *tcpProbe) cutShort(ctx context.Context, err error, got []byte) *checks.Failure {
	f := checks.NetFailure(ctx, err, "connected, but no answer within "+p.Within())
	if f.Cause == checks.CauseTimeout && len(got) > 0 {
		return checks.Failf(checks.CauseAnswer, "answered %s and nothing more within %s, wanted %s",
			checks.Quoted(got), p.Within(), checks.Quoted(p.want))
	}
	return f
}
