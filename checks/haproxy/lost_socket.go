package haproxy

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"sync"

	"rhid/checks"
)

// This file tells the operator why the runtime socket of a running HAProxy cannot be used, and how to get it back.

// socketFault is what is wrong with a runtime socket.
type socketFault int

const (
	socketIsStale socketFault = iota // The file exists, and nothing listens there.
	socketIsAbsent
	directoryIsAbsent
	socketIsDenied
)

// lacksSocket reports whether a probe has failed because it could not connect to the socket at all.
func lacksSocket(res *checks.Result) bool {
	isDenied := res.Cause == checks.CauseInternal && res.NoProxy
	return res.Cause == checks.CauseRefused || isDenied
}

// inspectSocket finds out why a probe that lacksSocket has failed.
func inspectSocket(socket string, cause checks.Cause) socketFault {
	if cause == checks.CauseInternal {
		return socketIsDenied
	}
	if directory, err := os.Stat(filepath.Dir(socket)); err != nil || !directory.IsDir() {
		return directoryIsAbsent
	}
	if _, err := os.Stat(socket); errors.Is(err, fs.ErrNotExist) {
		return socketIsAbsent
	}
	return socketIsStale
}

// describe names the fault and its correction. A reload inherits a socket that HAProxy still holds, and so neither makes its file again
// nor changes its owner.
func (f socketFault) describe(socket string) string {
	const restart = "if the line is there already, drain this node and restart HAProxy"
	line := socketLine(socket)
	switch f {
	case socketIsDenied:
		return fmt.Sprintf("HAProxy runs, but rhid may not use its socket; its global section needs the line `%s`; "+
			"give the socket that owner and mode now, and let that user enter its directory", line)
	case directoryIsAbsent:
		return fmt.Sprintf("HAProxy runs, but the directory of rhid's socket is gone; its global section needs the line `%s`; "+
			"create %s, add the line and reload HAProxy; %s", line, filepath.Dir(socket), restart)
	case socketIsAbsent:
		return fmt.Sprintf("HAProxy runs, but rhid's socket does not exist; its global section needs the line `%s`; "+
			"add it and reload HAProxy; %s", line, restart)
	default:
		return fmt.Sprintf("HAProxy runs, but no longer listens at rhid's socket; its global section needs the line `%s`; "+
			"add it and reload HAProxy; %s", line, restart)
	}
}

// socketLine returns the line of HAProxy's configuration that lets the daemon read the statistics at a socket.
func socketLine(socket string) string {
	return "stats socket " + socket + " " + socketOwner() + " mode 600 level user"
}

// socketOwner names the daemon's user in HAProxy's syntax. A command that root runs stands in for the package's user, if that exists.
var socketOwner = sync.OnceValue(func() string { //nolint:gochecknoglobals // It caches a result that never changes.
	uid := strconv.Itoa(os.Geteuid())
	if _, err := user.Lookup("rhid"); err == nil && uid == "0" {
		return "user rhid"
	}
	if own, err := user.LookupId(uid); err == nil {
		return "user " + own.Username
	}
	return "uid " + uid
})
