package checks

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A network error is attributed to the target, the network or this host. The last is no evidence about the
// target.
func TestNetFailure(t *testing.T) {
	stopped, stop := context.WithCancel(t.Context())
	stop()
	late, end := context.WithDeadline(t.Context(), time.Unix(1, 0))
	defer end()
	in := func(err error) error { return &net.OpError{Op: "read", Err: &net.OpError{Op: "dial", Err: err}} }
	tests := []struct {
		ctx  context.Context
		err  error
		want string
	}{
		{t.Context(), in(os.NewSyscallError("connect", syscall.ECONNREFUSED)), "refused: connection refused"},
		{stopped, in(os.NewSyscallError("connect", syscall.ECONNREFUSED)), "refused: connection refused"},
		{t.Context(), in(os.NewSyscallError("socket", syscall.EMFILE)), "internal, blind: this process has no file descriptor left (EMFILE)"},
		{t.Context(), in(os.ErrDeadlineExceeded), "timeout: too late"},
		{t.Context(), in(&net.DNSError{IsTimeout: true}), "timeout: too late"},
		{late, in(errors.New("odd")), "timeout: too late"},
		{stopped, in(errors.New("odd")), "internal: the probe was stopped"},
		{t.Context(), in(errors.New("odd")), "network: odd"},
	}
	for _, tt := range tests {
		f := NetFailure(tt.ctx, tt.err, "too late")
		got := string(f.Cause)
		if f.Blind {
			got += ", blind"
		}
		if got += ": " + f.Detail; got != tt.want {
			t.Errorf("%v: %s, want %s", tt.err, got, tt.want)
		}
	}
	if f := Starved(fmt.Errorf("read: %w", syscall.ENFILE)); f == nil || !f.Blind {
		t.Errorf("no descriptor: %+v", f)
	}
	if f := Starved(syscall.ECONNREFUSED); f != nil {
		t.Errorf("refused is no lack of this host: %+v", f)
	}
}

// Long or malformed text from another program cannot corrupt a message.
func TestUntrustedTextIsSanitised(t *testing.T) {
	long := strings.Repeat("x", QuoteLimit)
	for got, want := range map[string]string{
		Quoted("a\n"):      `"a\n"`,
		Quoted(long):       `"` + long + `"`,
		Quoted(long + "y"): `"` + long + `"…`,
		OneLine([]byte("\n \t\n a\x1b[31m b\xff \nmore"), 100): "a [31m b?",
		OneLine([]byte("\n"), 100):                             "",
		Cut("12345", 5):                                        "12345",
		Cut("123456", 5):                                       "12…",
		Cut("1é3456", 5):                                       "1…",
	} {
		if got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
