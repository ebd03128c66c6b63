package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"unsafe" //nolint:depguard // x/sys has no wrapper for seccomp

	"golang.org/x/sys/unix"

	"rhid/checks"
)

// This file has what scripts need beyond exec checks: a trial without the network, and the diagnosis of their confinement.

// Try is Run for a command that must not reach other machines: it cannot open an IP socket. If it has tried to, its failure
// proves nothing, so the result is OK unless the command was also denied something else.
func Try(ctx context.Context, argv, env []string) checks.Result {
	return runScript(ctx, execProbe{Argv: argv, Env: env, Offline: true})
}

// denials are the messages by which the C library, sudo and systemctl report a confinement, with the cure of each.
// A script has no other way to say why it has failed, and often exits with status 0 all the same.
var denials = []struct {
	messages []string
	cure     string
}{
	{
		[]string{"read-only file system"},
		"the sandbox of rhid-exec is read-only, so add ReadWritePaths=DIRECTORY with systemctl edit rhid-exec, " +
			"let the user rhid-check write there, and restart rhid",
	},
	{
		[]string{"permission denied", "operation not permitted", "access denied", "authentication required", "no new privileges"},
		"it runs as the user rhid-check, without sudo, /root or /home, so give that user access, " +
			"or set User= with systemctl edit rhid-exec, and restart rhid",
	},
}

// CureOfDenial says how to give a script what its Detail shows it was denied, or returns "".
func CureOfDenial(detail string) string {
	detail = strings.ToLower(detail)
	for _, d := range denials {
		if slices.ContainsFunc(d.messages, func(message string) bool { return strings.Contains(detail, message) }) {
			return d.cure
		}
	}
	return ""
}

// deniedLine returns the first line of a command's errors that reports a denial, or "".
func (g *group) deniedLine() string {
	for line := range bytes.Lines(g.errout.head) {
		if text := checks.OneLine(line, execLineLimit); CureOfDenial(text) != "" {
			return text
		}
	}
	return ""
}

var errCannotIsolate = errors.New("not run, because this host cannot keep it off the network")

// offline keeps a command off the network, and notes whether it has missed that.
type offline struct{ hasTried atomic.Bool }

// BindChildren makes socket(2) fail for IPv4 and IPv6 in the processes that the calling thread starts. The thread must then exit.
func (o *offline) BindChildren() error {
	const (
		load, jumpIfEqual, verdict = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, unix.BPF_RET | unix.BPF_K
		numberOffset, familyOffset = 0, 16
	)
	if runtime.GOARCH != "amd64" && runtime.GOARCH != "arm64" { // The offsets are those of a little-endian machine.
		return errCannotIsolate
	}
	filter := [...]unix.SockFilter{
		{Code: load, K: numberOffset}, {Code: jumpIfEqual, K: unix.SYS_SOCKET, Jf: 4},
		{Code: load, K: familyOffset}, {Code: jumpIfEqual, K: unix.AF_INET, Jt: 1}, {Code: jumpIfEqual, K: unix.AF_INET6, Jf: 1},
		{Code: verdict, K: unix.SECCOMP_RET_USER_NOTIF}, {Code: verdict, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("%w: %w", errCannotIsolate, err)
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER,
		uintptr(unsafe.Pointer(&program))) //nolint:gosec // x/sys has no wrapper
	if errno != 0 {
		return fmt.Errorf("%w: %w", errCannotIsolate, errno)
	}
	go o.awaitAttempt(int(listener))
	return nil
}

// awaitAttempt returns at the first intercepted call, or when all processes have exited. Closing the listener fails that call and all
// later ones.
func (o *offline) awaitAttempt(listener int) {
	defer unix.Close(listener)
	ready := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}} //nolint:gosec // a descriptor fits
	for err := error(unix.EINTR); errors.Is(err, unix.EINTR); {
		_, err = unix.Poll(ready, -1)
	}
	o.hasTried.Store(ready[0].Revents&unix.POLLIN != 0)
}

func (p *execProbe) probeOffline(ctx context.Context) checks.Result {
	var network offline
	result := p.probeIn(ctx, &network)
	if !result.OK && network.hasTried.Load() && CureOfDenial(result.Detail) == "" {
		return checks.Result{OK: true, Detail: "it needs the network, so the rest was not tried"}
	}
	return result
}
