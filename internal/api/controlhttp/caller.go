package controlhttp

import (
	"fmt"
	"net/http"
	"os"
	"os/user"
)

// noLoginUID is the login UID of a process outside any login session, such as a service.
const noLoginUID = "4294967295"

// caller names the user at the other end of the control socket, for the audit log. After sudo or su it also names
// the user who logged in. Both come from the kernel, because a client could forge SUDO_USER.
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
