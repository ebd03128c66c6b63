package control

import (
	"net"

	"rhid/internal/sys/unixsocket"
)

// Listen opens the control socket with mode 0660 and, unless empty, the group.
func Listen(path, group string) (net.Listener, error) {
	return unixsocket.Listen("control", path, group)
}
