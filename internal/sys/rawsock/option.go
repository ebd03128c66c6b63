package rawsock

import (
	"unsafe" //nolint:depguard // x/sys has no getsockopt that passes a buffer in

	"golang.org/x/sys/unix"
)

// QueryOption calls getsockopt(2) for an option whose buffer holds first the question and then the answer.
func QueryOption(fd, level, option int, buffer []byte) error {
	size := uint32(len(buffer))
	_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), uintptr(level), uintptr(option),
		uintptr(unsafe.Pointer(&buffer[0])), uintptr(unsafe.Pointer(&size)), 0)
	if errno != 0 {
		return errno
	}
	return nil
}
