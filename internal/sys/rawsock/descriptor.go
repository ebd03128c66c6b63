package rawsock

import (
	"cmp"
	"syscall"
)

// Control calls f with a socket's descriptor, which stays open meanwhile.
func Control(conn syscall.RawConn, f func(fd int) error) error {
	var err error
	closed := conn.Control(func(fd uintptr) { err = f(int(fd)) })
	return cmp.Or(closed, err)
}

// WithDescriptor is Control for a connection, a listener or a file.
func WithDescriptor(c syscall.Conn, f func(fd int) error) error {
	conn, err := c.SyscallConn()
	if err != nil {
		return err
	}
	return Control(conn, f)
}
