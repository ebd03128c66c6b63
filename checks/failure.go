package checks

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"unicode"

	"rhid/internal/sys/prose"
)

// QuoteLimit is the maximum number of response bytes quoted in a message.
const QuoteLimit = 60

// Failure says why a probe failed; nil means success. It does not implement error, because a nil *Failure stored
// in an error would not compare equal to nil.
type Failure struct {
	Cause  Cause
	Detail string
	Blind  bool // this host lacked the resources to probe: no evidence about the target
	Denied bool // this process lacks the permission to use the target's socket
}

// Failf returns a Failure with a formatted message for Result.Detail.
func Failf(c Cause, format string, args ...any) *Failure {
	return &Failure{Cause: c, Detail: fmt.Sprintf(format, args...)}
}

// Blindf returns a Failure for a host that lacks the resources to probe.
func Blindf(format string, args ...any) *Failure {
	return &Failure{Cause: CauseInternal, Detail: fmt.Sprintf(format, args...), Blind: true}
}

// Result converts f to a Result. A nil f is a success with the message good.
func (f *Failure) Result(good string) Result {
	if f == nil {
		return Result{OK: true, Detail: good}
	}
	return Result{Cause: f.Cause, Detail: f.Detail, Blind: f.Blind}
}

// ProbeFunc adapts a function to the Prober interface.
type ProbeFunc func(ctx context.Context) Result

// Probe calls p.
func (p ProbeFunc) Probe(ctx context.Context) Result { return p(ctx) }

// Starved returns a Failure if err means that this host is out of resources, and nil otherwise.
func Starved(err error) *Failure {
	errno, _ := errors.AsType[syscall.Errno](err)
	if f := errnoFailure(errno); f != nil && f.Blind {
		return f
	}
	return nil
}

// errnoFailure returns the Failure for an errno that means the same in every phase of a probe, and nil for
// other values.
func errnoFailure(e syscall.Errno) *Failure {
	switch e {
	case syscall.ECONNREFUSED:
		return Failf(CauseRefused, "connection refused")
	case syscall.ECONNRESET, syscall.EPIPE:
		return Failf(CauseNetwork, "connection reset by the target")
	case syscall.ENETUNREACH:
		return Failf(CauseNetwork, "network unreachable: this host has no route to the target")
	case syscall.EHOSTUNREACH:
		return Failf(CauseNetwork, "host unreachable: nothing answers for the target's address")
	case syscall.ENETDOWN:
		return Failf(CauseNetwork, "the interface towards the target is down")
	case syscall.ETIMEDOUT:
		return Failf(CauseTimeout, "the kernel gave up waiting for the target")
	case syscall.EMFILE:
		return Blindf("this process has no file descriptor left (EMFILE)")
	case syscall.ENFILE:
		return Blindf("this host has no file descriptor left (ENFILE)")
	case syscall.ENOBUFS, syscall.ENOMEM:
		return Blindf("this host has no memory left for the connection")
	case syscall.EADDRNOTAVAIL:
		return Failf(CauseInternal, "the source address is not on this host, or it has no free port left")
	case syscall.EADDRINUSE:
		return Blindf("this host has no free port left for the connection")
	case syscall.EACCES, syscall.EPERM:
		return Failf(CauseInternal, "this host blocks the outgoing packet: firewall or prohibiting route")
	case syscall.EINVAL:
		return Failf(CauseInternal, "this host cannot reach the target from the source address")
	default:
		return nil
	}
}

// NetFailure converts a network error to a Failure. late is the message for a timeout.
func NetFailure(ctx context.Context, err error, late string) *Failure {
	errno, _ := errors.AsType[syscall.Errno](err)
	if f := errnoFailure(errno); f != nil {
		return f
	}
	if errors.Is(context.Cause(ctx), context.Canceled) {
		return Failf(CauseInternal, "the probe was stopped")
	}
	var ne net.Error
	if errors.Is(err, os.ErrDeadlineExceeded) || (errors.As(err, &ne) && ne.Timeout()) || ctx.Err() != nil {
		return Failf(CauseTimeout, "%s", late)
	}
	return Failf(CauseNetwork, "%v", BareError(err))
}

// BareError strips the addresses that package net prepends to an error, because the caller already names
// the target.
func BareError(err error) error {
	var oe *net.OpError
	for errors.As(err, &oe) && oe.Err != nil {
		err = oe.Err
	}
	return err
}

// Quoted quotes at most QuoteLimit bytes of a response in Go syntax, so that it cannot corrupt a log line
// or a terminal.
func Quoted[T ~string | ~[]byte](b T) string {
	if len(b) > QuoteLimit {
		return fmt.Sprintf("%q…", b[:QuoteLimit])
	}
	return fmt.Sprintf("%q", b)
}

// OneLine sanitises another program's output for a message: it returns the first non-empty line, without
// control characters and at most limit bytes long.
func OneLine(b []byte, limit int) string {
	for line := range strings.Lines(strings.ToValidUTF8(string(b), "?")) {
		line = strings.Map(func(r rune) rune {
			if unicode.IsControl(r) {
				return ' '
			}
			return r
		}, line)
		line = strings.TrimSpace(line)
		if line != "" {
			return Cut(line, limit)
		}
	}
	return ""
}

// Cut shortens s to limit bytes without splitting a character.
func Cut(s string, limit int) string { return prose.Abbreviate(s, limit, "…") }
