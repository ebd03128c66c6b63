package controlhttp

import (
	"net"

	"rhid/internal/sys/unixsocket"
)

// Listen opens the control socket with mode 0660. If group is not empty, that group owns the socket.
func Listen(path, group string) (net.Listener, error) {
	return unixsocket.Listen("control", path, group)
}
