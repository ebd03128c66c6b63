package control

import (
	"fmt"
	"net/http"
	"os"
	"os/user"
)

// noLoginUID is the login UID of a process outside any login session, such as a service.
const noLoginUID = "4294967295"

// caller names the user at the other end of the control socket for the audit log, and the login user
// where sudo or su made them differ. Both come from the kernel; a client could set SUDO_USER.
func caller(r *http.Request) string {
	g, ok := r.Context().Value(connKey{}).(*limitedConn)
	if !ok || g.peer == nil {
		return "unknown"
	}
	uid := fmt.Sprint(g.peer.Uid)
	login, err := os.ReadFile(fmt.Sprintf("/proc/%d/loginuid", g.peer.Pid)) // the PID is 0 outside this PID namespace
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
