package vrf

import (
	"errors"
	"fmt"
	"runtime"
	"unsafe" //nolint:depguard // x/sys has no wrapper for these calls

	"golang.org/x/sys/unix"
)

// BindChildren puts the TCP, UDP and ping sockets of the processes that the calling thread starts into the VRF.
// It cannot be undone, so the thread must be locked, and must exit.
//
// `ip vrf exec` does this with a BPF program, which takes privileges that a check must not have. Here seccomp
// hands each socket(2) call to this process, which answers with a bound socket (seccomp_unotify(2), Linux 5.9).
// The sockets therefore belong to this process's user, and a signal during the call makes it fail with EINTR.
func (n Name) BindChildren() error {
	if n == "" {
		return nil
	}
	fd, err := n.socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	unix.Close(fd)
	listener, err := interceptSockets()
	if err != nil {
		return fmt.Errorf("VRF %s needs Linux 5.9 and the seccomp system call: %w", n, err)
	}
	go n.serveSockets(listener)
	return nil
}

func (n Name) socket(family, kind, protocol int) (int, error) {
	fd, err := unix.Socket(family, kind|unix.SOCK_CLOEXEC, protocol)
	if err != nil {
		return -1, err
	}
	if err := n.Bind(fd); err != nil {
		unix.Close(fd)
		return -1, err
	}
	return fd, nil
}

// The structures of linux/seccomp.h.
type (
	notification struct {
		id         uint64
		_, _, _, _ uint32 // the process, flags, the system call and its architecture
		_          uint64 // the instruction pointer
		args       [6]uint64
	}
	response struct {
		id    uint64
		value int64
		errno int32 // negative
		flags uint32
	}
	newDescriptor struct {
		id                 uint64
		_, source, _, flag uint32
	}
)

// interceptSockets returns the descriptor that gets the socket(2) calls of this thread and its children.
func interceptSockets() (listener int, err error) {
	const (
		load, jumpIfEqual, verdict = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, unix.BPF_RET | unix.BPF_K
		numberOffset, archOffset   = 0, 4
	)
	arch, known := map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64}[runtime.GOARCH]
	if !known {
		return -1, errors.ErrUnsupported
	}
	filter := [...]unix.SockFilter{
		{Code: load, K: archOffset}, {Code: jumpIfEqual, K: arch, Jf: 3},
		{Code: load, K: numberOffset}, {Code: jumpIfEqual, K: unix.SYS_SOCKET, Jf: 1},
		{Code: verdict, K: unix.SECCOMP_RET_USER_NOTIF}, {Code: verdict, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return -1, err
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER,
		uintptr(unsafe.Pointer(&program))) //nolint:gosec // x/sys has no wrapper
	if errno != 0 {
		return -1, errno
	}
	// This request tests whether the kernel can pass descriptors. If it can, it looks for the intercepted call and fails
	// with ENOENT. An older kernel rejects the request itself.
	if _, err := ioctl(int(fd), unix.SECCOMP_IOCTL_NOTIF_ADDFD, &newDescriptor{}); !errors.Is(err, unix.ENOENT) {
		unix.Close(int(fd))
		return -1, errors.ErrUnsupported
	}
	return int(fd), nil
}

// serveSockets answers the intercepted socket(2) calls. It returns when the last of the processes has exited.
func (n Name) serveSockets(listener int) {
	defer unix.Close(listener)
	for {
		ready := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}} //nolint:gosec // a descriptor fits
		if _, err := unix.Poll(ready, -1); errors.Is(err, unix.EINTR) {
			continue
		} else if err != nil || ready[0].Revents&unix.POLLIN == 0 {
			return
		}
		var call notification
		if _, err := ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, &call); err != nil {
			continue // a signal has interrupted the caller
		}
		answer := n.answer(listener, &call)
		for err := error(unix.EINTR); errors.Is(err, unix.EINTR); {
			_, err = ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, &answer)
		}
	}
}

// answer creates a socket in the VRF for an intercepted call. It leaves raw sockets to the kernel, because this
// process may have a capability for them that the caller lacks.
//
//nolint:gosec // the arguments and results of socket(2) are C ints
func (n Name) answer(listener int, call *notification) response {
	family := int(int32(call.args[0]))
	kind := int(int32(call.args[1]))
	protocol := int(int32(call.args[2]))
	base := kind &^ (unix.SOCK_CLOEXEC | unix.SOCK_NONBLOCK)
	if (family != unix.AF_INET && family != unix.AF_INET6) || (base != unix.SOCK_STREAM && base != unix.SOCK_DGRAM) {
		return response{id: call.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	}
	fd, err := n.socket(family, kind, protocol)
	if err == nil {
		defer unix.Close(fd)
		passed := newDescriptor{id: call.id, source: uint32(fd), flag: uint32(kind & unix.O_CLOEXEC)}
		fd, err = ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_ADDFD, &passed)
	}
	if errno := unix.Errno(0); errors.As(err, &errno) {
		return response{id: call.id, errno: -int32(errno)}
	}
	return response{id: call.id, value: int64(fd)}
}

func ioctl[T any](fd int, request uintptr, argument *T) (int, error) {
	result, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(unsafe.Pointer(argument))) //nolint:gosec // no wrapper
	if errno != 0 {
		return -1, errno
	}
	return int(result), nil
}
