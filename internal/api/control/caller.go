package control

import (
	"fmt"
	"net"
	"os"
	"os/user"

	"golang.org/x/sys/unix"
)

// noLoginUID is the login UID of a process outside any login session, such as a service.
const noLoginUID = "4294967295"

// describePeer names the user behind a connection to the control socket, and the login user
// where sudo or su made them differ. Both come from the kernel; a client could set SUDO_USER.
func describePeer(c net.Conn, uid string) string {
	login, err := os.ReadFile(fmt.Sprintf("/proc/%d/loginuid", peerPID(c)))
	if err != nil || string(login) == noLoginUID || string(login) == uid {
		return describeUser(uid)
	}
	return describeUser(string(login)) + " as " + describeUser(uid)
}

func describeUser(uid string) string {
	if u, err := user.LookupId(uid); err == nil {
		return u.Username + " (uid " + uid + ")"
	}
	return "uid " + uid
}

// peerPID is 0 where the peer is unknown or outside this PID namespace.
func peerPID(c net.Conn) (pid int32) {
	local, ok := c.(*net.UnixConn)
	if !ok {
		return 0
	}
	if raw, err := local.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			if cred, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
				pid = cred.Pid
			}
		})
	}
	return pid
}
