package clientprobe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"time"
)

const (
	// keepaliveInterval makes idle connections send packets: only then does a node that has taken over the VIP reset them.
	keepaliveInterval = time.Second
	maxAnswer         = 64 << 10 // bytes searched for Options.Expect
)

var errWrongAnswer = errors.New("the answer lacks the expected text")

// connect opens a connection and makes the first request, if any.
func (o *Options) connect(ctx context.Context) (net.Conn, error) {
	dialer := net.Dialer{Deadline: time.Now().Add(o.Timeout), KeepAliveConfig: net.KeepAliveConfig{
		Enable: true, Idle: keepaliveInterval, Interval: keepaliveInterval, Count: int(o.HeldTimeout/keepaliveInterval) - 1,
	}}
	conn, err := dialer.DialContext(ctx, "tcp", o.Target.String())
	if err != nil {
		return nil, err
	}
	if err := o.request(conn, dialer.Deadline); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// request writes Send and reads until Expect, or any byte if Expect is empty.
func (o *Options) request(conn net.Conn, deadline time.Time) error {
	if o.Send == "" && o.Expect == "" {
		return nil
	}
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, o.Send); err != nil {
		return err
	}
	var answer []byte
	for limited := io.LimitReader(conn, maxAnswer); ; {
		answer = slices.Grow(answer, 512)
		n, err := limited.Read(answer[len(answer):cap(answer)])
		answer = answer[:len(answer)+n]
		ended := errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded)
		switch {
		case n > 0 && bytes.Contains(answer, []byte(o.Expect)):
			return nil
		case ended && len(answer) > 0:
			return fmt.Errorf("%w: %.40q", errWrongAnswer, answer)
		case err != nil:
			return err
		}
	}
}

// hold keeps conn open until it fails or ctx ends, and closes it.
func (o *Options) hold(ctx context.Context, conn net.Conn) error {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	for {
		var nextRequest time.Time
		if o.HeldInterval > 0 {
			nextRequest = time.Now().Add(o.HeldInterval)
		}
		if err := conn.SetDeadline(nextRequest); err != nil {
			return err
		}
		// Reading between requests shows a reset at once, and drops the rest of the last answer.
		if _, err := io.Copy(io.Discard, conn); err == nil {
			return io.EOF
		} else if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		if err := o.request(conn, time.Now().Add(o.HeldTimeout)); err != nil {
			return err
		}
	}
}

// classify names the cause of a failure, with a detail where the name is not enough.
func classify(err error) (cause, detail string) {
	var netErr net.Error
	switch {
	case errors.Is(err, errWrongAnswer):
		return "answer", err.Error()
	case errors.Is(err, syscall.ECONNREFUSED):
		return "refused", ""
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return "reset", ""
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return "unreachable", ""
	case errors.Is(err, io.EOF):
		return "closed", ""
	case errors.As(err, &netErr) && netErr.Timeout():
		return "timeout", ""
	}
	return "error", err.Error()
}
