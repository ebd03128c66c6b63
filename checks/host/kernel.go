package host

import (
	"context"
	"errors"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/checks"
)

const (
	kernelWait     = 2 * time.Second // for a probe without a deadline
	kernelAttempts = 3               // a dump that a change interrupted is retried
)

// fromKernel runs an rtnetlink(7) query in the calling thread's network namespace, and retries an
// interrupted dump. within is the probe's timeout, for messages.
func fromKernel[T any](ctx context.Context, within string, ask func(*netlink.Handle) (T, error)) (answer T, f *checks.Failure) {
	h, err := netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return answer, kernelFailure(ctx, err, within)
	}
	defer h.Close()
	wait := kernelWait
	if end, ok := ctx.Deadline(); ok {
		wait = max(time.Millisecond, time.Until(end))
	}
	if err := h.SetSocketTimeout(wait); err != nil {
		return answer, kernelFailure(ctx, err, within)
	}
	// Strict checking lets the kernel filter the dump. Before Linux 4.20 the kernel sends more, and the library
	// filters.
	_ = h.SetStrictCheck(true)
	for range kernelAttempts {
		// A signal can also interrupt the call, because the socket has a timeout.
		if answer, err = ask(h); !errors.Is(err, netlink.ErrDumpInterrupted) && !errors.Is(err, unix.EINTR) {
			break
		}
	}
	// Disabled IPv6 or a missing table is an empty result.
	isEmpty := errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EAFNOSUPPORT) || errors.Is(err, unix.EOPNOTSUPP)
	if err != nil && !isEmpty {
		return answer, kernelFailure(ctx, err, within)
	}
	return answer, nil
}

func kernelFailure(ctx context.Context, err error, within string) *checks.Failure {
	late := "the kernel did not answer within " + within
	if errors.Is(err, unix.EAGAIN) {
		return checks.Failf(checks.CauseInternal, "%s", late)
	}
	if f := checks.NetFailure(ctx, err, late); f.Cause != checks.CauseNetwork {
		return f
	}
	return checks.Failf(checks.CauseInternal, "the kernel did not answer: %v", err)
}

func linkNames(h *netlink.Handle) (map[int]string, error) {
	links, err := h.LinkList()
	out := make(map[int]string, len(links))
	for _, l := range links {
		out[l.Attrs().Index] = l.Attrs().Name
	}
	return out, err
}

func linkFailure(name string, flags uint32) *checks.Failure {
	switch {
	case flags&unix.IFF_UP == 0:
		return checks.Failf(checks.CauseAnswer, "interface %s is switched off (administratively down)", name)
	case flags&unix.IFF_LOWER_UP == 0:
		return checks.Failf(checks.CauseAnswer, "interface %s has no carrier", name)
	case flags&unix.IFF_RUNNING == 0: // RFC 2863: dormant or lowerLayerDown
		return checks.Failf(checks.CauseAnswer, "interface %s has carrier, but is not operational", name)
	}
	return nil
}
